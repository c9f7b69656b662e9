package scenarios

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// If a topic is back before the coordinator has learned of its removal, kgo assigns its partitions again. The
// member drops their state, such as an uncommitted Seek.
func TestSubscriptionRestoredUnnoticedReportsARevocation(t *testing.T) {
	subscriptionTest(t, func(t *testing.T, kafka *membertest.Kafka, cfg member.Config) {
		restore := func(client *kgo.Client) {
			client.PurgeTopicsFromConsuming("old")
			client.AddConsumeTopics("old")
			time.Sleep(10 * time.Second) // until kgo has the topic's metadata again
		}
		var restoring atomic.Pointer[kgo.Client]
		isClassic := cfg.GroupProtocol == member.ClassicProtocol
		if isClassic {
			cfg.OnPlan = func(_ context.Context, r member.Rebalance) (assign.Plan, error) {
				if client := restoring.Swap(nil); client != nil {
					restore(client)
				}
				return r.Proposed, nil
			}
		}
		cfg.Topics = []string{"old", "new"}
		kafka.ProduceRecords(&kgo.Record{Topic: "old"}, &kgo.Record{Topic: "old"})
		m := kafka.Start(cfg, secondPerRecord)
		m.WaitCommitted()
		wantSettledWith(t, m, 4)
		before := len(m.Events())

		reject := func(key kmsg.Key) *kfake.FaultHandle {
			return kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{key}, Err: kerr.CoordinatorLoadInProgress, Count: -1})
		}
		commits := reject(kmsg.OffsetCommit)
		m.Pause("old", 0)
		if err := m.Seek("old", 0, 0); err != nil {
			t.Fatal(err)
		}
		if isClassic {
			restoring.Store(m.Client())
			m.Replan("to restore the topic during a rebalance")
		} else {
			heartbeats := reject(kmsg.ConsumerGroupHeartbeat)
			time.Sleep(6 * time.Second) // until kgo is retrying a heartbeat
			restore(m.Client())
			heartbeats.Remove()
		}
		time.Sleep(30 * time.Second)
		commits.Remove()
		wantSettledWith(t, m, 4)

		var got []string
		for _, e := range m.Events()[before:] {
			switch e.Kind {
			case member.EventAssigned, member.EventRevoked, member.EventLost:
				got = append(got, fmt.Sprint(e.Kind, " ", e.Assigned))
			}
		}
		got = slices.DeleteFunc(got, func(e string) bool { return e == "assigned [{new [0 1]}]" }) // KIP-848 assigns in two steps
		got = slices.Compact(got)                                                                  // the classic group rebalances twice
		want := []string{"revoked [{old [0 1]}]", "assigned [{new [0 1]} {old [0 1]}]"}
		if len(got) < 2 || !slices.Equal(got[len(got)-2:], want) {
			t.Errorf("got the events %q, want them to end with %q", got, want)
		}
	})
}
