package scenarios

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// A second process with the same instance ID takes over. The first reports that it is fenced, and does not
// rejoin.
func TestADuplicateInstanceFencesExactlyOne(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 2)
		first := startRun(t, cluster, nil, ignore, kgo.InstanceID("i"))
		eventually(t, "the first is in the group", func() bool { return first.Health().Ready() })
		second := startRun(t, cluster, nil, ignore, kgo.InstanceID("i"))
		err := first.wait(t)
		if !errors.Is(err, member.ErrFenced) || !errors.Is(err, kerr.FencedInstanceID) {
			t.Errorf("Run returned %v, want ErrFenced with FENCED_INSTANCE_ID", err)
		}
		if h := first.Health(); h.State != member.HealthFenced || !errors.Is(h.Err, member.ErrFenced) {
			t.Errorf("health is %v, want fenced", h)
		}
		if err := first.Run(t.Context(), ignore); !errors.Is(err, member.ErrFenced) {
			t.Errorf("the next Run returned %v, want ErrFenced", err)
		}
		eventually(t, "the second has the partitions", func() bool { h := second.Health(); return h.Ready() && h.Owned == 2 })
		shut(t, first.Member)
		if h := second.Health(); !h.Ready() || h.Owned != 2 || len(second.all(member.EventLost)) > 0 {
			t.Errorf("the second member is %v, want it ready with 2 partitions and never lost", h)
		}
	})
}

// After Close, a static member stays in the group, so its restart moves nothing. Leave removes it.
func TestAStaticMemberStaysAfterCloseAndGoesAfterLeave(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const partitions = 4
		cluster := fakeCluster(t, partitions)
		other := startRun(t, cluster, nil, ignore, kgo.InstanceID("other"))
		static := startRun(t, cluster, nil, ignore, kgo.InstanceID("static"))
		half := func() bool { return other.Health().Owned == partitions/2 && static.Health().Owned == partitions/2 }
		eventually(t, "each member owns half", half)
		before := static.Partitions()

		shut(t, static.Member)
		static = startRun(t, cluster, nil, ignore, kgo.InstanceID("static"))
		eventually(t, "the static member has rejoined", half)
		for i, p := range static.Partitions() {
			if p.Topic != before[i].Topic || p.Partition != before[i].Partition {
				t.Errorf("the member has %v after its restart, want %v", static.Partitions(), before)
			}
		}
		if err := static.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		eventually(t, "the other member owns all partitions", func() bool { return other.Health().Owned == partitions })
		if took := time.Since(began); took > 5*time.Second { // below the session timeout of 6 s, and at least one heartbeat interval
			t.Errorf("the takeover took %s, want at most 5s", took)
		}
	})
}

// A recreated topic is resubscribed, or stops Run.
func TestARecreatedTopic(t *testing.T) {
	t.Parallel() // kgo takes seconds to notice
	for name, action := range map[string]member.RecreatedAction{"resubscribe": member.RecreatedResubscribe, "stop": member.RecreatedStop} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				testRecreated(t, action)
			})
		})
	}
}

func testRecreated(t *testing.T, action member.RecreatedAction) {
	cluster := fakeCluster(t, 1)
	produce(t, cluster, 1, 3)
	var book ledger
	r := startRun(t, cluster, func(cfg *member.Config) { cfg.OnRecreated = action }, func(_ context.Context, records []*kgo.Record) error {
		book.add(records)
		return nil
	}, kgo.MetadataMinAge(50*time.Millisecond), kgo.MetadataMaxAge(200*time.Millisecond))
	committedAt(t, r, 3)
	recreate(t, cluster)
	produce(t, cluster, 1, 5)
	if e := r.await(t, member.EventRecreated); e.Topic != "t" || !errors.Is(e.Err, member.ErrRecreated) {
		t.Errorf("got %+v, want ErrRecreated for topic t", e)
	}
	if action == member.RecreatedStop {
		if err := r.wait(t); !errors.Is(err, member.ErrRecreated) {
			t.Errorf("Run returned %v, want ErrRecreated", err)
		}
		return
	}
	eventually(t, "the new topic's records are handled", func() bool { return book.Distinct() == 5 })
	committedAt(t, r, 5)
}

// recreate deletes topic "t" and creates it again, with one partition.
func recreate(t *testing.T, cluster *kafkatest.Cluster) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(cluster.Dial))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	drop := kmsg.NewPtrDeleteTopicsRequest()
	name := "t"
	topic := kmsg.NewDeleteTopicsRequestTopic()
	topic.Topic = &name
	drop.Topics, drop.TopicNames = append(drop.Topics, topic), []string{name}
	if _, err := drop.RequestWith(t.Context(), client); err != nil {
		t.Fatal(err)
	}
	create := kmsg.NewPtrCreateTopicsRequest()
	one := kmsg.NewCreateTopicsRequestTopic()
	one.Topic, one.NumPartitions, one.ReplicationFactor = name, 1, 1
	create.Topics = append(create.Topics, one)
	resp, err := create.RequestWith(t.Context(), client)
	if err != nil || resp.Topics[0].ErrorCode != 0 {
		t.Fatalf("CreateTopics returned %+v, %v; want success", resp, err)
	}
}

// Between JoinGroup and SyncGroup the coordinator acknowledges heartbeats, but evicts any member, leader or
// follower, that does not sync within the rebalance timeout.
func TestHandlersAreCanceledBeforeAMemberThatDoesNotSyncIsEvicted(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const rebalance = 3 * time.Second
		cluster := fakeCluster(t, 2)
		idle := func(context.Context, []*kgo.Record) error { return nil }
		options := []kgo.Opt{kgo.RebalanceTimeout(rebalance), kgo.SessionTimeout(20 * time.Second), kgo.HeartbeatInterval(time.Second)}
		a := startRun(t, cluster, nil, idle, options...)
		eventually(t, "the first leads", a.Leading)
		var calls atomic.Int32
		ended := make(chan time.Time, 1)
		b := startRun(t, cluster, nil, func(ctx context.Context, _ []*kgo.Record) error {
			if calls.Add(1) == 1 {
				<-ctx.Done()
				ended <- time.Now()
			}
			return ctx.Err()
		}, options...)
		eventually(t, "each has one partition", func() bool { return a.Health().Owned == 1 && b.Health().Owned == 1 })
		produce(t, cluster, 2, 1)
		eventually(t, "the second handles a record", func() bool { return calls.Load() == 1 })
		follower, _ := b.Client().GroupMetadata()

		var joined atomic.Pointer[time.Time] // just after its JoinGroup response
		cluster.ControlKey(int16(kmsg.SyncGroup), func(req kmsg.Request) (kmsg.Response, error, bool) {
			cluster.KeepControl()
			lost := req.(*kmsg.SyncGroupRequest).MemberID == follower && joined.Load() == nil
			if lost {
				now := time.Now()
				joined.CompareAndSwap(nil, &now)
			}
			return nil, nil, lost
		})
		startRun(t, cluster, nil, idle, options...)
		select {
		case at := <-ended:
			if from := joined.Load(); from == nil || at.Sub(*from) > rebalance {
				t.Errorf("the handler was canceled at %v after a join at %v, want at most the rebalance timeout of %s between them", at, from, rebalance)
			}
		case <-time.After(15 * time.Second):
			t.Fatal("the handler is still running after 15 s, want it canceled within the rebalance timeout")
		}
	})
}

// The member probes the group with an OffsetFetch for no topic, which other broker
// implementations may reject. Handlers and Lead must still start.
func TestAMemberWorksIfTheCoordinatorRejectsTheProbe(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.Produce("t", "x")
		var rejected, terms atomic.Int32
		fake := kafka.Fake()
		fake.ControlKey(int16(kmsg.OffsetFetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			req := r.(*kmsg.OffsetFetchRequest)
			if len(req.Groups) != 1 || req.Groups[0].Topics == nil || len(req.Groups[0].Topics) > 0 {
				return nil, nil, false
			}
			rejected.Add(1)
			group := kmsg.NewOffsetFetchResponseGroup()
			group.Group, group.ErrorCode = req.Groups[0].Group, kerr.InvalidRequest.Code
			resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
			resp.Groups = append(resp.Groups, group)
			return resp, nil, true
		})
		lead := func(ctx context.Context, _ member.Term) error { terms.Add(1); <-ctx.Done(); return nil }
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, HooksConfig: member.HooksConfig{Lead: lead}}, ignore)
		time.Sleep(30 * time.Second)
		kafka.Start(member.Config{Group: "g", Topics: []string{"t"}}, ignore)
		time.Sleep(30 * time.Second)
		if rejected.Load() == 0 {
			t.Error("the coordinator got no probe, want at least one")
		}
		if len(m.Handled()) != 1 {
			t.Errorf("%d records were handled, want 1; the member is %s", len(m.Handled()), m.Health())
		}
		if terms.Load() != 1 {
			t.Errorf("Lead was called %d times, want once", terms.Load())
		}
	})
}
