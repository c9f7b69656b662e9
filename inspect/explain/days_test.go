package explain

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/goldentest"
)

// TestDays runs the transcripts in testdata/days, and checks the verdicts below
// each "explain". A day starts with "group", followed by one timed command per line:
//
//	group orders range               a group and its assignor; or "kip848" for the assignor
//	09:00 start a b every 20s        members join, one every 20 seconds
//	09:00 stop a b                   members leave
//	09:00 kill a                     a process dies; its session expires 45 seconds later
//	09:00 kill a back 5s             the same, and a new one is started 5 seconds after it died
//	09:00 sleep a for 20m            its machine sleeps
//	09:00 restart a b down 5s        members leave, and are back 5 seconds later
//	09:00 replace a@1=a@2            a new member joins, and 5 seconds later the old one leaves
//	09:00 slow a for 25s             a joins the next rebalance 25 seconds late
//	09:00 rebalance                  the same members join again
//	09:00 partitions 12              the topic gets more partitions
//	09:00 traffic off                no new records, and therefore no commits
//	09:00 broker                     the coordinator does not respond for 10 seconds
//	10:00 explain
//
// A member is a client ID with an optional host, as in a@1. Each day is diagnosed
// without and with member logs. Only files named trouble* describe faults; in the
// others, no verdict may recommend a change.
func TestDays(t *testing.T) {
	files, err := filepath.Glob("testdata/days/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("got no files in testdata/days (error: %v), want at least one", err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".txt")
		t.Run(name, func(t *testing.T) {
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			got, diagnoses := playDays(t, string(want))
			goldentest.Check(t, file, string(got))
			for _, d := range diagnoses {
				for _, v := range d.Verdicts {
					if !strings.HasPrefix(name, "trouble") && blames(v) {
						t.Errorf("got verdict %s (%s) with advice %q, want no action for a healthy group", v.Cause, v.Says, v.Do)
					}
				}
			}
		})
	}
}

// blames reports whether a verdict recommends a change.
func blames(v Verdict) bool { return !strings.HasPrefix(v.Do, "Nothing") }

func playDays(t *testing.T, text string) (out []byte, diagnoses []Diagnosis) {
	var b bytes.Buffer
	var d *day
	inAnswer := false
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		words := strings.Fields(line)
		switch {
		case line == "":
			inAnswer = false
		case inAnswer:
			continue
		case line == "----":
			inAnswer = true
			continue
		case strings.HasPrefix(line, "#"):
		case words[0] == "group":
			d = newDay(t, words)
		default:
			d.perform(words)
		}
		fmt.Fprintln(&b, line)
		if len(words) > 1 && words[1] == "explain" {
			fmt.Fprintln(&b, "----")
			last := ""
			for _, from := range []struct {
				name   string
				events bool
			}{{"log", false}, {"log and members' logs", true}} {
				seen := d.seen
				if !from.events {
					seen = slices.DeleteFunc(slices.Clone(seen), func(o Observation) bool { return o.Source == SourceMember })
				}
				diagnosis := Diagnose(d.group, seen, Limits{})
				diagnoses = append(diagnoses, diagnosis)
				answer := formatVerdicts(diagnosis)
				if answer == last {
					answer = "  the same\n"
				} else {
					last = answer
				}
				fmt.Fprintf(&b, "%s, %s:\n%s", from.name, countNoun(diagnosis.Rebalances, "rebalance"), answer)
			}
		}
	}
	return b.Bytes(), diagnoses
}

func formatVerdicts(d Diagnosis) string {
	var b strings.Builder
	for _, v := range d.Verdicts {
		remedy, _, more := strings.Cut(v.Do, ". ")
		if more {
			remedy += "."
		}
		fmt.Fprintf(&b, "  %s, %s, for %d: %s\n    %s\n", v.Cause, v.Sure, v.Explains, v.Says, remedy)
	}
	return b.String()
}

// day simulates a group from a transcript, and generates the matching log
// records and member events.
type day struct {
	t               *testing.T
	group, assignor string
	now             time.Time
	queue           []scheduled
	seen            []Observation

	generation int32
	members    map[string]*life // client@host → member
	lives      int
	partitions int32
	owner      map[int32]string // partition → member ID
	offset     int64
	traffic    bool
	isPending  bool          // a rebalance has begun
	slow       string        // client@host that rejoins the next rebalance late
	late       time.Duration // by how much
	committing bool
}

// newDay creates a day from the fields of its "group" line.
func newDay(t *testing.T, words []string) *day {
	return &day{t: t, now: start, group: words[1], assignor: words[2], partitions: 6, traffic: true, members: map[string]*life{}, owner: map[int32]string{}}
}

type scheduled struct {
	at time.Time
	do func()
}

type life struct {
	watch.Member
	isSilent bool
	ends     time.Time // when a silent member's session expires
}

func (d *day) isModern() bool { return d.assignor == "kip848" }

func (d *day) after(wait time.Duration, do func()) {
	d.queue = append(d.queue, scheduled{d.now.Add(wait), do})
}

// runUntil runs the scheduled actions up to at, in time order.
func (d *day) runUntil(at time.Time) {
	for len(d.queue) > 0 {
		next := slices.MinFunc(d.queue, func(a, b scheduled) int { return a.at.Compare(b.at) })
		if next.at.After(at) {
			break
		}
		i := slices.IndexFunc(d.queue, func(s scheduled) bool { return s.at.Equal(next.at) })
		next = d.queue[i]
		d.queue = slices.Delete(d.queue, i, i+1)
		d.now = next.at
		next.do()
	}
	d.now = at
}

func (d *day) perform(words []string) {
	clock, err := time.Parse("15:04", words[0])
	if err != nil {
		d.t.Fatalf("%v: %v", words, err)
	}
	at := start.Truncate(24 * time.Hour).Add(time.Duration(clock.Hour())*time.Hour + time.Duration(clock.Minute())*time.Minute)
	for at.Before(d.now) {
		at = at.Add(24 * time.Hour) // the next day
	}
	d.runUntil(at)
	option := func(name string, otherwise time.Duration) time.Duration {
		i := slices.Index(words, name)
		if i < 0 {
			return otherwise
		}
		value, err := time.ParseDuration(words[i+1])
		if err != nil {
			d.t.Fatal(err)
		}
		words = slices.Delete(words, i, i+2)
		return value
	}
	every, down, lasts, back := option("every", 0), option("down", 5*time.Second), option("for", 0), option("back", 0)
	each := func(do func(name string)) {
		for i, name := range words[2:] {
			d.after(time.Duration(i)*every, func() { do(name) })
		}
		d.runUntil(at)
	}
	switch words[1] {
	case "start":
		each(d.join)
	case "stop":
		each(d.leave)
	case "kill":
		each(func(name string) {
			d.kill(name)
			if back > 0 {
				d.after(back, func() { d.join(name) })
			}
		})
	case "sleep":
		each(func(name string) {
			m := d.members[name]
			d.kill(name)
			d.after(lasts, func() {
				d.say(m, MemberEvent{Kind: "lost", Error: "UNKNOWN_MEMBER_ID: the coordinator does not know the member"})
				d.join(name)
			})
		})
	case "restart":
		each(func(name string) {
			d.leave(name)
			d.after(down, func() { d.join(name) })
		})
	case "replace":
		each(func(pair string) {
			old, new, _ := strings.Cut(pair, "=")
			if old == new {
				old = "former " + new
				d.members[old] = d.members[new]
			}
			d.join(new)
			d.after(down, func() { d.leave(old) })
		})
	case "slow":
		d.slow, d.late = words[2], lasts
	case "rebalance":
		d.rebalance()
	case "partitions":
		n, _ := strconv.Atoi(words[2])
		d.partitions = int32(n)
		d.rebalance()
	case "traffic":
		d.traffic = words[2] == "on"
	case "broker":
		for _, name := range slices.Sorted(maps.Keys(d.members)) {
			m := d.members[name]
			d.say(m, MemberEvent{Kind: "fenced", Error: "the coordinator did not acknowledge the member in time"})
			d.after(10*time.Second, func() { d.say(m, MemberEvent{Kind: "acknowledged"}) })
		}
	case "explain":
		// Poll the coordinator at the end.
		for _, wait := range []time.Duration{-5 * time.Second, 0} {
			d.seen = append(d.seen, Observation{At: d.now.Add(wait), Source: SourcePoll, Look: d.describe()})
		}
	default:
		d.t.Fatalf("unknown command %v", words)
	}
}

// describe returns the group as a poll would.
func (d *day) describe() *watch.Group {
	g := &watch.Group{Group: d.group, Type: "classic", State: "Stable", ProtocolType: "consumer", Assignor: &d.assignor, Members: d.list()}
	switch {
	case d.assignor == "sessioned":
		g.ProtocolType = "connect"
	case d.isModern():
		uniform := "uniform"
		generation := d.generation
		g.Type, g.Assignor, g.Generation = "consumer", &uniform, &generation
	}
	switch {
	case d.isPending:
		g.State = "PreparingRebalance"
	case len(g.Members) == 0:
		g.State = "Empty"
	}
	return g
}

func (d *day) list() []watch.Member {
	var all []watch.Member
	for _, m := range d.members {
		all = append(all, m.Member)
	}
	slices.SortFunc(all, func(a, b watch.Member) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

func (d *day) say(m *life, s MemberEvent) {
	s.Member, s.ClientID, s.Host, s.Protocol = m.ID, m.ClientID, m.Host, d.assignor
	if d.isModern() {
		s.Protocol = ""
	}
	d.seen = append(d.seen, Observation{At: d.now, Source: SourceMember, Said: &s})
}

func (d *day) join(name string) {
	client, host, found := strings.Cut(name, "@")
	if !found {
		host = "host-of-" + client
	}
	d.lives++
	m := &life{Member: watch.Member{
		MemberRef: watch.MemberRef{ID: fmt.Sprintf("%s-%03d", client, d.lives), ClientID: client, Host: "/" + host},
		Topics:    []string{"orders"}, SessionTimeout: watch.Millis(45 * time.Second), RebalanceTimeout: watch.Millis(5 * time.Minute),
	}}
	if d.assignor == "sessioned" {
		m.Topics = nil // Connect workers have no subscription
	}
	if d.isModern() {
		classic := false
		m.Classic, m.SessionTimeout = &classic, 0
	}
	d.members[name] = m
	d.rebalance()
	if !d.committing {
		d.committing = true
		d.commit()
	}
}

func (d *day) leave(name string) {
	if d.assignor == "stream" {
		d.kill(name) // Kafka Streams does not leave the group when it is closed
		return
	}
	m := d.members[name]
	d.say(m, MemberEvent{Kind: "closed", State: "closed"})
	d.remove(name, m)
}

func (d *day) kill(name string) {
	m := d.members[name]
	m.isSilent, m.ends = true, d.now.Add(45*time.Second)
	delete(d.members, name)
	gone := fmt.Sprintf("%s, silent %s", name, m.ID) // it stays until its session expires
	d.members[gone] = m
	d.after(45*time.Second, func() { d.remove(gone, m) })
}

func (d *day) remove(name string, m *life) {
	if d.members[name] == m {
		delete(d.members, name)
		d.rebalance()
	}
}

// rebalance starts a rebalance unless one is in progress. Members learn of it
// from their heartbeats, within three seconds.
func (d *day) rebalance() {
	if d.isModern() {
		d.complete()
		return
	}
	if d.isPending {
		return
	}
	d.isPending = true
	wait := 3 * time.Second
	for i, name := range slices.Sorted(maps.Keys(d.members)) {
		m, joins := d.members[name], time.Duration(i+1)*3*time.Second/time.Duration(len(d.members)+1)
		if name == d.slow {
			joins, wait = d.late, d.late
		}
		wait = max(wait, m.ends.Sub(d.now)) // the group waits for its session to expire
		d.after(joins, func() {
			if !m.isSilent {
				d.say(m, MemberEvent{Kind: "joining", Topics: m.Topics, SessionTimeout: m.SessionTimeout, RebalanceTimeout: m.RebalanceTimeout})
			}
		})
	}
	d.slow = ""
	d.after(wait, d.complete)
}

// complete ends a rebalance with a new generation.
func (d *day) complete() {
	d.isPending = false
	d.generation++
	moved := d.assign()
	members, assignor := d.list(), d.assignor
	record := &watch.GroupRecord{Group: d.group, Written: d.now, Entered: d.now.Add(-50 * time.Millisecond), Generation: d.generation, Protocol: &assignor, Members: members}
	if d.isModern() {
		record.Protocol, record.Entered = nil, time.Time{}
	} else if len(members) > 0 {
		record.Leader = &members[0].ID
	}
	d.seen = append(d.seen, Observation{At: d.now, Source: SourceLog, Record: record})
	for _, name := range slices.Sorted(maps.Keys(d.members)) {
		switch m := d.members[name]; {
		case m.isSilent:
		case d.isModern():
			d.say(m, MemberEvent{Kind: "syncing", State: "syncing", Generation: d.generation})
			d.say(m, MemberEvent{Kind: "assigned", State: "leaderless", Generation: d.generation})
		default:
			d.say(m, MemberEvent{Kind: "assigned", Generation: d.generation})
		}
	}
	if moved && d.assignor == "cooperative-sticky" {
		d.after(time.Second, d.rebalance) // the second phase assigns the revoked partitions
	}
}

// assign balances the partitions, and reports whether any was revoked from a
// remaining member.
func (d *day) assign() (moved bool) {
	counts := map[string]int{}
	for _, m := range d.members {
		counts[m.ID] = 0
	}
	if len(counts) == 0 || d.assignor == "sessioned" {
		return false
	}
	most := (int(d.partitions) + len(counts) - 1) / len(counts)
	for p := range d.partitions {
		n, isMember := counts[d.owner[p]]
		if isMember && n < most {
			counts[d.owner[p]]++
			continue
		}
		moved = moved || isMember
		delete(d.owner, p)
	}
	for p := range d.partitions {
		if d.owner[p] == "" {
			ids := slices.Sorted(maps.Keys(counts))
			d.owner[p] = slices.MinFunc(ids, func(a, b string) int { return cmp.Compare(counts[a], counts[b]) })
			counts[d.owner[p]]++
		}
	}
	for _, m := range d.members {
		var has []int32
		for p := range d.partitions {
			if d.owner[p] == m.ID {
				has = append(has, p)
			}
		}
		m.Assigned = []watch.TopicPartitions{}
		if len(has) > 0 {
			m.Assigned = []watch.TopicPartitions{{Topic: "orders", Partitions: has}}
		}
	}
	return moved
}

// commit commits for every live member, and repeats every ten seconds.
func (d *day) commit() {
	d.offset++
	for _, m := range d.members {
		if m.isSilent || !d.traffic || len(m.Assigned) == 0 {
			continue
		}
		for _, p := range m.Assigned[0].Partitions {
			d.seen = append(d.seen, Observation{At: d.now, Source: SourceLog, Commit: &Commit{"orders", p, 100 * d.offset}})
		}
	}
	d.after(10*time.Second, d.commit)
}
