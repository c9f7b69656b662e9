package explain

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// round is a rebalance that completed.
type round struct {
	at     time.Time
	source Source
	// before and after are the group before and after the rebalance. before has no members if
	// the group is new.
	before, after watch.Group
	// beforeAt is when the previous generation was written, or zero if that is not known.
	beforeAt     time.Time
	joined, left []watch.Member
	// previous is the round before this one in the log, or nil. A generation may be written again after it.
	previous *round
	// waited is how long the coordinator was seen to wait for members, and planned how long it
	// waited for the leader's plan.
	waited, planned time.Duration
	waitedSince     time.Time
	waitSource      Source
	// expectedInVain means that the group continued to wait long after the last member had
	// joined, by members' logs. Somebody else did not come.
	expectedInVain bool
	// told is why the round happened, by the leader's log.
	told []SaidCause
	// failed means that the leader's plan had failed before.
	failed bool
	// allJoined is when all members had joined, by their logs, or zero.
	allJoined time.Time
	unseen    int
	// partly means that only members with logs are known, and none of them came or went.
	partly bool
	// restarted is a static member that took its place again just before, or nil.
	restarted *watch.Member
	// handedOver is a member whose partitions went to others, and that left soon after, or nil.
	handedOver *watch.Member
	software   software
	// by is the finding that explains the round, or nil. follows means that the round belongs
	// to the previous one.
	by      *finding
	follows bool

	// What follows is found out when it is first needed, once for all members: the members by ID, how
	// many had each name, and who was the last to commit before the round.
	wereByID, areByID map[string]*watch.Member
	names             map[who]int
	back              map[string]watch.Member
	longest           *time.Duration // that the group waited for any member
	hasCommits        bool
	lastCommitter     string
	// lastCommit is that member's last commit, and secondCommit the last one of all others.
	lastCommit, secondCommit time.Time
}

// was returns a member as it was before the round, nil if it was not there.
func (r *round) was(id string) *watch.Member {
	if r.wereByID == nil {
		r.wereByID = refsByID(r.before)
	}
	return r.wereByID[id]
}

// is returns a member as it was after the round, nil if it was not there.
func (r *round) is(id string) *watch.Member {
	if r.areByID == nil {
		r.areByID = refsByID(r.after)
	}
	return r.areByID[id]
}

// alike counts the members before the round that had the same name as m.
func (r *round) alike(m watch.Member) int {
	if r.names == nil {
		r.names = make(map[who]int, len(r.before.Members))
		for _, other := range r.before.Members {
			r.names[whoIs(other.MemberRef)]++
		}
	}
	return r.names[whoIs(m.MemberRef)]
}

// replaced returns the static members that are back under another ID, by their old ID.
func (r *round) replaced() map[string]watch.Member {
	if r.back == nil {
		r.back = replaced(r.before, r.after)
	}
	return r.back
}

// history is all observations of a group, in order.
type history struct {
	group   string
	limits  Limits
	all     []Observation
	rounds  []*round
	looks   []Observation // with Look
	waits   []wait
	commits map[partition][]Observation
	said    []Observation
	saidBy  map[string][]Observation // the same, by member
	// saidByInstance is what static members logged before they had an ID.
	saidByInstance map[string][]Observation
	// hosting is when members logged that the broker assigns partitions, or that it no longer
	// does.
	hosting   map[string][]Observation
	plannings []planning // plans that took long
	sizes     map[string][]Observation
	timeouts  map[string]timeouts // by member
	founders  map[who][]time.Time // when a client was among the first members of a group that had been deleted
	software  software
	gone      []*departure // of findings
	late      []lateness   // of findings
	ordinary  *finding     // explains ordinary rounds
	isLogged  bool         // there are records of generations
	isRead    bool         // the log was read, and holds something of the group
	isTold    bool         // members logged generations
}

type partition struct {
	topic     string
	partition int32
}

// timeouts are what a member joined with.
type timeouts struct{ session, rebalance time.Duration }

func newHistory(group string, observations []Observation, limits Limits) *history {
	h := &history{
		group: group, ordinary: find(Fine, Certain, doNothing), limits: limits.withDefaults(),
		commits: map[partition][]Observation{}, sizes: map[string][]Observation{}, timeouts: map[string]timeouts{}, saidBy: map[string][]Observation{}, saidByInstance: map[string][]Observation{}, hosting: map[string][]Observation{},
		founders: map[who][]time.Time{},
	}
	h.all = slices.Clone(observations)
	slices.SortStableFunc(h.all, func(a, b Observation) int { return a.At.Compare(b.At) })
	// The log has the time of each commit. Polls only have the time at which a commit was seen.
	logged := slices.ContainsFunc(h.all, func(o Observation) bool { return o.Commit != nil && o.Source == SourceLog })
	for _, o := range h.all {
		h.isRead = h.isRead || o.Source == SourceLog
		switch {
		case o.Look != nil:
			h.looks = append(h.looks, o)
		case o.Commit != nil && (o.Source == SourceLog || !logged):
			key := partition{o.Commit.Topic, o.Commit.Partition}
			h.commits[key] = append(h.commits[key], o)
		case o.Topic != nil:
			h.sizes[o.Topic.Topic] = append(h.sizes[o.Topic.Topic], o)
		case o.Said != nil:
			h.said = append(h.said, o)
			if s := o.Said; s.Member != "" {
				h.saidBy[s.Member] = append(h.saidBy[s.Member], o)
				if s.Kind == "leaderless" || s.Kind == "led" {
					h.hosting[s.Member] = append(h.hosting[s.Member], o)
				}
				if s.RebalanceTimeout > 0 {
					h.timeouts[s.Member] = timeouts{s.SessionTimeout.Duration(), s.RebalanceTimeout.Duration()}
				}
			} else if s.Instance != "" {
				h.saidByInstance[s.Instance] = append(h.saidByInstance[s.Instance], o)
			}
		case o.Record != nil:
			h.isLogged = true
			for _, m := range o.Record.Members {
				h.timeouts[m.ID] = timeouts{m.SessionTimeout.Duration(), m.RebalanceTimeout.Duration()}
			}
		}
	}
	h.findSoftware()
	h.plannings = h.slowPlannings()
	h.findWaits()
	told := h.toldRounds()
	if h.isLogged {
		h.roundsFromLog()
	} else {
		h.roundsFromLooks()
		var from, to time.Time
		if n := len(h.looks); n > 0 {
			from, to = h.looks[0].At, h.looks[n-1].At
		}
		h.roundsFromSaid(told, from, to)
		h.roundsFromEpochs(from, to)
	}
	h.takeWhatWasSaid(told)
	h.isTold = h.isTold || len(told) > 0
	for _, r := range h.rounds {
		r.joined, r.left = compare(r.before, r.after)
		r.software = h.software
	}
	return h
}

// roundsFromLog makes a round of each two successive generations in the log.
func (h *history) roundsFromLog() {
	var last *watch.Group
	var lastAt time.Time
	var back restart
	for _, o := range h.all {
		if o.Record == nil {
			continue
		}
		record := o.Record
		if record.Tombstone {
			last = nil
			continue
		}
		now := groupOf(h.group, record)
		switch {
		case last == nil:
			for _, m := range now.Members {
				h.founders[whoIs(m.MemberRef)] = append(h.founders[whoIs(m.MemberRef)], o.At)
			}
		case len(now.Members) == 0:
			now.Type = last.Type // which the record of an empty group does not have
		case len(last.Members) == 0:
			last.Type = now.Type
		}
		before, beforeAt := last, lastAt
		last, lastAt = &now, o.At
		if before == nil || *before.Generation == record.Generation && sameMembers(*before, now) {
			continue
		}
		if *before.Generation == record.Generation && replacedInPlace(*before, now) {
			back.note(o.At, *before, now)
			continue
		}
		r := &round{at: o.At, source: SourceLog, before: *before, after: now, beforeAt: beforeAt, restarted: back.before(o.At)}
		r.unseen = int(max(0, record.Generation-*before.Generation-1))
		r.planned = h.plannedBy(record, *before, now)
		if n := len(h.rounds); n > 0 {
			r.previous = h.rounds[n-1]
		}
		h.rounds = append(h.rounds, r)
	}
	// Polls show how long the group waited before a record.
	for _, w := range h.waits {
		for _, r := range h.rounds {
			if !r.at.Before(w.from) && (r.waitedSince.IsZero() && r.at.Sub(w.to) < 2*time.Second) {
				r.waited, r.waitedSince, r.waitSource = w.preparing(), w.from, SourcePoll
				break
			}
		}
	}
}

// groupOf returns the group in a record.
func groupOf(name string, record *watch.GroupRecord) watch.Group {
	g := watch.Group{
		Group: name, Type: "classic", State: "Stable", Assignor: record.Protocol,
		Generation: &record.Generation, Leader: record.Leader, Members: record.Members,
	}
	if len(record.Members) == 0 {
		g.State = "Empty"
	}
	if slices.ContainsFunc(record.Members, func(m watch.Member) bool { return m.Classic != nil }) {
		g.Type = "consumer"
	}
	return g
}

// plannedBy returns how long the leader took to plan: from when all members had joined until
// the record was written. If a static member was replaced, the record has the time at which the
// group became stable, which may be long ago. The record of the generation itself may have been
// compacted away, so a time that is longer than the coordinator waits for a plan does not count
// either.
func (h *history) plannedBy(record *watch.GroupRecord, before, after watch.Group) time.Duration {
	if record.Entered.IsZero() || len(replaced(before, after)) > 0 {
		return 0
	}
	planned := max(0, record.Written.Sub(record.Entered))
	if longest := h.longestRebalance(after); longest > 0 && planned > longest+2*time.Second {
		return 0
	}
	return planned
}

// replaced returns the static members that are back under another ID, by their old ID.
func replaced(before, after watch.Group) map[string]watch.Member {
	joined, left := compare(before, after)
	instances := map[string]watch.Member{}
	for _, is := range joined {
		if is.Instance != nil {
			instances[*is.Instance] = is
		}
	}
	back := map[string]watch.Member{}
	for _, was := range left {
		if was.Instance == nil {
			continue
		}
		if is, there := instances[*was.Instance]; there {
			back[was.ID] = is
		}
	}
	return back
}

// replacedInPlace reports whether the only difference is that static members are back under
// other IDs, with the same partitions. The coordinator then gives them their places back
// without a rebalance.
func replacedInPlace(before, after watch.Group) bool {
	joined, left := compare(before, after)
	back := replaced(before, after)
	if len(back) == 0 || len(back) != len(left) || len(back) != len(joined) {
		return false
	}
	return !slices.ContainsFunc(left, func(was watch.Member) bool { return !reflect.DeepEqual(was.Assigned, back[was.ID].Assigned) })
}

func sameMembers(a, b watch.Group) bool {
	joined, left := compare(a, b)
	return len(joined)+len(left) == 0
}

// roundsFromLooks makes rounds of the changes between looks.
func (h *history) roundsFromLooks() {
	differ := watch.NewDiffer(watch.Config{})
	var settled *watch.Group
	var back restart
	for i := range h.looks {
		o := h.looks[i]
		events := differ.Groups(watch.GroupsLook{At: o.At, Groups: []watch.Group{*o.Look}})
		for _, e := range events {
			if e.Kind != watch.KindGeneration || settled == nil {
				continue
			}
			if !h.waitedFor(o.Look) && replacedInPlace(*settled, *o.Look) {
				back.note(o.At, *settled, *o.Look)
				continue
			}
			r := &round{at: o.At, source: SourcePoll, before: *settled, after: *o.Look, restarted: back.before(o.At)}
			if e.Generation.Unseen != nil {
				r.unseen = int(*e.Generation.Unseen)
			}
			for _, w := range h.waits {
				if w.over && w.after == o.Look {
					r.waited, r.waitedSince, r.planned, r.failed = w.preparing(), w.from, w.completing(), w.turns() > 0 || w.planFails()
					r.waitSource = SourcePoll
				}
			}
			h.rounds = append(h.rounds, r)
		}
		if o.Look.Settled() {
			settled = o.Look
		}
	}
}

// waitedFor reports whether the group was not settled just before the look.
func (h *history) waitedFor(look *watch.Group) bool {
	return slices.ContainsFunc(h.waits, func(w wait) bool { return w.over && w.after == look })
}

func compare(before, after watch.Group) (joined, left []watch.Member) {
	were, are := byID(before), byID(after)
	for _, id := range slices.Sorted(maps.Keys(are)) {
		if _, ok := were[id]; !ok {
			joined = append(joined, are[id])
		}
	}
	for _, id := range slices.Sorted(maps.Keys(were)) {
		if _, ok := are[id]; !ok {
			left = append(left, were[id])
		}
	}
	return joined, left
}

func byID(g watch.Group) map[string]watch.Member {
	members := make(map[string]watch.Member, len(g.Members))
	for _, m := range g.Members {
		members[m.ID] = m
	}
	return members
}

func refsByID(g watch.Group) map[string]*watch.Member {
	members := make(map[string]*watch.Member, len(g.Members))
	for i := range g.Members {
		members[g.Members[i].ID] = &g.Members[i]
	}
	return members
}

// who is the name of a client over all its member IDs: its instance, or its client ID and host.
type who struct{ instance, client, host string }

func whoIs(m watch.MemberRef) who {
	if m.Instance != nil {
		return who{instance: *m.Instance}
	}
	if m.ClientID == "" && m.Host == "" {
		return who{client: m.ID} // nothing else is known of it
	}
	return who{client: m.ClientID, host: m.Host}
}

func sortedRefs(refs map[string]watch.MemberRef) []watch.MemberRef {
	return slices.SortedFunc(maps.Values(refs), func(a, b watch.MemberRef) int { return cmp.Compare(a.ID, b.ID) })
}
