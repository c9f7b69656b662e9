package scenarios

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"sync/atomic"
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

// watching collects the events of one Watch.
type watching struct {
	mu     sync.Mutex
	events []watch.Event
}

func startWatching(t *testing.T, in *inspect.Inspector, what inspect.Watched) *watching {
	t.Helper()
	w := &watching{}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for event, err := range in.Watch(ctx, what) {
			if err != nil {
				t.Error(err)
				return
			}
			w.mu.Lock()
			w.events = append(w.events, event)
			w.mu.Unlock()
		}
	}()
	t.Cleanup(func() { cancel(); <-done })
	return w
}

// await returns the first matching event, waiting for one if necessary.
func (w *watching) await(t *testing.T, what string, is func(watch.Event) bool) watch.Event {
	t.Helper()
	deadline := time.Now().Add(waitTimeout)
	for {
		w.mu.Lock()
		i := slices.IndexFunc(w.events, is)
		all := len(w.events)
		if i >= 0 {
			defer w.mu.Unlock()
			return w.events[i]
		}
		w.mu.Unlock()
		if time.Now().After(deadline) {
			w.mu.Lock()
			defer w.mu.Unlock()
			reported, _ := json.MarshalIndent(w.events, "", " ")
			t.Fatalf("timed out waiting for an event that %s; got %d: %s", what, all, reported)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func (w *watching) count(is func(watch.Event) bool) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := 0
	for _, e := range w.events {
		if is(e) {
			n++
		}
	}
	return n
}

func TestWatchReportsSnapshotsAndChanges(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(2, "orders"), kfake.SeedTopics(50, offsetsTopic))
		denyLog(fake)
		joinGroup(t, fake, "workers", 1)
		in := inspect.New(newClient(t, fake))
		w := startWatching(t, in, inspect.Watched{})
		w.await(t, "there are brokers and partitions", func(e watch.Event) bool {
			return e.Snapshot != nil && len(e.Snapshot.Brokers) == 3 && len(e.Snapshot.Partitions) >= 52
		})
		w.await(t, "there is a group", func(e watch.Event) bool {
			return e.Snapshot != nil && slices.ContainsFunc(e.Snapshot.Groups, func(g watch.Group) bool {
				return g.Group == "workers" && g.State == "Stable" && len(g.Members) == 1 && len(g.Members[0].Assigned) == 1
			})
		})
		joinGroup(t, fake, "workers", 2)
		e := w.await(t, "a member joined", func(e watch.Event) bool { return e.Generation != nil && len(e.Generation.Joined) == 1 })
		if e.Generation.Group != "workers" || e.Generation.Joined[0].ClientID != "member-2" || e.Generation.Members != 2 {
			t.Errorf("got generation %+v, want member-2 joining workers as the second member", e.Generation)
		}
		joinGroup(t, fake, "others", 1)
		w.await(t, "a group appeared", func(e watch.Event) bool { return e.Group != nil && e.Group.Group == "others" && e.Group.From == nil })

		to := (leaderOf(t, in) + 1) % 3
		fake.MoveTopicPartition("orders", 0, to)
		e = w.await(t, "a partition has a new leader", func(e watch.Event) bool { return e.Leader != nil && e.Leader.Topic == "orders" })
		if *e.Leader.To != to || e.After.IsZero() || e.At.Before(e.After) || e.At.Location() != time.UTC {
			t.Errorf("got event %+v, want leader %d, with After before At in UTC", e, to)
		}
	})
}

func leaderOf(t *testing.T, in *inspect.Inspector) int32 {
	t.Helper()
	answer, err := in.Partitions(testContext(t), "orders")
	if err != nil {
		t.Fatal(err)
	}
	return *answer.Data[0].Leader
}

// Generations that exist only in the log, not in describe responses, are reported.
func TestWatchReadsTheLog(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(2, "orders"), kfake.SeedTopics(50, offsetsTopic))
		partition := inspect.OffsetsPartition("workers", 50)
		fake.MoveTopicPartition(offsetsTopic, partition, fake.CoordinatorFor("workers"))
		client := joinGroup(t, fake, "workers", 1)
		id, generation := client.GroupMetadata()
		w := startWatching(t, inspect.New(newClient(t, fake)), inspect.Watched{GroupNames: []string{"workers", "nobody"}})
		w.await(t, "a group is absent", func(e watch.Event) bool {
			return e.Snapshot != nil && slices.Contains(e.Snapshot.Absent, "nobody")
		})
		reported := func(to int32) func(watch.Event) bool {
			return func(e watch.Event) bool {
				return e.Generation != nil && e.Generation.To != nil && *e.Generation.To == to
			}
		}
		// Records written after the snapshot are reported.
		w.await(t, "there is a group", func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Groups) == 1 })
		generation++
		writeLog(t, fake, "workers", kafkatest.GroupRecord("workers", id, generation))
		w.await(t, "the log has a generation", reported(generation))
		writeLog(t, fake, "workers", kafkatest.GroupRecord("workers", id, generation+3))
		e := w.await(t, "the log has another generation", reported(generation+3))
		if e.Generation.Source != watch.SourceLog || *e.Generation.ToLeader != id {
			t.Errorf("got generation %+v, want the log as source and leader %s", e.Generation, id)
		}
		if *e.Generation.From != generation || *e.Generation.Unseen != 2 {
			t.Errorf("got From %d and %d unseen generations, want %d and 2", *e.Generation.From, *e.Generation.Unseen, generation)
		}
	})
}

func TestWatchReportsAnUnauthorizedLog(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(2, "orders"), kfake.SeedTopics(50, offsetsTopic))
		fake.MoveTopicPartition(offsetsTopic, inspect.OffsetsPartition("workers", 50), fake.CoordinatorFor("workers"))
		denyLog(fake)
		joinGroup(t, fake, "workers", 1)
		w := startWatching(t, inspect.New(newClient(t, fake)), inspect.Watched{GroupNames: []string{"workers"}})
		e := w.await(t, "the log is unauthorized", func(e watch.Event) bool { return e.Sight != nil && e.Sight.Part == "log" })
		if !e.Sight.Lost || e.Sight.Code != string(inspect.CodeNotAuthorized) {
			t.Errorf("got sight %+v, want lost with NOT_AUTHORIZED", e.Sight)
		}
		w.await(t, "there is a group", func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Groups) == 1 })
		joinGroup(t, fake, "workers", 2)
		e = w.await(t, "a member joined", func(e watch.Event) bool { return e.Generation != nil })
		if e.Generation.Source != watch.SourcePoll || e.Generation.To != nil {
			t.Errorf("got generation %+v, want polling as source and no generation number", e.Generation)
		}
	})
}

// With DESCRIBE but not READ, ListOffsets succeeds and only Fetch is denied.
func TestWatchReportsGroupsWhenFetchIsDenied(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(2, "orders"), kfake.SeedTopics(50, offsetsTopic))
		fake.MoveTopicPartition(offsetsTopic, inspect.OffsetsPartition("workers", 50), fake.CoordinatorFor("workers"))
		joinGroup(t, fake, "workers", 1)
		fake.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			requested := req.(*kmsg.FetchRequest)
			if requested.SessionEpoch != -1 || len(requested.Topics) != 1 || requested.MaxBytes != 4<<20 {
				return nil, nil, false // not the log
			}
			resp := req.ResponseKind().(*kmsg.FetchResponse)
			topic := kmsg.NewFetchResponseTopic()
			topic.Topic, topic.TopicID = requested.Topics[0].Topic, requested.Topics[0].TopicID
			for _, p := range requested.Topics[0].Partitions {
				partition := kmsg.NewFetchResponseTopicPartition()
				partition.Partition, partition.ErrorCode = p.Partition, kerr.TopicAuthorizationFailed.Code
				topic.Partitions = append(topic.Partitions, partition)
			}
			resp.Topics = append(resp.Topics, topic)
			return resp, nil, true
		})
		w := startWatching(t, inspect.New(newClient(t, fake)), inspect.Watched{GroupNames: []string{"workers"}})
		w.await(t, "the log is unauthorized", func(e watch.Event) bool { return e.Sight != nil && e.Sight.Code == string(inspect.CodeNotAuthorized) })
		w.await(t, "there is a group", func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Groups) == 1 })
		if n := w.count(func(e watch.Event) bool { return e.Sight != nil }); n != 1 {
			t.Errorf("got %d Sight events, want 1", n)
		}
	})
}

// Watch falls back to the brokers when no controller responds, and ignores their older epoch.
func TestWatchFallsBackFromControllersToBrokers(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, controllers := newFake(t), newFake(t)
		kafkatest.ServeQuorum(t, fake, quorumResponse(nil))
		kafkatest.ServeQuorum(t, controllers, quorumResponse(func(_ *kmsg.DescribeQuorumResponse, p *kmsg.DescribeQuorumResponseTopicPartition) {
			p.LeaderID, p.LeaderEpoch = 3, 11
		}))
		requested := &quorumCounter{}
		in := inspect.New(newClient(t, fake, kgo.WithHooks(requested)))
		w := startWatching(t, in, inspect.Watched{Elections: true, Controllers: newClient(t, controllers)})
		w.await(t, "a controller is known from controllers", func(e watch.Event) bool {
			return e.Snapshot != nil && e.Snapshot.Controller != nil && *e.Snapshot.Controller.Node == 3 || e.Controller != nil && *e.Controller.To == 3
		})
		before := requested.n.Load()
		controllers.Close()
		deadline := time.Now().Add(waitTimeout)
		for requested.n.Load() < before+2 && time.Now().Before(deadline) {
			time.Sleep(20 * time.Millisecond)
		}
		if now := requested.n.Load(); now < before+2 {
			t.Errorf("got %d DescribeQuorum requests to brokers before the controllers stopped and %d after, want at least 2 more", before, now)
		}
		if n := w.count(func(e watch.Event) bool { return e.Controller != nil && *e.Controller.To != 3 }); n > 0 {
			t.Errorf("got %d controller changes to an older epoch, want 0", n)
		}
	})
}

// quorumCounter counts DescribeQuorum requests.
type quorumCounter struct{ n atomic.Int32 }

func (c *quorumCounter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key == int16(kmsg.DescribeQuorum) && err == nil {
		c.n.Add(1)
	}
}

func TestWatchEndsWithTheLoopAndWithTheContext(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		in := inspect.New(newClient(t, fake))
		for range in.Watch(t.Context(), inspect.Watched{}) {
			break
		}
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		for _, err := range in.Watch(ctx, inspect.Watched{}) {
			if err != nil {
				t.Error(err)
			}
		}
		n := 0
		for _, err := range in.Watch(t.Context(), inspect.Watched{GroupNames: []string{"\xff"}}) {
			if n++; err == nil || n > 1 {
				t.Fatalf("result %d: got error %v, want a single error", n, err)
			}
		}
		if n != 1 {
			t.Errorf("invalid name: got %d results, want one error", n)
		}
	})
}

// denyLog denies ListOffsets on __consumer_offsets, so that the log cannot be tailed.
func denyLog(fake *kafkatest.Cluster) {
	fake.ControlKey(int16(kmsg.ListOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		requested := req.(*kmsg.ListOffsetsRequest)
		if requested.Topics[0].Topic != offsetsTopic {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
		topic := kmsg.NewListOffsetsResponseTopic()
		topic.Topic = offsetsTopic
		for _, p := range requested.Topics[0].Partitions {
			partition := kmsg.NewListOffsetsResponseTopicPartition()
			partition.Partition, partition.ErrorCode = p.Partition, kerr.TopicAuthorizationFailed.Code
			topic.Partitions = append(topic.Partitions, partition)
		}
		resp.Topics = append(resp.Topics, topic)
		return resp, nil, true
	})
}
