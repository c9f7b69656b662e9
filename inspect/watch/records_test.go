package watch

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// loggedGroup is a coordinator with one group and its log.
type loggedGroup struct {
	random  *rand.Rand
	now     time.Time
	records []GroupRecord
	state   string
	members map[string]bool
	next    int // the number of the next member
}

func newLoggedGroup(random *rand.Rand) *loggedGroup {
	g := &loggedGroup{random: random, now: start, members: map[string]bool{}}
	g.join()
	for range g.random.IntN(4) {
		g.step()
	}
	return g
}

func (g *loggedGroup) join() {
	if len(g.records) == 0 {
		g.records = append(g.records, GroupRecord{Group: "g"}) // as Kafka does when it creates a group
	}
	g.members[fmt.Sprint("m", g.next)] = true
	g.next++
	g.state = "PreparingRebalance"
}

// step advances the clock and may change the group.
func (g *loggedGroup) step() {
	g.now = g.now.Add(time.Duration(1+g.random.IntN(300)) * time.Millisecond)
	switch g.random.IntN(6) {
	case 0:
		g.join()
	case 1: // a member leaves
		if members := slices.Sorted(maps.Keys(g.members)); len(members) > 0 {
			delete(g.members, members[g.random.IntN(len(members))])
			g.state = "PreparingRebalance"
		}
	case 2, 3:
		if g.state == "PreparingRebalance" {
			g.complete()
		}
	}
}

func (g *loggedGroup) complete() {
	record := GroupRecord{Group: "g", Written: g.now, Generation: g.generation() + 1, Members: g.memberList()}
	if len(record.Members) > 0 {
		record.Leader = &record.Members[0].ID
	}
	g.records = append(g.records, record)
	if g.state = "Stable"; len(g.members) == 0 {
		g.state = "Empty"
	}
}

func (g *loggedGroup) recordOf(generation int32) GroupRecord {
	i := slices.IndexFunc(g.records, func(r GroupRecord) bool { return r.Generation == generation })
	return g.records[i]
}

func (g *loggedGroup) generation() int32 { return g.records[len(g.records)-1].Generation }

func (g *loggedGroup) memberList() []Member {
	all := []Member{}
	for i, id := range slices.Sorted(maps.Keys(g.members)) {
		all = append(all, member(id, int32(i)))
	}
	return all
}

// poll describes the group at a moment between request and response.
func (g *loggedGroup) poll(d *Differ) (events []Event, generation int32) {
	poll := GroupsLook{At: g.now, Node: 1}
	g.step()
	seen := Group{Group: "g", Type: "classic", State: g.state, Members: g.memberList(), OffsetsPartition: node(7)}
	if !seen.Settled() {
		for i := range seen.Members {
			seen.Members[i].Topics, seen.Members[i].Assigned = nil, nil
		}
	}
	poll.Groups, generation = []Group{seen}, g.generation()
	g.step()
	poll.Answered = g.now
	return d.Groups(poll), generation
}

// read reads at most limit records starting at from, and returns the next
// offset.
func (g *loggedGroup) read(d *Differ, from, limit int) ([]Event, int) {
	poll := RecordsLook{At: g.now}
	g.step()
	to := min(len(g.records), from+limit)
	if poll.Records = slices.Clone(g.records[from:to]); to == len(g.records) {
		poll.Partitions = []int32{7}
	}
	g.step()
	poll.Answered = g.now
	return d.Records(poll), to
}

// The group rebalances at random between polls and log reads. Every generation
// after the snapshot must be reported exactly once, and no earlier one.
func TestLogReportsEachGenerationOnce(t *testing.T) {
	slowtest.SkipIfShort(t)
	reported := 0
	for random := range randomtest.Cases(t, 200) {
		g := newLoggedGroup(random)
		d := NewDiffer(Config{})
		at := len(g.records)
		d.Records(RecordsLook{At: g.now, Begun: []int32{7}})
		g.step()
		var events []Event
		var began int32 // the generation that the snapshot shows
		var empty bool
		for round := range 60 {
			if round == 50 { // stop changing
				g.complete()
				g.random = rand.New(quiet{})
			}
			more, generation := g.poll(d)
			if len(more) > 0 && more[0].Snapshot != nil {
				t.Fatalf("got %+v before the log was read, want no snapshot", more)
			}
			limit := 99
			if g.random.IntN(4) == 1 {
				limit = 1
			}
			logged, to := g.read(d, at, limit)
			if at = to; len(logged) > 0 && logged[0].Snapshot != nil {
				first := logged[0].Snapshot.Groups[0]
				empty = len(first.Members) == 0
				if began, logged = generation, logged[1:]; first.Generation != nil {
					began = *first.Generation
				}
			}
			events = slices.Concat(events, more, logged)
		}
		last := began
		for _, e := range events {
			if e.Kind != KindGeneration {
				continue
			}
			c := e.Generation
			if last == began && empty && *c.To == last+2 && len(g.recordOf(last+1).Members) == 0 {
				last++ // an empty generation may be merged with an empty snapshot
			}
			if c.Source != SourceLog || *c.To != last+1 || c.From == nil && last > began+1 || c.From != nil && *c.From != last {
				t.Fatalf("after generation %d (snapshot %d): got %+v, want the next generation from the log", last, began, c)
			}
			if (c.ToLeader == nil) != (c.Members == 0) {
				t.Fatalf("got %+v, want a leader exactly if there are members", c)
			}
			last = *c.To
			reported++
		}
		if last != g.generation() {
			t.Fatalf("got generations up to %d, want %d", last, g.generation())
		}
	}
	randomtest.Showed(t, "a generation", reported, 1000)
}

// quiet is a random source under which nothing happens.
type quiet struct{}

func (quiet) Uint64() uint64 { return 1<<64 - 1 }

// The log fails at times, with or without a gap. The reported members must
// match the real ones, no generation may repeat, and events must eventually
// come from the log again.
func TestPollsCoverLogGaps(t *testing.T) {
	for random := range randomtest.Cases(t, 200) {
		g := newLoggedGroup(random)
		d := NewDiffer(Config{})
		at := len(g.records)
		d.Records(RecordsLook{At: g.now, Begun: []int32{7}})
		members := map[string]bool{}
		highest := int32(-1)
		source := Source("")
		fold := func(events []Event) {
			for _, e := range events {
				switch {
				case e.Snapshot != nil:
					for _, m := range e.Snapshot.Groups[0].Members {
						members[m.ID] = true
					}
				case e.Generation != nil:
					c := e.Generation
					if source = c.Source; c.To != nil && *c.To <= highest {
						t.Fatalf("after generation %d: got %+v, want a later one", highest, c)
					}
					if c.To != nil {
						highest = *c.To
					}
					for _, m := range c.Joined {
						if members[m.ID] {
							t.Fatalf("got a second join of %s, want one: %+v", m.ID, c)
						}
						members[m.ID] = true
					}
					for _, m := range c.Left {
						if !members[m.ID] {
							t.Fatalf("got a second leave of %s, want one: %+v", m.ID, c)
						}
						delete(members, m.ID)
					}
				}
			}
		}
		rest := func(rounds int) {
			busy := g.random
			g.complete()
			g.random = rand.New(quiet{})
			for range rounds {
				events, _ := g.poll(d)
				fold(events)
				events, at = g.read(d, at, 99)
				fold(events)
			}
			if !maps.Equal(members, g.members) {
				t.Fatalf("the events give the members %v, want %v", members, g.members)
			}
			g.random = busy
		}
		for range 40 {
			events, _ := g.poll(d)
			fold(events)
			switch g.random.IntN(4) {
			case 0: // the read fails
			case 1:
				at = len(g.records)
				fold(d.Records(RecordsLook{At: g.now, Gaps: []int32{7}}))
			default:
				events, at = g.read(d, at, 99)
				fold(events)
			}
		}
		rest(6)
		g.join()
		rest(1)
		if source != SourceLog {
			t.Fatalf("got final source %q, want the log", source)
		}
	}
}

// A polled change is reported once the log has an outage or logDelay has
// passed, and not again when the log recovers.
func TestUnreadableLogFallsBackToPolls(t *testing.T) {
	for name, test := range map[string]struct {
		fails bool
		until time.Duration
	}{
		"it fails": {true, 4 * time.Second},
		"it hangs": {false, 14 * time.Second},
	} {
		d := NewDiffer(Config{})
		seen := group("Stable", member("a", 0))
		seen.OffsetsPartition = node(7)
		d.Records(RecordsLook{At: after(0), Begun: []int32{7}})
		if e := pollGroup(d, 1, seen); len(e) > 0 {
			t.Fatalf("%s: got %+v before the log was read, want no events", name, e)
		}
		if e := d.Records(RecordsLook{At: after(2), Partitions: []int32{7}}); len(e) != 1 || e[0].Snapshot == nil {
			t.Fatalf("%s: got %+v, want a snapshot", name, e)
		}
		seen.Members = append(seen.Members, member("b", 1))
		var reported []Event
		at := time.Second
		for ; len(reported) == 0 && at < time.Minute; at += time.Second {
			if test.fails {
				d.Failed(FailedLook{At: after(at), Part: "log", Node: node(1)})
			}
			reported = pollGroup(d, at, seen)
		}
		if len(reported) != 1 || reported[0].Generation.Source != SourcePoll || len(reported[0].Generation.Joined) != 1 || at > test.until {
			t.Errorf("%s: at %v got %+v, want one polled join by %v", name, at, reported, test.until)
		}
		record := GroupRecord{Group: "g", Generation: 2, Leader: &seen.Members[0].ID, Members: seen.Members}
		if e := d.Records(RecordsLook{At: after(at), Records: []GroupRecord{record}, Partitions: []int32{7}}); len(e) > 0 {
			t.Errorf("%s: got %+v, want no duplicate", name, e)
		}
		pollGroup(d, at+time.Second, seen)
		d.Records(RecordsLook{At: after(at + 2*time.Second), Partitions: []int32{7}})
		record.Generation = 3
		if e := d.Records(RecordsLook{At: after(at + 3*time.Second), Records: []GroupRecord{record}, Partitions: []int32{7}}); len(e) != 0 {
			// The record of generation 2 was skipped, so this could be the same
			// rebalance.
			t.Errorf("%s: got %+v, want no events", name, e)
		}
		record.Generation, record.Members = 4, record.Members[:1]
		if e := d.Records(RecordsLook{At: after(at + 4*time.Second), Records: []GroupRecord{record}, Partitions: []int32{7}}); len(e) != 1 || e[0].Generation.Source != SourceLog || *e[0].Generation.From != 3 {
			t.Errorf("%s: got %+v, want a change from generation 3, from the log", name, e)
		}
	}
}

// Some Kafka implementations store groups elsewhere.
func TestUnwrittenLogFallsBackToPolls(t *testing.T) {
	d := NewDiffer(Config{})
	seen := group("Stable", member("a", 0))
	seen.OffsetsPartition = node(7)
	d.Records(RecordsLook{At: after(0), Begun: []int32{7}})
	pollGroup(d, time.Second, seen)
	d.Records(RecordsLook{At: after(2 * time.Second), Partitions: []int32{7}})
	seen.Members = append(seen.Members, member("b", 1))
	for n := range time.Duration(3) {
		e := pollGroup(d, (2*n+3)*time.Second, seen)
		if reported := len(e) > 0; reported != (n == 2) {
			t.Fatalf("poll %d: got %+v, want an event only at poll 2", n, e)
		}
		d.Records(RecordsLook{At: after((2*n + 4) * time.Second), Partitions: []int32{7}})
	}
}

// The group is deleted and recreated between two polls.
func TestRecreatedGroup(t *testing.T) {
	d := NewDiffer(Config{})
	seen := group("Stable", member("a", 0))
	seen.OffsetsPartition = node(7)
	d.Records(RecordsLook{At: after(0), Begun: []int32{7}})
	pollGroup(d, 1, seen)
	d.Records(RecordsLook{At: after(2), Partitions: []int32{7}})
	records := []GroupRecord{
		{Group: "g", Generation: 8, Members: []Member{}},
		{Group: "g", Tombstone: true},
		{Group: "g", Generation: 0},
		{Group: "g", Generation: 1, Leader: &seen.Members[0].ID, Members: seen.Members},
	}
	e := d.Records(RecordsLook{At: after(3), Records: records, Partitions: []int32{7}})
	if len(e) != 4 || len(e[0].Generation.Left) != 1 || *e[0].Generation.To != 8 || e[1].Group.To != nil || e[2].Group.From != nil ||
		len(e[3].Generation.Joined) != 1 || *e[3].Generation.From != 0 || *e[3].Generation.To != 1 {
		t.Fatalf("got %+v, want generation 8, a deletion, a creation and generation 1", e)
	}
}

// The upper bound of NotStable starts when the group was last seen absent.
func TestNotStableOfAGroupFirstSeenInTheLog(t *testing.T) {
	d := NewDiffer(Config{})
	d.Records(RecordsLook{At: after(0), Begun: []int32{7}})
	d.Groups(GroupsLook{At: after(0), Node: 1, Absent: []string{"g"}})
	d.Groups(GroupsLook{At: after(time.Second), Node: 1, Absent: []string{"g"}})
	seen := group("Stable", member("a", 0))
	record := GroupRecord{Group: "g", Generation: 1, Leader: &seen.Members[0].ID, Members: seen.Members}
	e := d.Records(RecordsLook{At: after(3 * time.Second), Answered: after(3 * time.Second), Records: []GroupRecord{record}, Partitions: []int32{7}})
	if len(e) != 2 || e[0].Group == nil || e[1].Generation == nil || e[1].Generation.NotStable != (Span{AtMost: Millis(2 * time.Second)}) {
		t.Fatalf("got %+v, want a new group and a generation, unstable for at most 2s", e)
	}
}

// The record keeps the old state timestamp, which must not count as unstable
// time.
func TestLogReportsReplacedStaticMember(t *testing.T) {
	instance := "inst-b"
	static := func(id string) Member {
		m := member(id, 1)
		m.Instance = &instance
		return m
	}
	a, previous, current := member("a", 0), static("b-1"), static("b-2")
	leader := "a"
	restart := GroupRecord{
		Group: "g", Written: start.Add(50 * time.Minute), Entered: start, Generation: 5, Leader: &leader, Members: []Member{a, current},
	}
	for _, before := range []*GroupRecord{nil, {Group: "g", Written: start, Entered: start, Generation: 5, Leader: &leader, Members: []Member{a, previous}}} {
		d := NewDiffer(Config{})
		d.Records(RecordsLook{At: start, Begun: []int32{7}})
		d.Groups(GroupsLook{At: start, Groups: []Group{{Group: "g", Type: "classic", State: "Stable", OffsetsPartition: node(7), Members: []Member{a, previous}}}})
		d.Records(RecordsLook{At: start.Add(time.Second), Partitions: []int32{7}})
		if before != nil {
			d.Records(RecordsLook{At: start.Add(2 * time.Second), Partitions: []int32{7}, Records: []GroupRecord{*before}})
		}
		events := d.Records(RecordsLook{At: restart.Written, Partitions: []int32{7}, Records: []GroupRecord{restart}})
		if len(events) != 1 || events[0].Generation == nil || len(events[0].Generation.Joined) != 1 || events[0].Generation.NotStable != (Span{}) {
			t.Errorf("got %+v, want one join with a zero NotStable", events)
		}
	}
}

// The log never goes quiet, so the first record becomes the snapshot and each
// later one a change.
func TestConstantlyRebalancingGroupIsReported(t *testing.T) {
	d := NewDiffer(Config{})
	d.Records(RecordsLook{At: after(0), Begun: []int32{7}})
	seen := Group{Group: "g", Type: "classic", State: "PreparingRebalance", ProtocolType: "consumer", OffsetsPartition: node(7)}
	members := []Member{member("a", 0), member("b", 1)}
	for n := range int32(5) {
		at := time.Duration(n) * time.Second
		if e := pollGroup(d, at, seen); n == 0 && len(e) > 0 {
			t.Fatalf("got %+v before the log was read, want no events", e)
		}
		record := GroupRecord{Group: "g", Generation: 8 + n, Leader: &members[0].ID, Members: members[:1+n%2]}
		e := d.Records(RecordsLook{At: after(at + time.Second/2), Records: []GroupRecord{record}, Partitions: []int32{7}})
		if len(e) != 1 {
			t.Fatalf("generation %d: got %+v, want one event", record.Generation, e)
		}
		if n > 0 {
			if c := e[0].Generation; c == nil || c.From == nil || *c.From != record.Generation-1 || len(c.Joined)+len(c.Left) != 1 {
				t.Errorf("generation %d: got %+v, want one join or leave since the previous generation", record.Generation, e[0])
			}
			continue
		}
		if e[0].Snapshot == nil || len(e[0].Snapshot.Groups) != 1 {
			t.Fatalf("got first event %+v, want a snapshot of one group", e[0])
		}
		if g := e[0].Snapshot.Groups[0]; *g.Generation != 8 || *g.Leader != "a" || len(g.Members) != 1 || g.ProtocolType != "consumer" {
			t.Errorf("got snapshot %+v, want generation 8 of a consumer group with only the leader a", g)
		}
	}
}
