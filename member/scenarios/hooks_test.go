package scenarios

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

func TestTheLeaderAssignsAndASuccessorTakesOver(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 12)
		terms := make(chan string, 10)
		lead := func(name string) func(context.Context, member.Term) error {
			return func(ctx context.Context, term member.Term) error {
				terms <- name + " leads"
				<-ctx.Done()
				terms <- name + " stops"
				return nil
			}
		}
		a := startMember(t, cluster, member.HooksConfig{Lead: lead("a"), Traits: member.Traits{Capacity: 2}})
		if got := <-terms; got != "a leads" {
			t.Fatalf("got %q, want a to lead", got)
		}
		b := startMember(t, cluster, member.HooksConfig{Lead: lead("b")})
		eventually(t, "capacity 2 gets twice as much", func() bool {
			owners := settledOwners(t, 12, a, b)
			n := 0
			for _, m := range owners {
				if m == 0 {
					n++
				}
			}
			return n == 8
		})
		if !a.hooks.Leading() || b.hooks.Leading() {
			t.Errorf("a leading: %t, b leading: %t; want only a, which joined first", a.hooks.Leading(), b.hooks.Leading())
		}
		a.close()
		if got := <-terms; got != "a stops" {
			t.Fatalf("got %q, want a to stop", got)
		}
		if got := <-terms; got != "b leads" {
			t.Fatalf("got %q, want b to lead", got)
		}
		settledOwners(t, 12, b)
	})
}

func TestAPanickingAssignorDoesNotStopTheGroup(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		m := startMember(t, cluster, member.HooksConfig{Protocols: []member.Protocol{{
			Assignor: assign.New("boom", func(assign.Group) (assign.Plan, error) { panic("boom") }),
		}}})
		settledOwners(t, 4, m)
		if fallbacks := m.all(member.EventFallback); len(fallbacks) == 0 {
			t.Error("got no Fallback event, want one")
		} else {
			t.Log(fallbacks[0].Err)
		}
	})
}

// garbage is a balancer whose member sends three bytes that nobody can decode.
type garbage struct{ kgo.GroupBalancer }

func (garbage) ProtocolName() string                                         { return "balanced" }
func (garbage) JoinGroupMetadata([]string, map[string][]int32, int32) []byte { return []byte{1, 2, 3} }

func TestAnUnreadableMemberIsIsolatedAndTheGroupContinues(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 6)
		a := startMember(t, cluster, member.HooksConfig{})
		eventually(t, "the first to join leads", a.hooks.Leading)
		b := startMember(t, cluster, member.HooksConfig{})
		settledOwners(t, 6, a, b)
		bad, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(cluster.Dial), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"),
			kgo.Balancers(garbage{kgo.CooperativeStickyBalancer()}))
		if err != nil {
			t.Fatal(err)
		}
		defer bad.Close()
		eventually(t, "the member is isolated", func() bool { return len(a.all(member.EventIsolated)) > 0 })
		settledOwners(t, 6, a, b)
		b.close() // b's partitions are withheld for at most one rebalance
		settledOwners(t, 6, a)
	})
}

// Events are delivered one at a time, and virtual time advances while they wait.
func TestEventsWaitForASlowOnEvent(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 2)
		var running atomic.Int32
		slow := member.HooksConfig{
			Lead: func(ctx context.Context, _ member.Term) error { <-ctx.Done(); return nil },
			OnEvent: func(e member.Event) {
				if running.Add(1) > 1 {
					t.Errorf("got %s while OnEvent was running, want one call at a time", e.Kind)
				}
				time.Sleep(100 * time.Millisecond)
				running.Add(-1)
			},
		}
		m := startMember(t, cluster, slow)
		eventually(t, "the member leads", m.hooks.Leading)
		m.client.ForceRebalance()
		m.hooks.Close() // ends the term while the client rejoins
	})
}

func TestAnAssignmentBeforeAttachNamesTheMember(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		m := newMember(t, fakeCluster(t, 1), member.HooksConfig{})
		eventually(t, "the member is assigned the topic", func() bool { return len(m.all(member.EventAssigned)) > 0 })
		id, generation := m.client.GroupMetadata()
		assigned := m.all(member.EventAssigned)[0]
		if assigned.Member != id {
			t.Errorf("the event has the member ID %q, want %q", assigned.Member, id)
		}
		if assigned.Generation != generation {
			t.Errorf("the event has the generation %d, want %d", assigned.Generation, generation)
		}
	})
}
