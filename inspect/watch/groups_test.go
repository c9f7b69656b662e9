package watch

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"
)

func after(d time.Duration) time.Time { return start.Add(d) }

func member(id string, partitions ...int32) Member {
	m := Member{MemberRef: MemberRef{ID: id, ClientID: "c-" + id}, Topics: []string{"orders"}, Assigned: []TopicPartitions{}}
	if len(partitions) > 0 {
		m.Assigned = []TopicPartitions{{Topic: "orders", Partitions: partitions}}
	}
	return m
}

func group(state string, members ...Member) Group {
	return Group{Group: "g", Type: "classic", State: state, Members: members}
}

func ids(refs []MemberRef) []string {
	all := []string{}
	for _, r := range refs {
		all = append(all, r.ID)
	}
	return all
}

func pollGroup(d *Differ, at time.Duration, g Group) []Event {
	return d.Groups(GroupsLook{At: after(at), Node: 1, Groups: []Group{g}})
}

func TestPollsReportARebalance(t *testing.T) {
	d := NewDiffer(Config{})
	if e := pollGroup(d, 0, group("Stable", member("a", 0, 1))); len(e) != 1 || e[0].Kind != KindSnapshot || len(e[0].Snapshot.Groups) != 1 {
		t.Fatalf("got %+v, want a snapshot of one group", e)
	}
	bare := group("PreparingRebalance", Member{MemberRef: MemberRef{ID: "a"}}, Member{MemberRef: MemberRef{ID: "b"}})
	e := pollGroup(d, 1*time.Second, bare)
	if len(e) != 1 || e[0].Kind != KindGroup || *e[0].Group.From != "Stable" || *e[0].Group.To != "PreparingRebalance" {
		t.Fatalf("got %+v, want a change from Stable to PreparingRebalance", e)
	}
	bare.State = "CompletingRebalance"
	if e := pollGroup(d, 3*time.Second, bare); len(e) > 0 {
		t.Fatalf("got %+v during the rebalance, want no events", e)
	}
	e = pollGroup(d, 4*time.Second, group("Stable", member("a", 0), member("b", 1)))
	if len(e) != 1 || e[0].Kind != KindGeneration {
		t.Fatalf("got %+v, want one generation event", e)
	}
	g := e[0].Generation
	if g.From != nil || g.To != nil || g.Unseen != nil || g.ToLeader != nil || g.Source != SourcePoll {
		t.Errorf("got %+v, want a polled change without generations or leaders", g)
	}
	if !reflect.DeepEqual(ids(g.Joined), []string{"b"}) || len(g.Left) > 0 || g.Moved == nil || *g.Moved != 1 {
		t.Errorf("got %+v, want b joined and 1 partition moved", g)
	}
	if g.NotStable.AtLeast.Duration() != 2*time.Second || g.NotStable.AtMost.Duration() != 4*time.Second {
		t.Errorf("got NotStable from %v to %v, want 2s to 4s", g.NotStable.AtLeast, g.NotStable.AtMost)
	}
	if e := pollGroup(d, 5*time.Second, group("Stable", member("a", 0), member("b", 1))); len(e) > 0 {
		t.Errorf("got %+v, want no duplicate", e)
	}
}

func TestRebalanceBetweenTwoPolls(t *testing.T) {
	joinedWith := func(m Member, generation int32) Member { m.JoinedWith = &generation; return m }
	for name, test := range map[string]struct {
		before, after Group
		unseen        *int32
		reported      bool
	}{
		"nothing":               {group("Stable", member("a", 0)), group("Stable", member("a", 0)), nil, false},
		"another member":        {group("Stable", member("a", 0)), group("Stable", member("b", 0)), nil, true},
		"partitions moved":      {group("Stable", member("a", 0), member("b", 1)), group("Stable", member("a", 1), member("b", 0)), nil, true},
		"partitions revoked":    {group("Stable", member("a", 0, 1)), group("Stable", member("a", 0)), nil, true},
		"joined again":          {group("Stable", joinedWith(member("a", 0), 3)), group("Stable", joinedWith(member("a", 0), 4)), node(0), true},
		"joined again and more": {group("Stable", joinedWith(member("a", 0), 3)), group("Stable", joinedWith(member("a", 0), 7)), node(3), true},
		"all left":              {group("Stable", member("a", 0)), group("Empty"), nil, true},
	} {
		d := NewDiffer(Config{})
		pollGroup(d, 0, test.before)
		e := pollGroup(d, time.Second, test.after)
		if (len(e) > 0) != test.reported || len(e) > 1 {
			t.Errorf("%s: got %+v, want an event = %t", name, e, test.reported)
			continue
		}
		if test.reported && !equal(e[0].Generation.Unseen, test.unseen) {
			got, _ := json.Marshal(e[0].Generation.Unseen)
			want, _ := json.Marshal(test.unseen)
			t.Errorf("%s: got Unseen %s, want %s", name, got, want)
		}
	}
}

func TestGroupsComeAndGo(t *testing.T) {
	d := NewDiffer(Config{})
	if e := d.Groups(GroupsLook{At: after(0), Node: 1, Absent: []string{"g"}}); len(e) != 1 || len(e[0].Snapshot.Absent) != 1 {
		t.Fatalf("got %+v, want a snapshot with an absent group", e)
	}
	if e := d.Groups(GroupsLook{At: after(1), Node: 1, Absent: []string{"g"}}); len(e) > 0 {
		t.Fatalf("got %+v, want no events", e)
	}
	if e := pollGroup(d, 2, group("Stable", member("a", 0))); len(e) != 1 || e[0].Kind != KindGroup || e[0].Group.From != nil || *e[0].Group.To != "Stable" {
		t.Fatalf("got %+v, want a new Stable group", e)
	}
	converted := group("Stable", member("a", 0))
	converted.Type, converted.Generation = "consumer", node(4)
	if e := pollGroup(d, 3, converted); len(e) != 1 || e[0].Kind != KindGroup || *e[0].Group.FromType != "classic" || *e[0].Group.ToType != "consumer" {
		t.Fatalf("got %+v, want a conversion from classic to consumer", e)
	}
	converted.Generation = node(9)
	if e := pollGroup(d, 4, converted); len(e) != 1 || e[0].Kind != KindGeneration || *e[0].Generation.From != 4 || *e[0].Generation.To != 9 || *e[0].Generation.Unseen != 4 {
		t.Fatalf("got %+v, want a change from epoch 4 to 9 with 4 unseen", e)
	}
	if e := d.Groups(GroupsLook{At: after(5), Node: 1, Absent: []string{"g"}}); len(e) != 1 || e[0].Group.To != nil {
		t.Fatalf("got %+v, want the group's deletion", e)
	}
	if e := d.Groups(GroupsLook{At: after(6), Node: 1, Groups: []Group{{Group: "h", Type: "classic", State: "Empty"}}, Appeared: []string{"h"}}); len(e) != 1 || e[0].Kind != KindGroup || e[0].Group.From != nil {
		t.Fatalf("got %+v, want a new group", e)
	}
}

func TestCoordinatorChangeIsReportedPerGroup(t *testing.T) {
	d := NewDiffer(Config{OnlyCoordinators: true})
	offsets := func(leader, epoch int32) PartitionsLook {
		p := part(leader, epoch, 1, 2)
		p.Topic = "__consumer_offsets"
		other := p
		other.Partition = 1
		return PartitionsLook{At: after(time.Duration(epoch) * time.Second), Brokers: []int32{leader, 3}, Partitions: []Partition{p, other}}
	}
	if e := d.Partitions(offsets(1, 1)); len(e) > 0 {
		t.Fatalf("got %+v, want no events", e)
	}
	g := group("Stable")
	g.OffsetsPartition = node(0)
	pollGroup(d, 0, g)
	e := d.Partitions(offsets(2, 2))
	if len(e) != 1 || e[0].Kind != KindCoordinator || e[0].Coordinator.Group != "g" || *e[0].Coordinator.From != 1 || *e[0].Coordinator.To != 2 || e[0].Coordinator.Cause != CauseBrokerGone {
		t.Fatalf("got %+v, want g's coordinator moved from 1 to 2 because the broker is gone", e)
	}
}

func TestStallAndResumeAreReportedOnce(t *testing.T) {
	d := NewDiffer(Config{StallAfter: 10 * time.Second})
	pollGroup(d, 0, group("Stable", member("a", 0)))
	poll := func(at time.Duration, committed, end int64) []Event {
		return d.Offsets(OffsetsLook{At: after(at), Group: "g", Offsets: []Offset{
			{Topic: "orders", Partition: 0, Committed: committed, End: end},
			{Topic: "orders", Partition: 1, Committed: 1, End: 9}, // unassigned
		}})
	}
	for at, offsets := range [][2]int64{0: {5, 5}, 20: {5, 5}, 21: {5, 8}, 25: {5, 9}, 30: {5, 9}} {
		if offsets[1] > 0 {
			if e := poll(time.Duration(at)*time.Second, offsets[0], offsets[1]); len(e) > 0 {
				t.Fatalf("at %ds: got %+v, want no events", at, e)
			}
		}
	}
	e := poll(31*time.Second, 5, 9)
	if len(e) != 1 || !e[0].Lag.Stalled || e[0].Lag.Lag != 4 || e[0].Lag.For.Duration() != 10*time.Second || e[0].Lag.Owner.ID != "a" {
		t.Fatalf("got %+v, want a 10s stall of member a with lag 4", e)
	}
	if e := poll(60*time.Second, 5, 12); len(e) > 0 {
		t.Fatalf("got %+v, want no duplicate", e)
	}
	if e := poll(61*time.Second, 6, 12); len(e) != 1 || e[0].Lag.Stalled {
		t.Fatalf("got %+v, want the partition resumed", e)
	}
	if e := poll(62*time.Second, 7, 12); len(e) > 0 {
		t.Fatalf("got %+v, want no events", e)
	}
}

func TestOutageIsReportedOnce(t *testing.T) {
	d := NewDiffer(Config{})
	failed := func(at time.Duration) []Event {
		return d.Failed(FailedLook{At: after(at), Part: "groups", Node: node(2), Code: "TIMEOUT", Message: "no answer"})
	}
	if e := failed(0); len(e) > 0 {
		t.Fatalf("got %+v, want no events after one failure", e)
	}
	if e := d.Saw("groups", node(2), "", after(time.Second)); len(e) > 0 {
		t.Fatalf("got %+v, want no events for a brief failure", e)
	}
	failed(2 * time.Second)
	failed(3 * time.Second)
	if e := failed(4 * time.Second); len(e) != 1 || !e[0].Sight.Lost || !e[0].After.Equal(after(2*time.Second)) {
		t.Fatalf("got %+v, want an outage since 2s", e)
	}
	if e := failed(5 * time.Second); len(e) > 0 {
		t.Fatalf("got %+v, want no duplicate", e)
	}
	if e := d.Saw("groups", node(2), "", after(9*time.Second)); len(e) != 1 || e[0].Sight.Lost || e[0].Sight.For.Duration() != 7*time.Second {
		t.Fatalf("got %+v, want a recovery after 7s", e)
	}
	failed(10 * time.Second)
	failed(13 * time.Second)
	if e := d.Gone([]int32{2}, after(14*time.Second)); len(e) > 0 {
		t.Fatalf("got %+v, want no events, because the broker event covers it", e)
	}
	if e := d.Saw("groups", node(2), "", after(14*time.Second)); len(e) > 0 {
		t.Fatalf("got %+v, want no recovery of a broker that went down", e)
	}
}

// Programs that count outages rely on each being ended before the next is reported.
func TestAMissingACLIsReportedAfterATimeout(t *testing.T) {
	d := NewDiffer(Config{})
	failed := func(at time.Duration, code string) []Event {
		return d.Failed(FailedLook{Began: after(at - 3*time.Second), At: after(at), Part: "controller", Code: code, Message: "because " + code})
	}
	expect := func(events []Event, want ...SightChange) {
		t.Helper()
		var got []SightChange
		for _, e := range events {
			got = append(got, *e.Sight)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("got %+v, want %+v", got, want)
		}
	}
	expect(failed(3*time.Second, "TIMEOUT"), SightChange{Part: "controller", Lost: true, Code: "TIMEOUT", Message: "because TIMEOUT"})
	expect(failed(6*time.Second, "UNREACHABLE"))
	expect(failed(9*time.Second, "NOT_AUTHORIZED"),
		SightChange{Part: "controller", Superseded: true},
		SightChange{Part: "controller", Lost: true, Code: "NOT_AUTHORIZED", Message: "because NOT_AUTHORIZED"})
	expect(failed(12*time.Second, "TIMEOUT"))
	expect(failed(15*time.Second, "NOT_AUTHORIZED"))
	expect(d.Saw("controller", nil, "", after(20*time.Second)), SightChange{Part: "controller", For: Millis(20 * time.Second)})
}

// With OnlyCoordinators there is no broker event, so without a recovery event
// two outages would be reported in a row.
func TestBrokerLossEndsOutageWithOnlyCoordinators(t *testing.T) {
	d := NewDiffer(Config{OnlyCoordinators: true})
	d.Partitions(PartitionsLook{At: start, Brokers: []int32{0, 1}})
	lost := func(from time.Duration, part string, at int32) []Event {
		return d.Failed(FailedLook{Began: after(from), At: after(from + 3*time.Second), Part: part, Node: node(at), Of: "list"})
	}
	for _, e := range [][]Event{lost(0, "log", 1), lost(0, "groups", 1), lost(0, "groups", 0)} {
		if len(e) != 1 || !e[0].Sight.Lost {
			t.Fatalf("got %+v, want an outage", e)
		}
	}
	if e := d.Failed(FailedLook{At: after(3 * time.Second), Part: "offsets", Node: node(1)}); len(e) > 0 {
		t.Fatalf("got %+v, want no events for a brief failure", e)
	}
	events := d.Gone([]int32{1}, after(4*time.Second))
	var reported []string
	for _, e := range events {
		if e.Kind != KindSight || !e.At.Equal(after(4*time.Second)) || !e.After.Equal(start) || e.Sight.Lost || e.Sight.Node == nil || e.Sight.For.Duration() != 4*time.Second {
			t.Errorf("got %+v, %+v, want a broker's recovery after 4s", e, e.Sight)
			continue
		}
		reported = append(reported, fmt.Sprint(e.Sight.Part, " ", *e.Sight.Node))
	}
	if !slices.Equal(reported, []string{"groups 1", "log 1"}) {
		t.Errorf("got recoveries %v, want groups and log on broker 1", reported)
	}
	if e := d.Saw("groups", node(1), "list", after(10*time.Second)); len(e) > 0 {
		t.Errorf("got %+v, want no second recovery", e)
	}
	if e := lost(20*time.Second, "groups", 1); len(e) != 1 || !e[0].Sight.Lost {
		t.Errorf("got %+v, want a new outage", e)
	}
	if len(d.outages) != 2 {
		t.Errorf("got %d outages, want 2, on brokers 0 and 1", len(d.outages))
	}
}

func TestDeletedGroupsLeaveNoState(t *testing.T) {
	d := NewDiffer(Config{})
	now := start
	for n := range 100 {
		name := fmt.Sprint("console-", n)
		group := Group{Group: name, Type: "consumer", State: "Stable", Members: []Member{member("a", 0)}}
		d.Groups(GroupsLook{At: now, Groups: []Group{group}, Appeared: []string{name}})
		d.Offsets(OffsetsLook{At: now, Group: name, Offsets: []Offset{{Topic: "orders", Committed: 1, End: 2}}})
		d.Failed(FailedLook{At: now, Part: "group " + name})
		now = now.Add(time.Second)
		events := d.Groups(GroupsLook{At: now, Absent: []string{name}, Forgotten: []string{name}})
		if len(events) != 1 || events[0].Group == nil || events[0].Group.To != nil {
			t.Fatalf("got %+v, want the group's deletion", events)
		}
	}
	if len(d.groups.known)+len(d.lags)+len(d.outages) > 0 {
		t.Errorf("got %d groups, %d lag entries and %d outages, want none", len(d.groups.known), len(d.lags), len(d.outages))
	}
	// A named group stays known as absent, but its lag is dropped.
	group := Group{Group: "g", Type: "consumer", State: "Stable", Members: []Member{member("a", 0)}}
	d.Groups(GroupsLook{At: now, Groups: []Group{group}})
	d.Offsets(OffsetsLook{At: now, Group: "g", Offsets: []Offset{{Topic: "orders", Committed: 1, End: 2}, {Topic: "deleted", Committed: 1, End: 2}}})
	later := now.Add(time.Hour)
	d.Groups(GroupsLook{At: later, Groups: []Group{group}})
	d.Offsets(OffsetsLook{At: later, Group: "g", Offsets: []Offset{{Topic: "orders", Committed: 1, End: 2}}})
	if len(d.lags["g"]) != 1 {
		t.Errorf("got lag state for %d partitions, want 1 after a topic's deletion", len(d.lags["g"]))
	}
	d.Groups(GroupsLook{At: later.Add(time.Second), Absent: []string{"g"}})
	if len(d.groups.known) != 1 || len(d.lags) > 0 {
		t.Errorf("got %d groups and %d lag entries, want 1 and 0", len(d.groups.known), len(d.lags))
	}
}
