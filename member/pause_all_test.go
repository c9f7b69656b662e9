package member_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestPauseAllCoversPartitionsThatAreAssignedLater(t *testing.T) {
	for name, order := range map[string]member.Order{"ByPartition": member.ByPartition, "ByKey": member.ByKey} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 4)
				cfg := member.Config{Group: "g", Topics: []string{"t"}, Order: order, StallTimeout: 2 * time.Second}
				handle := func(context.Context, []*kgo.Record) error { return nil }
				m, peer := kafka.Start(cfg, handle), kafka.Start(cfg, handle)
				eventually(t, "each member has two partitions", func() bool { return len(m.Partitions()) == 2 && len(peer.Partitions()) == 2 })
				m.PauseAll()
				if err := peer.Stop(); err != nil {
					t.Fatal(err)
				}
				eventually(t, "the paused member has all partitions", func() bool { return len(m.Partitions()) == 4 })
				for p := range int32(4) {
					kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: p})
				}
				m.Pause("t", 3)
				m.Resume("t", 0)
				time.Sleep(5 * time.Second)
				running := slices.ContainsFunc(m.Partitions(), func(s member.PartitionStatus) bool { return !s.Paused })
				if got, health := len(m.Handled()), m.Health(); got > 0 || running || !health.Ready() {
					t.Errorf("got %d handled records, health %s and partitions %+v; want no records, a ready member and only paused partitions", got, health, m.Partitions())
				}

				m.ResumeAll()
				time.Sleep(time.Second)
				if got := len(m.Handled()); got != 3 {
					t.Errorf("got %d handled records after ResumeAll, want 3, because Pause still applies to one partition", got)
				}
				m.Resume("t", 3)
				m.WaitCommitted()
			})
		})
	}
}

// The record that failed is redelivered without using up its only attempt.
func TestAHandlerCallsPauseAll(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		var m *membertest.Member
		started, down := make(chan struct{}), true
		m = kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, Attempts: 1}, func(ctx context.Context, _ []*kgo.Record) error {
			if <-started; !down {
				return nil
			}
			down = false
			if m.PauseAll(); !member.Interrupted(ctx) {
				t.Error("Interrupted is false after PauseAll, want true")
			}
			return errors.New("the database is down")
		})
		close(started)
		kafka.Produce("t", "a")
		time.Sleep(5 * time.Second)
		if got := len(m.Calls()); got != 1 {
			t.Errorf("got %d calls before ResumeAll, want 1", got)
		}
		m.ResumeAll()
		m.WaitCommitted()
	})
}

// A pause keeps ByKey from closing its gaps at shutdown.
func TestAPauseAndTheRedeliveryThatItCausesAreLogged(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.ProduceRecords(&kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t"})
		var log bytes.Buffer
		cfg := byKey(member.Config{Attempts: 1000})
		cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		m := kafka.Start(cfg, member.Each(func(_ context.Context, r *kgo.Record) error {
			if r.Offset == 0 {
				return errors.New("the database is down")
			}
			return nil
		}))
		eventually(t, "the later records are handled", func() bool { return len(m.Handled()) == 2 })
		m.PauseAll()
		m.ResumeAll()
		m.PauseAll()
		m.PauseAll()
		if err := m.Stop(); err != nil {
			t.Fatal(err)
		}
		for text, want := range map[string]int{"paused all": 2, "resumed all": 1, `will be redelivered" group=g records=2`: 1} {
			if got := strings.Count(log.String(), text); got != want {
				t.Errorf("got %q %d times, want %d, in the log:\n%s", text, got, want, &log)
			}
		}
	})
}
