package scenarios

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// A broker that has just started returns empty metadata, which must not be reported as a change.
func TestWatchIgnoresMetadataWithoutBrokers(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(3, "orders"))
		var empty atomic.Bool
		var after atomic.Int32 // polls since the empty response
		after.Store(-1)
		fake.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			r := req.(*kmsg.MetadataRequest)
			if len(r.Topics) != 1 || r.Topics[0].Topic == nil || *r.Topics[0].Topic != "orders" {
				return nil, nil, false
			}
			if empty.CompareAndSwap(true, false) {
				after.Store(0)
				return r.ResponseKind(), nil, true
			}
			if after.Load() >= 0 {
				after.Add(1)
			}
			return nil, nil, false
		})
		w := startWatching(t, inspect.New(newClient(t, fake)), inspect.Watched{Elections: true, Topics: []string{"orders"}})
		w.await(t, "there are partitions", func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Partitions) == 3 })
		empty.Store(true)
		for deadline := time.Now().Add(time.Minute); after.Load() < 3; time.Sleep(20 * time.Millisecond) { // the third poll implies that the second was processed
			if time.Now().After(deadline) {
				t.Fatal("timed out waiting for further Metadata requests")
			}
		}
		if n := w.count(func(e watch.Event) bool { return e.Broker != nil || e.Topic != nil }); n > 0 {
			t.Errorf("got %d broker and topic events, want 0", n)
		}
	})
}

// On its own, the client would learn the new address only minutes later.
func TestWatchFollowsABrokerToItsNewAddress(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const moving = 2
		fake := newFake(t, kfake.SeedTopics(3, "orders"), kfake.SeedTopics(50, offsetsTopic))
		w := startWatching(t, inspect.New(newClient(t, fake)), inspect.Watched{})
		w.await(t, "there are brokers", func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Brokers) == 3 })
		time.Sleep(5 * time.Second)
		if err := fake.RemoveNode(moving); err != nil {
			t.Fatal(err)
		}
		if _, _, err := fake.AddNode(moving, 0); err != nil {
			t.Fatal(err)
		}
		w.await(t, "the broker has moved", func(e watch.Event) bool { return e.Broker != nil && e.Broker.Node == moving && e.Broker.WasAt != "" })
		time.Sleep(30 * time.Second)
		lost := w.count(func(e watch.Event) bool {
			return e.Sight != nil && e.Sight.Node != nil && *e.Sight.Node == moving && e.Sight.Lost
		})
		if lost != 0 {
			t.Errorf("got %d events that the broker is unavailable, want 0", lost)
		}
	})
}
