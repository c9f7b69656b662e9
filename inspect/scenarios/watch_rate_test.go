package scenarios

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// joinRaw joins a group with raw requests, so that no client has to keep the member alive.
func joinRaw(ctx context.Context, client *kgo.Client, group string) error {
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.ProtocolType = group, "consumer"
	join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = 300_000, 60_000
	protocol := kmsg.NewJoinGroupRequestProtocol()
	metadata, assignment := memberBytes("orders", 0)
	protocol.Name, protocol.Metadata = "range", metadata
	join.Protocols = append(join.Protocols, protocol)
	joined, err := join.RequestWith(ctx, client)
	if err == nil && kerr.ErrorForCode(joined.ErrorCode) == kerr.MemberIDRequired {
		join.MemberID = joined.MemberID
		joined, err = join.RequestWith(ctx, client)
	}
	if err == nil {
		err = kerr.ErrorForCode(joined.ErrorCode)
	}
	if err != nil {
		return err
	}
	sync := kmsg.NewPtrSyncGroupRequest()
	sync.Group, sync.MemberID, sync.Generation = group, joined.MemberID, joined.Generation
	one := kmsg.NewSyncGroupRequestGroupAssignment()
	one.MemberID, one.MemberAssignment = joined.MemberID, assignment
	sync.GroupAssignment = append(sync.GroupAssignment, one)
	synced, err := sync.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(synced.ErrorCode)
}

// Checks the rate limit in every time window, with up to 1,000 groups and 2,000 partitions: at
// startup, while a broker leaves and returns, during mass elections, and while lag is polled.
func TestWatchKeepsToItsRate(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		groups := 200
		if os.Getenv("GROUPKIT_FULL") != "" {
			groups = 1000
		}
		fake := newFake(t, kfake.SeedTopics(int32(2*groups), "orders"), kfake.SeedTopics(50, offsetsTopic), kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
		for p := range int32(50) {
			if err := fake.MoveTopicPartition(offsetsTopic, p, p%3); err != nil {
				t.Fatal(err)
			}
		}
		joiner := newClient(t, fake)
		slots, failures := make(chan struct{}, 32), make(chan error, groups)
		var joining sync.WaitGroup
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		for n := range groups {
			slots <- struct{}{}
			joining.Go(func() {
				defer func() { <-slots }()
				failures <- joinRaw(ctx, joiner, fmt.Sprintf("group-%d", n))
			})
		}
		joining.Wait()
		close(failures)
		for err := range failures {
			if err != nil {
				t.Fatal(err)
			}
		}
		// Align the log's leaders with kfake's coordinators.
		for n := range groups {
			name := fmt.Sprintf("group-%d", n)
			if err := fake.MoveTopicPartition(offsetsTopic, inspect.OffsetsPartition(name, 50), fake.CoordinatorFor(name)); err != nil {
				t.Fatal(err)
			}
		}
		counter := &requestCounter{sent: map[int32][]time.Time{}}
		client := newClient(t, fake, kgo.WithHooks(counter))
		w := startWatching(t, inspect.New(client), inspect.Watched{})
		reported := func() int {
			w.mu.Lock()
			defer w.mu.Unlock()
			n := 0
			for _, e := range w.events {
				if e.Snapshot != nil {
					for _, g := range e.Snapshot.Groups {
						n += len(g.Members)
					}
				}
				if e.Group != nil {
					n += len(e.Group.Joined)
				}
			}
			return n
		}
		deadline := time.Now().Add(2 * time.Minute)
		for reported() < groups {
			if time.Now().After(deadline) {
				t.Fatalf("timed out with %d members reported, want %d", reported(), groups)
			}
			time.Sleep(50 * time.Millisecond)
		}
		passes := func(d time.Duration) { // lets more polls be counted
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
			}
		}
		if err := fake.RemoveNode(2); err != nil {
			t.Fatal(err)
		}
		w.await(t, "a broker is gone", func(e watch.Event) bool { return e.Broker != nil && e.Broker.Node == 2 && !e.Broker.Up })
		passes(4 * time.Second)
		if _, _, err := fake.AddNode(2, 0); err != nil {
			t.Fatal(err)
		}
		w.await(t, "it is back", func(e watch.Event) bool { return e.Broker != nil && e.Broker.Node == 2 && e.Broker.Up })
		before := w.count(func(e watch.Event) bool { return e.Leader != nil })
		fake.ShufflePartitionLeaders()
		for w.count(func(e watch.Event) bool { return e.Leader != nil }) < before+groups/2 {
			if time.Now().After(deadline) {
				t.Fatal("timed out waiting for the leader changes")
			}
			time.Sleep(50 * time.Millisecond)
		}
		passes(11 * time.Second) // lag is polled every ten seconds
		counter.check(t)
	})
}

// requestCounter records the times of the requests to each broker, except ApiVersions.
type requestCounter struct {
	mu   sync.Mutex
	sent map[int32][]time.Time
}

// OnBrokerWrite implements kgo.HookBrokerWrite. It records when a request was handed to the client,
// because a slow connect makes the queued requests go out in a burst.
func (c *requestCounter) OnBrokerWrite(meta kgo.BrokerMetadata, key int16, _ int, waited, took time.Duration, err error) {
	if key == int16(kmsg.ApiVersions) || meta.NodeID < 0 || err != nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sent[meta.NodeID] = append(c.sent[meta.NodeID], time.Now().Add(-waited-took))
}

// check allows two requests per second in every window, plus two: the one that opens the window,
// and one for scheduling jitter or the client's own metadata refresh.
func (c *requestCounter) check(t *testing.T) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	for node, sent := range c.sent {
		slices.SortFunc(sent, time.Time.Compare)
		for _, window := range []time.Duration{2 * time.Second, 5 * time.Second, 10 * time.Second} {
			busiest := 0
			for i, from := range sent {
				end, _ := slices.BinarySearchFunc(sent, from.Add(window), time.Time.Compare)
				busiest = max(busiest, end-i)
			}
			t.Logf("broker %d: %d requests in all, at most %d in any %v", node, len(sent), busiest, window)
			if allowed := int(2*window.Seconds()) + 2; busiest > allowed {
				t.Errorf("broker %d got %d requests in %v, want at most %d", node, busiest, window, allowed)
			}
		}
	}
}

func (c *requestCounter) all() map[int32][]time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	copied := map[int32][]time.Time{}
	for node, sent := range c.sent {
		copied[node] = slices.Clone(sent)
	}
	return copied
}
