package scenarios

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// describeClassic serves DescribeGroups, with each group filled in by answer.
func describeClassic(fake *kafkatest.Cluster, answer func(node int32, group *kmsg.DescribeGroupsResponseGroup)) {
	fake.ControlKey(int16(kmsg.DescribeGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeGroupsResponse)
		for _, name := range req.(*kmsg.DescribeGroupsRequest).Groups {
			group := kmsg.NewDescribeGroupsResponseGroup()
			group.Group = name
			answer(fake.CurrentNode(), &group)
			resp.Groups = append(resp.Groups, group)
		}
		return resp, nil, true
	})
}

// findCoordinatorAt makes FindCoordinator return node for every group.
func findCoordinatorAt(fake *kafkatest.Cluster, node int32) {
	fake.ControlKey(int16(kmsg.FindCoordinator), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		requested := req.(*kmsg.FindCoordinatorRequest)
		resp := req.ResponseKind().(*kmsg.FindCoordinatorResponse)
		for _, key := range requested.CoordinatorKeys {
			c := kmsg.NewFindCoordinatorResponseCoordinator()
			c.Key, c.NodeID = key, node
			resp.Coordinators = append(resp.Coordinators, c)
		}
		return resp, nil, true
	})
}

// The partition leader rejects the group, as in a failover, so Watch looks up another coordinator.
// When that broker is removed, Watch must return to the leader.
func TestWatchDropsARemovedCoordinator(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const found = 2
		fake := newFake(t, kfake.SeedTopics(50, offsetsTopic))
		fake.MoveTopicPartition(offsetsTopic, inspect.OffsetsPartition("workers", 50), 0)
		denyLog(fake)
		findCoordinatorAt(fake, found)
		var gone atomic.Bool
		describeClassic(fake, func(node int32, group *kmsg.DescribeGroupsResponseGroup) {
			switch {
			case node == found:
				group.State = "Stable"
			case gone.Load():
				group.State = "PreparingRebalance"
			default:
				group.ErrorCode = kerr.NotCoordinator.Code
			}
		})
		w := startWatching(t, inspect.New(newClient(t, fake)), inspect.Watched{GroupNames: []string{"workers"}})
		w.await(t, "there is a group", func(e watch.Event) bool {
			return e.Snapshot != nil && slices.ContainsFunc(e.Snapshot.Groups, func(g watch.Group) bool { return g.State == "Stable" })
		})
		gone.Store(true)
		if err := fake.RemoveNode(found); err != nil {
			t.Fatal(err)
		}
		w.await(t, "another broker describes the group", func(e watch.Event) bool {
			return e.Group != nil && e.Group.To != nil && *e.Group.To == "PreparingRebalance"
		})
	})
}

// An unauthorized group recovers even if it is absent once access is granted.
func TestWatchReportsRecoveryOfAnAbsentGroup(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(50, offsetsTopic))
		denyLog(fake)
		var allowed atomic.Bool
		describeClassic(fake, func(_ int32, group *kmsg.DescribeGroupsResponseGroup) {
			if group.State = "Dead"; !allowed.Load() {
				group.ErrorCode = kerr.GroupAuthorizationFailed.Code
			}
		})
		w := startWatching(t, inspect.New(newClient(t, fake)), inspect.Watched{GroupNames: []string{"secret"}})
		w.await(t, "the group is unauthorized", func(e watch.Event) bool {
			return e.Sight != nil && e.Sight.Part == "group secret" && e.Sight.Lost
		})
		allowed.Store(true)
		w.await(t, "the group is absent", func(e watch.Event) bool { return e.Snapshot != nil && slices.Contains(e.Snapshot.Absent, "secret") })
		w.await(t, "the group is authorized", func(e watch.Event) bool {
			return e.Sight != nil && e.Sight.Part == "group secret" && !e.Sight.Lost
		})
	})
}

// The group's coordinator is loading until the other brokers have been listed twice. The group must
// not be reported as unavailable meanwhile.
func TestWatchWaitsForALoadingCoordinator(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders"))
		hideOffsetsTopic(fake)
		joinGroup(t, fake, "workers", 1)
		loading := fake.CoordinatorFor("workers")
		var lists [3]atomic.Int32
		fake.ControlKey(int16(kmsg.ListGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			node := fake.CurrentNode()
			lists[node].Add(1)
			resp := req.ResponseKind().(*kmsg.ListGroupsResponse)
			resp.ErrorCode = kerr.CoordinatorLoadInProgress.Code
			others := min(lists[(loading+1)%3].Load(), lists[(loading+2)%3].Load())
			return resp, nil, node == loading && others < 2
		})
		w := startWatching(t, inspect.New(newClient(t, fake)), inspect.Watched{GroupNames: []string{"workers"}})
		w.await(t, "there is a group", func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Groups) == 1 })
		if n := w.count(func(e watch.Event) bool { return e.Sight != nil && e.Sight.Part == "group workers" }); n != 0 {
			t.Errorf("got %d Sight events for the group, want 0", n)
		}
	})
}

// A group whose log is tailed is described at the slower interval, even while the type of a group
// on another broker stays unknown.
func TestWatchDescribeIntervalIgnoresOtherBrokersGroups(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(50, offsetsTopic))
		fake.MoveTopicPartition(offsetsTopic, inspect.OffsetsPartition("workers", 50), 1)
		fake.MoveTopicPartition(offsetsTopic, inspect.OffsetsPartition("secret", 50), 2)
		var mu sync.Mutex
		var described []time.Time
		describeClassic(fake, func(_ int32, group *kmsg.DescribeGroupsResponseGroup) {
			if group.Group == "secret" {
				group.ErrorCode = kerr.GroupAuthorizationFailed.Code
				return
			}
			group.State = "Empty"
			mu.Lock()
			defer mu.Unlock()
			described = append(described, time.Now())
		})
		startWatching(t, inspect.New(newClient(t, fake)), inspect.Watched{GroupNames: []string{"workers", "secret"}})
		const first, last = 2, 9 // skip the polls before the log is tailed
		deadline := time.Now().Add(waitTimeout)
		for {
			mu.Lock()
			times := slices.Clone(described)
			mu.Unlock()
			if len(times) > last {
				var apart []time.Duration
				for i := first; i < last; i++ {
					apart = append(apart, times[i+1].Sub(times[i]))
				}
				slices.Sort(apart) // use the median, because a delayed poll shortens the next interval
				if median := apart[len(apart)/2]; median < 1400*time.Millisecond {
					t.Errorf("got describe intervals %v, want a median of about 1.5s", apart)
				}
				return
			}
			if time.Now().After(deadline) {
				t.Fatalf("timed out after %d describe requests, want more than %d", len(times), last)
			}
			time.Sleep(20 * time.Millisecond)
		}
	})
}

// The group appears just after it was tried as classic. Like Kafka 3.9, the broker advertises the
// APIs of the other types but rejects every group.
func TestWatchFindsANewGroupWhenOtherTypesAreDisabled(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(50, offsetsTopic))
		denyLog(fake)
		var began atomic.Bool
		describeClassic(fake, func(_ int32, group *kmsg.DescribeGroupsResponseGroup) {
			if group.State = "Dead"; began.Load() {
				group.State = "Stable"
			}
		})
		fake.ControlKey(int16(kmsg.ConsumerGroupDescribe), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			began.Store(true)
			resp := req.ResponseKind().(*kmsg.ConsumerGroupDescribeResponse)
			for _, name := range req.(*kmsg.ConsumerGroupDescribeRequest).Groups {
				group := kmsg.NewConsumerGroupDescribeResponseGroup()
				group.Group, group.ErrorCode = name, kerr.UnsupportedVersion.Code
				resp.Groups = append(resp.Groups, group)
			}
			return resp, nil, true
		})
		w := startWatching(t, inspect.New(newClient(t, fake)), inspect.Watched{GroupNames: []string{"workers"}})
		w.await(t, "there is a group", func(e watch.Event) bool {
			return e.Group != nil && e.Group.To != nil && *e.Group.To == "Stable" ||
				e.Snapshot != nil && slices.ContainsFunc(e.Snapshot.Groups, func(g watch.Group) bool { return g.State == "Stable" })
		})
		if lost := w.count(func(e watch.Event) bool { return e.Sight != nil && e.Sight.Lost && e.Sight.Part == "group workers" }); lost > 0 {
			t.Errorf("got %d events that the group is unavailable, want 0", lost)
		}
	})
}
