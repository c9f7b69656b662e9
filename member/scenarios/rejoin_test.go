package scenarios

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// An administrator removes a member while it handles a record. Another member takes the partition and
// commits. The first then rejoins, and must not overwrite that commit.
func TestAnEvictedMemberDoesNotOverwriteItsSuccessorsCommit(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const records, inFlight = 60, 10
		cluster := fakeCluster(t, 1)
		produce(t, cluster, 1, records)

		handles, ended := make(chan struct{}), make(chan error, 1)
		var once sync.Once
		first := startRun(t, cluster, func(cfg *member.Config) {
			cfg.MaxBatch, cfg.CommitInterval, cfg.DrainTimeout = 1, time.Millisecond, time.Second
		}, member.Each(func(ctx context.Context, record *kgo.Record) error {
			if record.Offset == inFlight {
				once.Do(func() {
					close(handles)
					<-ctx.Done()
					ended <- context.Cause(ctx)
				})
			}
			return nil // the record in flight succeeds despite the cancellation
		}), kgo.SessionTimeout(30*time.Second), kgo.HeartbeatInterval(29*time.Second))
		<-handles
		eventually(t, "the handled records are committed", func() bool {
			ps := first.Partitions()
			return len(ps) == 1 && ps[0].Committed == inFlight
		})

		second := startRun(t, cluster, nil, func(context.Context, []*kgo.Record) error { return nil })
		eventually(t, "the second member has joined", func() bool { return second.Health().Ready() })
		id, _ := first.Client().GroupMetadata()
		remove(t, second.Client(), id)
		eventually(t, "the second member has committed all records", func() bool {
			ps := second.Partitions()
			return len(ps) == 1 && ps[0].Committed == records
		})
		var backwards atomic.Int64
		backwards.Store(-1)
		cluster.ControlKey(int16(kmsg.OffsetCommit), func(req kmsg.Request) (kmsg.Response, error, bool) {
			cluster.KeepControl()
			for _, topic := range req.(*kmsg.OffsetCommitRequest).Topics {
				for _, p := range topic.Partitions {
					if p.Offset < records {
						backwards.Store(p.Offset)
					}
				}
			}
			return nil, nil, false
		})

		first.Client().ForceRebalance() // as kgo does when a commit is rejected
		if why := <-ended; !errors.Is(why, member.ErrLost) {
			t.Errorf("the context's cause is %v, want ErrLost", why)
		}
		lost := first.await(t, member.EventLost)
		if !errors.Is(lost.Err, member.ErrLost) || !errors.Is(lost.Err, kerr.UnknownMemberID) || lost.Member != id {
			t.Errorf("got %+v, want ErrLost with UNKNOWN_MEMBER_ID for member %s", lost, id)
		}
		eventually(t, "the first member has rejoined", func() bool { return first.Health().Ready() })
		produce(t, cluster, 1, records)
		eventually(t, "all records are committed", func() bool {
			for _, ps := range [][]member.PartitionStatus{first.Partitions(), second.Partitions()} {
				if len(ps) == 1 && ps[0].Committed == 2*records {
					return true
				}
			}
			return false
		})
		if at := backwards.Load(); at >= 0 {
			t.Errorf("%d was committed after %d, want no commit to go backwards", at, records)
		}
		if n := len(first.all(member.EventLost)); n != 1 {
			t.Errorf("got %d Lost events, want 1", n)
		}
	})
}

// The user's own client learns of the eviction through OnPartitionsLost.
func TestAClientWithHooksLearnsOfItsEviction(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 2)
		lost := make(chan map[string][]int32, 10)
		m := startMember(t, cluster, member.HooksConfig{}, kgo.SessionTimeout(30*time.Second), kgo.HeartbeatInterval(29*time.Second),
			kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) { lost <- partitions }))
		settledOwners(t, 2, m)
		eventually(t, "the member leads", m.hooks.Leading)
		id, _ := m.client.GroupMetadata()
		remove(t, m.client, id) // ends the term and triggers a rebalance
		if partitions := <-lost; len(partitions["t"]) != 2 {
			t.Errorf("lost %v, want both partitions", partitions)
		}
		// If the SyncGroup response reveals the eviction first, the callback precedes the event.
		eventually(t, "the loss is reported", func() bool { return len(m.all(member.EventLost)) > 0 })
		reported := m.all(member.EventLost)
		if len(reported) != 1 || reported[0].Member != id || !errors.Is(reported[0].Err, kerr.UnknownMemberID) {
			t.Errorf("got %+v, want one event with UNKNOWN_MEMBER_ID for member %s", reported, id)
		}
		eventually(t, "the member leads again", m.hooks.Leading)
		settledOwners(t, 2, m)
		if again, _ := m.client.GroupMetadata(); again == id {
			t.Errorf("the member ID is still %s, want a new one", id)
		}
	})
}

// A leader that learns of its eviction from its lease's heartbeat rejoins once and sends no LeaveGroup, even
// if OnEvent blocks on the end of the term for longer than kgo's heartbeat interval.
func TestAnEvictedLeaderRejoinsOnce(t *testing.T) {
	for name, slow := range map[string]time.Duration{"OnEvent returns at once": 0, "OnEvent is slow": 5 * time.Second} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := fakeCluster(t, 4)
				// The lease heartbeats three times per session, and kgo less often.
				leader := startMember(t, cluster, member.HooksConfig{OnEvent: func(e member.Event) {
					if e.Kind == member.EventResigned {
						time.Sleep(slow)
					}
				}}, kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(4*time.Second))
				eventually(t, "the member leads", leader.hooks.Leading)
				other := startMember(t, cluster, member.HooksConfig{})
				// Until both own half, the leader may still rejoin after revoking partitions. The JoinGroup
				// response would then reveal the eviction first.
				half := func(m *testMember) bool {
					assigned, _ := m.assigned()
					return len(assigned) == 1 && len(assigned[0].Partitions) == 2
				}
				eventually(t, "each member owns half", func() bool { return half(leader) && half(other) })
				id, before := leader.client.GroupMetadata()
				remove(t, other.client, id) // the other member stays in the group, and rebalances
				var left, freshJoins atomic.Int32
				cluster.ControlKey(int16(kmsg.LeaveGroup), func(kmsg.Request) (kmsg.Response, error, bool) {
					cluster.KeepControl()
					left.Add(1)
					return nil, nil, false
				})
				cluster.ControlKey(int16(kmsg.JoinGroup), func(req kmsg.Request) (kmsg.Response, error, bool) {
					cluster.KeepControl()
					if req.(*kmsg.JoinGroupRequest).MemberID == "" {
						freshJoins.Add(1)
					}
					return nil, nil, false
				})
				eventually(t, "the loss is reported", func() bool { return len(leader.all(member.EventLost)) > 0 })
				eventually(t, "the member has rejoined, and each owns half", func() bool {
					assigned := leader.all(member.EventAssigned)
					return assigned[len(assigned)-1].Member != id && half(leader) && half(other)
				})
				if l, j := left.Load(), freshJoins.Load(); l != 0 || j != 1 {
					_, after := leader.client.GroupMetadata()
					t.Errorf("got %d LeaveGroup requests and %d joins without a member ID in generations %d to %d, want 0 and 1", l, j, before, after)
				}
			})
		})
	}
}

// The user's own client starts a commit during a JoinGroup whose response reveals the eviction. That commit
// must not overwrite a successor's.
func TestACommitThatWaitsForAnEvictedMembersJoinIsRejected(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const committed = 60
		cluster := fakeCluster(t, 1)
		produce(t, cluster, 1, committed)
		m := startMember(t, cluster, member.HooksConfig{}, kgo.SessionTimeout(30*time.Second), kgo.HeartbeatInterval(20*time.Second), kgo.DisableAutoCommit())
		var polled []*kgo.Record
		for len(polled) == 0 {
			polled = m.client.PollRecords(t.Context(), 10).Records()
		}
		id, _ := m.client.GroupMetadata()
		admin, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(cluster.Dial))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(admin.Close)
		remove(t, admin, id)
		var offsets kadm.Offsets
		offsets.AddOffset("t", 0, committed, -1) // as a successor would
		if err := kadm.NewClient(admin).CommitAllOffsets(t.Context(), "g", offsets); err != nil {
			t.Fatal(err)
		}
		joins, held := make(chan struct{}), make(chan struct{})
		var once sync.Once
		cluster.ControlKey(int16(kmsg.JoinGroup), func(kmsg.Request) (kmsg.Response, error, bool) {
			cluster.KeepControl()
			once.Do(func() {
				close(joins)
				cluster.SleepControl(func() { <-held })
			})
			return nil, nil, false
		})
		m.client.ForceRebalance()
		<-joins
		result := make(chan error, 1)
		go func() { result <- m.client.CommitRecords(context.Background(), polled...) }()
		select {
		case err := <-result:
			t.Errorf("the commit returned %v during the JoinGroup, want it to wait", err)
		case <-time.After(300 * time.Millisecond): // the commit is now blocked
		}
		close(held)
		if err := <-result; !errors.As(err, new(*kerr.Error)) { // the coordinator rejects it
			t.Errorf("the commit returned %v, want an error code from the coordinator", err)
		}
		now, err := kadm.NewClient(admin).FetchOffsets(t.Context(), "g")
		if err != nil {
			t.Fatal(err)
		}
		if at, _ := now.Lookup("t", 0); at.At != committed {
			t.Errorf("committed %d, want the successor's %d", at.At, committed)
		}
	})
}

// On brokers without KIP-848, kgo's own balancers run without Hooks.
func TestAfterAFallbackAnEvictedMemberRestartsAtTheCommittedOffset(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"), kfake.GroupMinSessionTimeout(100*time.Millisecond), kfake.MaxVersions(kversion.V3_7_0()))
		produce(t, cluster, 1, 10)
		var handled atomic.Int64
		r := startRun(t, cluster, func(cfg *member.Config) {
			cfg.GroupProtocol, cfg.Protocols = member.ConsumerProtocol, nil
		}, member.Each(func(context.Context, *kgo.Record) error { handled.Add(1); return nil }), kgo.SessionTimeout(30*time.Second), kgo.HeartbeatInterval(5*time.Second))
		committed := func(n int64) func() bool {
			return func() bool {
				ps := r.Partitions()
				return len(ps) == 1 && ps[0].Committed == n
			}
		}
		eventually(t, "ten records are committed", committed(10))
		id, _ := r.Client().GroupMetadata()
		remove(t, r.Client(), id)
		r.Client().ForceRebalance()
		lost := r.await(t, member.EventLost)
		if !errors.Is(lost.Err, member.ErrLost) || !errors.Is(lost.Err, kerr.UnknownMemberID) {
			t.Errorf("got %+v, want ErrLost with UNKNOWN_MEMBER_ID", lost)
		}
		produce(t, cluster, 1, 10)
		eventually(t, "twenty records are committed", committed(20))
		if n := handled.Load(); n != 20 {
			t.Errorf("%d records were handled, want 20", n)
		}
		if failed := r.all(member.EventCommitFailed); len(failed) > 3 {
			t.Errorf("%d commits failed, want at most 3; the last error is %v", len(failed), failed[len(failed)-1].Err)
		}
		if s := r.State(); s != member.StateFollowing || r.Leading() { // the group has a leader, but no term
			t.Errorf("the member is %s, want following", s)
		}
		shut(t, r.Member)
		r.checkStates(t)
	})
}

// remove removes a member from the group, as an administrator can.
func remove(t *testing.T, client *kgo.Client, id string) {
	t.Helper()
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group = "g"
	removed := kmsg.NewLeaveGroupRequestMember()
	removed.MemberID = id
	req.Members = append(req.Members, removed)
	if left, err := req.RequestWith(t.Context(), client); err != nil || len(left.Members) != 1 || left.Members[0].ErrorCode != 0 {
		t.Fatalf("LeaveGroup returned %+v, %v; want the member removed", left, err)
	}
}
