package planner

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

func (l *leader) wantReason(want string, partitions int32, members ...joinedMember) {
	l.t.Helper()
	l.rebalance(partitions, members...)
	if got := l.planned().Reason; got != want {
		l.t.Errorf("generation %d: got reason %q, want %q", l.generation, got, want)
	}
}

func TestARebalanceReportsItsCauses(t *testing.T) {
	l := newLeader(t, Config{})
	m := l.member
	l.wantReason("first", 4, m("me"))
	l.wantReason("unknown", 4, m("me", 0, 1, 2, 3))
	l.wantReason("joined you; joined one", 4, m("me", 0, 1, 2, 3), m("you"), static("i", m("one")))
	l.wantReason("revoked", 4, m("me", 0, 1), m("you"), static("i", m("one")))
	l.wantReason("restarted two: previously one", 4, m("me", 0, 1), m("you", 2), static("i", m("two", 3)))
	l.wantReason("traits you: started draining", 4, m("me", 0, 1), l.memberWith("you", memberbytes.Traits{Draining: true}, 2), static("i", m("two", 3)))
	l.wantReason("left you", 4, m("me", 0, 1), static("i", m("two", 3)))
	l.wantReason("joined bad: unreadable metadata", 4, m("me", 0, 1), static("i", m("two", 2, 3)), joined("bad", unreadable))
	l.wantReason("left bad; left two", 4, m("me", 0, 1))
	l.wantReason("topic t: 6 partitions instead of 4", 6, m("me", 0, 1, 2, 3))
	l.reasons = []string{"the weights changed", "a pin changed"}
	l.wantReason("forced: the weights changed; forced: a pin changed", 6, m("me", 0, 1, 2, 3, 4, 5))
	l.wantReason("unknown", 6, m("me", 0, 1, 2, 3, 4, 5))
}

func TestEachChangedTraitIsACause(t *testing.T) {
	l := newLeader(t, Config{})
	l.rebalance(4, l.member("me"), l.member("you"))
	labels := map[string]string{"a": "b"}
	refusing, err := groupmeta.WithRefused(memberbytes.Traits{}, map[string][]int32{"t": {0}})
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		want   string
		traits memberbytes.Traits
	}{
		{"capacity 2 instead of 1", memberbytes.Traits{Capacity: 2}},
		{"MaxPartitions 1 instead of none", memberbytes.Traits{Capacity: 2, MaxPartitions: 1}},
		{"MaxWeight 2.5 instead of none", memberbytes.Traits{Capacity: 2, MaxPartitions: 1, MaxWeight: 2.5}},
		{"MaxPartitions none instead of 1", memberbytes.Traits{Capacity: 2, MaxWeight: 2.5}},
		{"labels", memberbytes.Traits{Capacity: 2, MaxWeight: 2.5, Labels: labels}},
		{"started draining", memberbytes.Traits{Capacity: 2, MaxWeight: 2.5, Labels: labels, Draining: true}},
		{"stopped draining", memberbytes.Traits{}},
		{"refused partitions", refusing},
	} {
		l.wantReason("traits you: "+step.want, 4, l.member("me"), l.memberWith("you", step.traits))
	}
}

func TestAChangedSubscriptionIsACause(t *testing.T) {
	l := newLeader(t, Config{})
	l.rebalance(2, l.member("me"), l.member("you"))
	r := l.planner.Begin(Input{Protocol: l.protocol, Previous: l.adopted, Settings: settings})
	you := joined("you", groupmeta.EncodeSubscription(l.protocol.Name, []string{"t", "u"}, nil, 1, nil))
	if topics := r.Read([]joinedMember{l.member("me"), you}); len(topics) != 2 {
		t.Fatalf("got topics %v, want t and u", topics)
	}
	r.Balance(map[string]int32{"t": 2, "u": 1})
	if got, want := l.planned().Causes, []events.Cause{{Kind: events.CauseSubscription, Member: "you"}}; !slices.Equal(got, want) {
		t.Errorf("got causes %v, want %v", got, want)
	}
}

func TestTheReasonListsOnlyTheFirstCauses(t *testing.T) {
	l := newLeader(t, Config{})
	l.rebalance(4, l.member("me"))
	members := []joinedMember{l.member("me")}
	for _, id := range "abcdefghijkl" {
		members = append(members, l.member(string(id)))
	}
	l.rebalance(4, members...)
	if got, want := l.planned().Reason, "joined h; and 4 more"; !strings.HasSuffix(got, want) {
		t.Errorf("got reason %q, want it to end with %q", got, want)
	}
}

func TestAChangedRackIsACause(t *testing.T) {
	l := newLeader(t, Config{})
	in := func(rack string) joinedMember {
		return joined("me", (&kmsg.ConsumerMemberMetadata{Version: 3, Topics: []string{"t"}, Rack: &rack}).AppendTo(nil))
	}
	l.rebalance(1, in("a"))
	l.wantReason(`traits me: rack "b" instead of "a"`, 1, in("b"))
}

func TestAnIsolatedMemberIsACauseOnlyWhenItJoinsOrLeaves(t *testing.T) {
	l := newLeader(t, Config{})
	l.protocol = cooperative(fixed(&owners{"me": {0}}))
	l.rebalance(1, l.member("me", 0), l.member("you"))
	for _, you := range []joinedMember{joined("you", unreadable), joined("you", unreadable), l.member("you")} {
		l.wantReason("unknown", 1, l.member("me", 0), you)
	}
}
