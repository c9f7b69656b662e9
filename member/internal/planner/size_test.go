package planner

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/growthtest"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

// A largeGroup generates the input of large rebalances, in which all members subscribe to all topics.
type largeGroup struct {
	protocol groupmeta.Protocol
	topics   []string
	counts   map[string]int32
	all, old []string // member IDs; a tenth of all are not in old
}

func newLargeGroup(assignor assign.Assignor, members, topics, partitions int) *largeGroup {
	g := &largeGroup{protocol: cooperative(assignor), counts: make(map[string]int32)}
	for n := range topics {
		g.topics = append(g.topics, fmt.Sprintf("topic-%03d", n))
		g.counts[g.topics[n]] = int32(partitions)
	}
	for n := range members {
		if g.all = append(g.all, fmt.Sprintf("member-%04d", n)); n%10 > 0 {
			g.old = append(g.old, g.all[n])
		}
	}
	return g
}

func (g *largeGroup) join(ids []string, owned assign.Assignment) (members []joinedMember) {
	for _, id := range ids {
		members = append(members, joined(id, groupmeta.EncodeSubscription(g.protocol.Name, g.topics, owned[id], 1, nil)))
	}
	return members
}

// spread assigns all partitions to the members in turn.
func (g *largeGroup) spread(ids []string) assign.Assignment {
	plan, n := assign.Plan{}, 0
	for _, topic := range g.topics {
		for p := range g.counts[topic] {
			plan.Give(ids[n%len(ids)], topic, p)
			n++
		}
	}
	plan.Assignment.Sort()
	return plan.Assignment
}

// lead runs one rebalance.
func (g *largeGroup) lead(t testing.TB, p *Planner, previous *Rebalance, members []joinedMember) *Rebalance {
	r := p.Begin(Input{Protocol: g.protocol, Previous: previous, Settings: settings})
	r.Read(members)
	g.balance(t, r, members)
	return r
}

// balance makes kgo's calls between MemberBalancer and SyncGroup.
func (g *largeGroup) balance(t testing.TB, r kgo.GroupMemberBalancer, members []joinedMember) {
	r.(kgo.GroupMemberBalancerInfo).SetBalanceInfo(kgo.BalanceInfo{Group: "g", Generation: 2, LeaderID: members[0].MemberID})
	into, err := r.(kgo.GroupMemberBalancerOrError).BalanceOrError(g.counts)
	if err != nil {
		t.Fatal(err)
	}
	if n := len(into.IntoSyncAssignment()); n != len(members) {
		t.Fatalf("got %d assignments, want %d", n, len(members))
	}
}

// A tenth of up to 200 members join a group with up to 5,000 partitions, and the plan is completed.
func TestTenTimesTheMembersTakeTheLeaderTenTimesTheWork(t *testing.T) {
	growthtest.TenTimes(t, 20, 20, func(t *testing.T, members int, work *growthtest.Work) {
		g, emitted := newLargeGroup(assign.CooperativeSticky(), members, 10, 5*members/2), 0
		p := newPlanner(Config{}, func(e events.Event) {
			if emitted++; e.Kind == events.Fallback {
				t.Errorf("got a fallback, want none: %v", e.Err)
			}
		})
		before, grown := g.join(g.old, g.spread(g.old)), g.join(g.all, g.spread(g.old))
		var r *Rebalance
		work.During(func() {
			if r = g.lead(t, p, g.lead(t, p, nil, before), grown); len(r.sent.Withheld) == 0 {
				t.Error("got no withheld partitions, want some to move")
			}
			r = g.lead(t, p, r, g.join(g.all, r.sent.Assignment))
			for _, a := range r.encoded.Members {
				work.Add("bytes of the plan", len(a.MemberAssignment))
			}
			work.Add("events", emitted)
		})
		runtime.KeepAlive(r) // a leader retains its last rebalance
	})
}
