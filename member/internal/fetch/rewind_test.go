package fetch

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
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
