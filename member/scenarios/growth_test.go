package scenarios

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

// metadataFaults are how brokers respond to Metadata requests. Each returns the response from before the topic grew.
var metadataFaults = map[string]metadataFault{"stale": {}, "error": {failure: kerr.LeaderNotAvailable}, "slow": {delay: 2 * time.Second}}

type metadataFault struct {
	failure *kerr.Error
	delay   time.Duration
}

// growTopic grows "t" to 6 partitions. The fault applies while the result is true, and its delay only on link.
func growTopic(t *testing.T, cluster *kafkatest.Cluster, link *greynet.Link, fault metadataFault) *atomic.Bool {
	t.Helper()
	client := cluster.NewClient(t)
	old, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), client)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := kadm.NewClient(client).UpdatePartitions(t.Context(), 6, "t"); err != nil {
		t.Fatal(err)
	}
	on := new(atomic.Bool)
	cluster.ControlKey(int16(kmsg.Metadata), func(kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		if !on.Load() {
			return nil, nil, false
		}
		resp := *old
		if fault.failure != nil {
			resp.Topics = []kmsg.MetadataResponseTopic{{Topic: old.Topics[0].Topic, ErrorCode: fault.failure.Code}}
		}
		return &resp, nil, true
	})
	link.OnRequest(func(_ *greynet.Conn, key kmsg.Key) {
		if key == kmsg.Metadata && on.Load() {
			time.Sleep(fault.delay)
		}
	})
	return on
}

func partitionsOf(m *testMember) (n int) {
	assigned, _ := m.assigned()
	for _, tp := range assigned {
		n += len(tp.Partitions)
	}
	return n
}

// The new leader has cached 4 partitions, gets no current count, and another member owns all 6.
func TestANewLeaderKeepsPartitionsBeyondAStaleCount(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, fault := range metadataFaults {
		t.Run(name, func(t *testing.T) {
			// The coordinator may also elect the owner.
			for tries, elected := 0, false; !elected && !t.Failed(); tries++ {
				if tries == 100 {
					t.Fatal("got the owner as the leader every time, want the member with the stale cache")
				}
				kafkatest.InVirtualTime(t, func(t *testing.T) {
					cluster := fakeCluster(t, 4)
					draining := member.HooksConfig{Traits: member.Traits{Draining: true}}
					first := startMember(t, cluster, draining)
					eventually(t, "the first member leads", first.hooks.Leading)
					link := cluster.NewLink(t)
					successor := startMember(t, cluster, draining, kgo.Dialer(link.Dial))
					time.Sleep(5 * time.Second)
					owner := startMember(t, cluster, member.HooksConfig{}, kgo.Dialer(link.Dial))
					time.Sleep(5 * time.Second)
					faulty := growTopic(t, cluster, link, fault)
					first.hooks.Replan("test")
					eventually(t, "one member has 6 partitions", func() bool { return partitionsOf(owner) == 6 })
					time.Sleep(5 * time.Second)

					faulty.Store(true)
					before := len(owner.all(member.EventAssigned))
					first.close()
					eventually(t, "another member leads", func() bool { return successor.hooks.Leading() || owner.hooks.Leading() })
					elected = successor.hooks.Leading()
					time.Sleep(8 * time.Second)
					faulty.Store(false)
					time.Sleep(time.Minute)
					if rebalances := len(owner.all(member.EventAssigned)) - before; rebalances != 1 || partitionsOf(owner) != 6 {
						t.Errorf("got %d partitions after %d rebalances, want 6 after 1", partitionsOf(owner), rebalances)
					}
				})
			}
		})
	}
}

func TestALeaderRechecksACountThatItCouldNotGet(t *testing.T) {
	for _, name := range []string{"error", "slow"} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := fakeCluster(t, 4)
				link := cluster.NewLink(t)
				leader := startMember(t, cluster, member.HooksConfig{PlanTimeout: 4 * time.Second}, kgo.Dialer(link.Dial))
				eventually(t, "the member leads", leader.hooks.Leading)
				faulty := growTopic(t, cluster, link, metadataFaults[name])
				faulty.Store(true)
				leader.hooks.Replan("test")
				eventually(t, "the rebalance ends", func() bool { return len(leader.all(member.EventAssigned)) == 2 })
				if took := leader.all(member.EventPlanned)[1].Took; took > time.Second || partitionsOf(leader) != 4 {
					t.Errorf("got %d partitions after %s, want 4 within 1s", partitionsOf(leader), took)
				}
				faulty.Store(false)
				time.Sleep(10 * time.Second)
				if got := partitionsOf(leader); got != 6 {
					t.Errorf("got %d partitions, want 6", got)
				}
			})
		})
	}
}

func TestALeaderAcceptsThatATopicWasRecreatedSmaller(t *testing.T) {
	slowtest.SkipIfShort(t)
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		createTopicU(t, cluster, 6)
		leader := startMember(t, cluster, member.HooksConfig{})
		eventually(t, "the first member leads", leader.hooks.Leading)
		follower := startMember(t, cluster, member.HooksConfig{}, kgo.ConsumeTopics("u"))
		eventually(t, "the follower has 6 partitions", func() bool { return partitionsOf(follower) == 6 })
		if err := cluster.DeleteTopic("u"); err != nil {
			t.Fatal(err)
		}
		createTopicU(t, cluster, 2)
		leader.hooks.Replan("test")
		time.Sleep(30 * time.Second)
		if got := partitionsOf(follower); got != 2 {
			t.Errorf("got %d partitions, want 2", got)
		}
		before := len(leader.all(member.EventAssigned))
		time.Sleep(20 * time.Minute)
		if got := len(leader.all(member.EventAssigned)) - before; got > 1 || partitionsOf(follower) != 2 {
			t.Errorf("got %d partitions after %d more rebalances, want 2 after at most 1", partitionsOf(follower), got)
		}
	})
}

// No fetch reports the deletion, so kgo keeps the old partition count and sees no growth when the topic returns.
func TestALeaderAssignsADeletedTopicWhenItReturns(t *testing.T) {
	slowtest.SkipIfShort(t)
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		createTopicU(t, cluster, 2)
		var book ledger
		r := startRun(t, cluster, func(cfg *member.Config) { cfg.Topics = []string{"t", "u"} }, func(_ context.Context, records []*kgo.Record) error {
			book.add(records)
			return nil
		}, rareFetches)
		owns := func(partitions int) func() bool {
			return func() bool { return r.Health().Owned == partitions }
		}
		eventually(t, "the member owns both topics", owns(3))

		r.Client().PauseFetchTopics("u")
		time.Sleep(10 * time.Second) // for the fetch in flight
		if err := cluster.DeleteTopic("u"); err != nil {
			t.Fatal(err)
		}
		r.Replan("test")
		eventually(t, "the deleted topic is revoked", owns(1))
		r.Client().ResumeFetchTopics("u")
		time.Sleep(10 * time.Second) // for the cooperative rebalance
		before := len(r.all(member.EventAssigned))
		time.Sleep(2 * time.Minute)
		if got := len(r.all(member.EventAssigned)) - before; got != 0 {
			t.Errorf("got %d rebalances while the topic was missing, want 0", got)
		}

		createTopicU(t, cluster, 2)
		if err := cluster.NewClient(t).ProduceSync(t.Context(), &kgo.Record{Topic: "u", Value: []byte("new")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the new topic's record is handled", func() bool { return book.Distinct() == 1 })
	})
}

// kgo does not watch another member's topic if it was missing in the leader's first rebalance.
func TestANewLeaderAssignsAnotherMembersTopicWhenItReturns(t *testing.T) {
	slowtest.SkipIfShort(t)
	// The coordinator may also elect the subscriber.
	for tries, elected := 0, false; !elected && !t.Failed(); tries++ {
		if tries == 100 {
			t.Fatal("got the subscriber as the leader every time, want the other member")
		}
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			cluster := fakeCluster(t, 1)
			createTopicU(t, cluster, 2)
			first := startMember(t, cluster, member.HooksConfig{})
			eventually(t, "the first member leads", first.hooks.Leading)
			successor := startMember(t, cluster, member.HooksConfig{})
			time.Sleep(5 * time.Second)
			subscriber := startMember(t, cluster, member.HooksConfig{}, kgo.ConsumeTopics("u"))
			eventually(t, "the subscriber has 2 partitions", func() bool { return partitionsOf(subscriber) == 2 })

			if err := cluster.DeleteTopic("u"); err != nil {
				t.Fatal(err)
			}
			first.hooks.Replan("test")
			eventually(t, "the deleted topic is revoked", func() bool { return partitionsOf(subscriber) == 0 })
			time.Sleep(5 * time.Second)
			first.close()
			eventually(t, "another member leads", func() bool { return successor.hooks.Leading() || subscriber.hooks.Leading() })
			elected = successor.hooks.Leading()
			time.Sleep(time.Minute)

			createTopicU(t, cluster, 2)
			eventually(t, "the subscriber has the new partitions", func() bool { return partitionsOf(subscriber) == 2 })
		})
	}
}

func createTopicU(t *testing.T, cluster *kafkatest.Cluster, partitions int32) {
	t.Helper()
	if err := cluster.CreateTopic("u", partitions, nil); err != nil {
		t.Fatal(err)
	}
}
