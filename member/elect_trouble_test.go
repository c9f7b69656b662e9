package member_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestAnElectionSurvivesBrokerErrors(t *testing.T) {
	for name, fault := range map[string]kfake.Fault{
		"evicted at Heartbeat":              {Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.UnknownMemberID, Count: 1},
		"evicted at JoinGroup":              {Keys: []kmsg.Key{kmsg.JoinGroup}, Err: kerr.UnknownMemberID, Count: 1},
		"evicted at SyncGroup":              {Keys: []kmsg.Key{kmsg.SyncGroup}, Err: kerr.UnknownMemberID, Count: 2},
		"a rebalance interrupts another":    {Keys: []kmsg.Key{kmsg.SyncGroup}, Err: kerr.RebalanceInProgress, Count: 3},
		"illegal generation":                {Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.IllegalGeneration, Count: 1},
		"brokers fail":                      {Keys: []kmsg.Key{kmsg.JoinGroup, kmsg.SyncGroup}, Err: kerr.UnknownServerError, Count: 3},
		"the coordinator moves":             {Keys: []kmsg.Key{kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat}, Err: kerr.NotCoordinator, Count: 3},
		"heartbeats fail for a whole lease": {Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.CoordinatorLoadInProgress, Count: -1},
		"JoinGroup is rejected for a while": {Keys: []kmsg.Key{kmsg.JoinGroup}, Err: kerr.GroupAuthorizationFailed, Count: 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := fakeCluster(t, 1)
				o := &office{t: t}
				a := stand(t, cluster, member.ElectionConfig{Lead: o.lead, Payload: []byte("a"), SessionTimeout: 3 * time.Second})
				eventually(t, "a leads", a.Leading)
				faults := cluster.Fault(fault)
				a.SetPriority(1) // triggers a rebalance
				if fault.Count < 0 {
					eventually(t, "the term ends", func() bool { return len(a.resigned()) > 0 })
				} else {
					eventually(t, "the fault is used up", func() bool { return faults.Hits() >= fault.Count })
				}
				faults.Remove()
				b := stand(t, cluster, member.ElectionConfig{Lead: o.lead, Payload: []byte("b")})
				eventually(t, "exactly one candidate leads", func() bool { return a.Leading() != b.Leading() })
				agree(t, map[bool]string{true: "a", false: "b"}[a.Leading()], a, b)
			})
		})
	}
}

func TestAnElectionIsolatesAnUnreadableMember(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		o := &office{t: t}
		a := stand(t, cluster, member.ElectionConfig{Lead: o.lead, Payload: []byte("a")})
		agree(t, "a", a)
		client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(cluster.Dial))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		id := ""
		for id == "" || len(a.all(member.EventIsolated)) == 0 {
			join := kmsg.NewPtrJoinGroupRequest()
			join.Group, join.ProtocolType, join.MemberID = "e", memberbytes.ElectionProtocolType, id
			join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = 5000, 5000
			join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: memberbytes.ElectionProtocol, Metadata: []byte{1, 2, 3}}}
			resp, err := join.RequestWith(t.Context(), client)
			if err != nil {
				t.Fatal(err)
			}
			id = resp.MemberID
			if resp.ErrorCode == 0 {
				sync := kmsg.NewPtrSyncGroupRequest()
				sync.Group, sync.MemberID, sync.Generation = "e", id, resp.Generation
				got, err := sync.RequestWith(t.Context(), client)
				if err != nil || got.ErrorCode == 0 && len(got.MemberAssignment) > 0 {
					t.Errorf("the unreadable member got %q, %v; want an empty assignment", got.MemberAssignment, err)
				}
			}
		}
		if e := a.all(member.EventIsolated)[0]; e.Subject != id {
			t.Errorf("%q was isolated, want %q", e.Subject, id)
		}
		if !a.Leading() || o.runs.Load() != 1 {
			t.Errorf("got %d terms and Leading() = %t, want 1 and true", o.runs.Load(), a.Leading())
		}
	})
}

func TestAnElectionWithoutBrokersReportsWhyAndCloses(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		e, err := member.Elect("e", member.ElectionConfig{Client: []kgo.Opt{kgo.SeedBrokers("127.0.0.1:1"), kgo.Dialer(refuse)}})
		if err != nil {
			t.Fatal(err)
		}
		eventually(t, "WaitLeader says why there is no leader", func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, err := e.WaitLeader(ctx)
			return err != nil && strings.Contains(err.Error(), `the coordinator of election "e" did not respond to JoinGroup`)
		})
		if err := e.Close(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestAnElectionReportsThatItsGroupIsAConsumerGroup(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		consumer := startMember(t, cluster, member.HooksConfig{})
		settledOwners(t, 4, consumer)
		e, err := member.Elect("g", member.ElectionConfig{Client: []kgo.Opt{kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(cluster.Dial)}})
		if err != nil {
			t.Fatal(err)
		}
		defer e.Close(t.Context())
		eventually(t, "WaitLeader reports the conflicting group", func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			defer cancel()
			_, err := e.WaitLeader(ctx)
			return errors.Is(err, kerr.InconsistentGroupProtocol) && strings.Contains(err.Error(), `group "g" exists and is not an election`)
		})
	})
}
