package classic

import (
	"log/slog"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/leaktest"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
	"github.com/groupkit/groupkit/member/internal/membership"
	"github.com/groupkit/groupkit/member/internal/planner"
)

func TestMain(m *testing.M) { leaktest.VerifyTestMain(m) }

// A leader makes kgo's calls to a Group that has no client, for a member "me" that is elected in every
// rebalance. Members subscribe to topic "t".
type leader struct {
	*Group
	t          *testing.T
	balancer   *balancer
	generation int32
	emitted    capture.Events[events.Event]
}

// An owners map lists the partitions of topic "t" by member ID.
type owners map[string][]int32

type joinedMember = kmsg.JoinGroupResponseMember

var (
	cooperative = groupmeta.Protocol{Name: "balanced", Cooperative: true, Assignor: assign.Balanced{}}
	eager       = groupmeta.Protocol{Name: "range", Assignor: assign.Range()}
	unreadable  = joinedMember{MemberID: "bad", ProtocolMetadata: []byte{1, 2, 3}}
)

// newLeader returns a leader that uses the cooperative protocol.
func newLeader(t *testing.T, cfg Config) *leader {
	l := &leader{t: t}
	cfg.Protocols = []groupmeta.Protocol{cooperative, eager}
	cfg.Membership = new(membership.Tracker)
	cfg.Events = events.New(events.Config{Logger: slog.New(slog.DiscardHandler), OnEvent: func(e events.Event) {
		if e.Kind != events.Unattached { // from a timer's goroutine
			l.emitted.Add(e)
		}
	}})
	l.Group = New(cfg)
	t.Cleanup(l.Stop)
	l.use(cooperative)
	return l
}

// use selects the protocol of the following rebalances.
func (l *leader) use(p groupmeta.Protocol) {
	l.balancer = &balancer{group: l.Group, protocol: p, first: true}
}

func inT(partitions ...int32) []assign.TopicPartitions {
	return groupmeta.List(map[string][]int32{"t": partitions})
}

func encodeAssignment(partitions ...int32) []byte {
	return groupmeta.EncodeAssignments([]string{""}, assign.Assignment{"": inT(partitions...)}, func(string) []byte { return nil }).Members[0].MemberAssignment
}

func (l *leader) member(id string, owned ...int32) joinedMember {
	return joinedMember{MemberID: id, ProtocolMetadata: groupmeta.EncodeSubscription(l.balancer.protocol.Name, []string{"t"}, inT(owned...), l.generation, nil)}
}

func (l *leader) join() []byte { return l.balancer.JoinGroupMetadata([]string{"t"}, nil, l.generation) }

// elect joins, and makes the first member the leader.
func (l *leader) elect(members ...joinedMember) *planner.Rebalance {
	l.t.Helper()
	l.join()
	l.generation++
	r, _, err := l.balancer.MemberBalancer(members)
	if err != nil {
		l.t.Fatal(err)
	}
	r.(kgo.GroupMemberBalancerInfo).SetBalanceInfo(kgo.BalanceInfo{Group: "g", Generation: l.generation, LeaderID: members[0].MemberID})
	return r.(*planner.Rebalance)
}

// plan runs a rebalance up to the SyncGroup request.
func (l *leader) plan(partitions int32, members ...joinedMember) owners {
	l.t.Helper()
	planned := make(owners)
	for _, a := range l.elect(members...).Balance(map[string]int32{"t": partitions}).IntoSyncAssignment() {
		decoded, err := kgo.ParseConsumerSyncAssignment(a.MemberAssignment)
		if err != nil {
			l.t.Fatal(err)
		}
		planned[a.MemberID] = decoded["t"]
	}
	return planned
}

// sync delivers the SyncGroup response.
func (l *leader) sync(assignment []byte) {
	l.t.Helper()
	l.trigger.atAttach = false
	if _, err := l.balancer.ParseSyncAssignment(assignment); err != nil {
		l.t.Fatal(err)
	}
}

// rebalance is plan followed by sync.
func (l *leader) rebalance(partitions int32, members ...joinedMember) owners {
	l.t.Helper()
	planned := l.plan(partitions, members...)
	l.sync(encodeAssignment(planned[members[0].MemberID]...))
	return planned
}

// want checks the assignment of the last rebalance, and whether the leader triggers another.
func (l *leader) want(got, want owners, followUp bool) {
	l.t.Helper()
	if !reflect.DeepEqual(got, want) || l.trigger.atAttach != followUp {
		l.t.Errorf("generation %d: got %v, follow-up %t; want %v, follow-up %t", l.generation, got, l.trigger.atAttach, want, followUp)
	}
}

// wantAdopted checks that the member either starts a term for its plan, or triggers another rebalance.
func (l *leader) wantAdopted(want bool) {
	l.t.Helper()
	if adopted, term, again := l.adopted != nil, l.terms.pending != nil, l.trigger.atAttach; adopted != want || want && !term || again == want {
		l.t.Errorf("generation %d: got adopted %t, a term %t, a follow-up %t; want adopted %t, and a follow-up only if not", l.generation, adopted, term, again, want)
	}
}

func (l *leader) wantNoTerm() {
	l.t.Helper()
	if l.terms.pending != nil {
		l.t.Errorf("got a term for %+v, want none", l.terms.pending.Info())
	}
}

func (l *leader) eventsOf(kind events.Kind) []events.Event {
	return l.emitted.Where(func(e events.Event) bool { return e.Kind == kind })
}

// planned returns the last Planned event.
func (l *leader) planned() events.Event {
	all := l.eventsOf(events.Planned)
	return all[len(all)-1]
}
