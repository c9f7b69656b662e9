package fetch

import (
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/events"
)

// The partition has neither queued records nor a backlog, and its record was written under an earlier leader.
func TestRenewalStartsANewSessionUnlessTheLeaderHasChanged(t *testing.T) {
	for _, leaderChanged := range []bool{false, true} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
			if err := cluster.NewClient(t).ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
				t.Fatal(err)
			}
			if err := cluster.MoveTopicPartition("t", 0, 0); err != nil {
				t.Fatal(err)
			}
			client := cluster.NewClient(t, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))
			f := newFetcher(client)
			p := &fakePartition{cursor: NewCursor(), state: State{Open: true}}
			p.cursor.Follow(&client.PollFetches(t.Context())[0].Topics[0].Partitions[0])
			f.requestRenewal(p)
			if leaderChanged {
				f.renewal.leaderEpoch--
			}
			time.Sleep(time.Second)

			var renewed atomic.Bool
			cluster.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
				if r.(*kmsg.FetchRequest).SessionEpoch == 0 {
					renewed.Store(true)
				}
				return nil, nil, false
			})
			f.renew(*f.renewal)
			time.Sleep(time.Minute)
			if repeated := client.BufferedFetchRecords(); renewed.Load() == leaderChanged || repeated > 0 {
				t.Errorf("got a new session: %t, and %d repeated records; want %t and 0", renewed.Load(), repeated, !leaderChanged)
			}
		})
	}
}

func TestRenewalWarnsOnceIfABrokerRefusesConnections(t *testing.T) {
	for _, responded := range []bool{false, true} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			f := newFetcher(kafkatest.NewCluster(t).NewClient(t))
			var log capture.Log
			f.cfg.Events = events.New(events.Config{Logger: slog.New(slog.NewTextHandler(&log, nil))})
			refusing := kgo.BrokerMetadata{NodeID: 9, Host: "127.0.0.1", Port: 1}
			f.cfg.Hook.OnBrokerWrite(refusing, int16(kmsg.Fetch), 0, 0, 0, nil)
			if responded {
				f.cfg.Hook.fetchEnded(refusing.NodeID, kgo.BrokerE2E{})
			}
			for range 2 {
				f.requestRenewal(&fakePartition{cursor: NewCursor()})
				f.serveRenewal(t.Context())
			}
			if got := log.String(); strings.Count(got, "broker 9 ") != 1 {
				t.Errorf("the first fetch has returned: %t; got the log %q, want one warning about broker 9", responded, got)
			}
		})
	}
}
