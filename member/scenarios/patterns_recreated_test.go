package scenarios

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// startPatternAndDelete starts a member with a pattern, and later deletes the only topic that it matches.
func startPatternAndDelete(t *testing.T, kafka *membertest.Kafka, protocol member.GroupProtocol, opts ...kgo.Opt) *membertest.Member {
	kafka.CreateTopic("t", 1)
	cfg := member.Config{Group: "g", Topics: []string{"^t$"}, GroupProtocol: protocol}
	cfg.Client = append(opts, kgo.ConsumeRegex(), rareFetches)
	cfg.Logger = slog.New(slog.DiscardHandler)
	m := kafka.Start(cfg, func(context.Context, []*kgo.Record) error { return nil })
	time.Sleep(30 * time.Second)

	client, err := kgo.NewClient(kafka.Client()...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).DeleteTopic(t.Context(), "t"); err != nil {
		t.Fatal(err)
	}
	return m
}

func wantFirstRecordOfNewTopic(t *testing.T, kafka *membertest.Kafka, m *membertest.Member) {
	t.Helper()
	kafka.CreateTopic("t", 1)
	kafka.Produce("t", "first")
	time.Sleep(45 * time.Second)
	if got := len(m.Handled()); got != 1 {
		t.Errorf("got %d records of the new topic, want 1", got)
	}
}

func TestPatternsResumeSoonAfterATopicIsRecreated(t *testing.T) {
	for _, protocol := range []member.GroupProtocol{member.ClassicProtocol, member.ConsumerProtocol} {
		for _, gap := range []time.Duration{0, 2 * time.Second, time.Minute} {
			t.Run(fmt.Sprint(protocol, "/", gap), func(t *testing.T) {
				membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
					m := startPatternAndDelete(t, kafka, protocol)
					time.Sleep(gap)
					wantFirstRecordOfNewTopic(t, kafka, m)
				})
			})
		}
	}
}

func TestPatternsAtTheEndSkipNothingOfATopicThatKgoHasPurged(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		m := startPatternAndDelete(t, kafka, member.ClassicProtocol, kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()))
		time.Sleep(time.Minute)
		wantFirstRecordOfNewTopic(t, kafka, m)
	})
}

func TestPatternsStopAskingForATopicThatStaysDeleted(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		startPatternAndDelete(t, kafka, member.ClassicProtocol)
		time.Sleep(6 * time.Minute)
		var requests atomic.Int64
		kafka.Fake().ControlKey(int16(kmsg.Metadata), func(kmsg.Request) (kmsg.Response, error, bool) {
			requests.Add(1)
			return nil, nil, false
		})
		time.Sleep(time.Minute)
		if got := requests.Load(); got > 1 {
			t.Errorf("got %d Metadata requests in a minute, want at most kgo's periodic one", got)
		}
	})
}

// Fetcher.awaitRecreated relies on this.
func TestKgoSilentlyPurgesADeletedTopicOfAPattern(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
		client := cluster.NewClient(t, kgo.ConsumeRegex(), kgo.ConsumeTopics("^t$"))
		admin := kadm.NewClient(cluster.NewClient(t))
		pollFor := func(d time.Duration) {
			ctx, cancel := context.WithTimeout(t.Context(), d)
			defer cancel()
			if err := client.PollFetches(ctx).Err(); ctx.Err() == nil {
				t.Fatalf("got a poll with the error %v, want none", err)
			}
		}
		pollFor(30 * time.Second)
		if _, err := admin.DeleteTopic(t.Context(), "t"); err != nil {
			t.Fatal(err)
		}
		pollFor(30 * time.Second)
		if _, err := admin.CreateTopic(t.Context(), 1, 1, nil, "t"); err != nil {
			t.Fatal(err)
		}
		pollFor(time.Minute)
		if got := client.GetConsumeTopics(); len(got) > 0 {
			t.Errorf("got the subscription %q, want an empty one until kgo's periodic refresh", got)
		}
	})
}
