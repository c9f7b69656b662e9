package explain

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// rebalance is a completed rebalance or, if inPlace is set, a change of members without one.
type rebalance struct {
	at     time.Time
	source Source
	// before and after are the group's states. before has no members if the group
	// is new.
	before, after watch.Group
	// beforeAt is when the previous generation was written, or zero if unknown.
	beforeAt     time.Time
	joined, left []watch.Member
	// previous is the preceding rebalance in the log, or nil. Its time can be
	// earlier than beforeAt, because a generation can be rewritten.
	previous *rebalance
	// waited is the observed wait for members, and assignTime the wait for the
	// leader's assignment.
	waited, assignTime time.Duration
	waitedSince        time.Time
	waitSource         Source
	// waitedForAbsent means that, according to member logs, the wait continued
	// long after the last join, so some member never rejoined.
	waitedForAbsent bool
	// announced is the reason that the leader stored with the generation, or "". causes are from the leader's log,
	// or else from announced, and why describes them.
	announced, why string
	causes         []MemberEventCause
	// failed means that an earlier attempt of the leader's assignor failed.
	failed bool
	// allJoined is when the last member had joined according to member logs, or
	// zero.
	allJoined time.Time
	unseen    int
	// partial means that only members with logs are known, and none of them
	// joined or left.
	partial bool
	// inPlace means that static members only got new IDs. triggered is the rebalance
	// that one of them then requested, or nil.
	inPlace   bool
	triggered *rebalance
	// restarted is a static member that restarted just before, or nil.
	restarted *watch.Member
	// handedOver is a member that lost its partitions here and left soon after,
	// or nil.
	handedOver *watch.Member
	// warmed is how long the group has had warm-ups in all, up to this rebalance.
	warmed   time.Duration
	software software
	// claimedBy is the finding that explains the rebalance, or nil. follows means that
	// it is the second phase of the previous one.
	claimedBy *finding
	follows   bool

	// The remaining fields are lazily computed caches, which keep the analysis of
	// large groups from being quadratic.
	wereByID, areByID map[string]*watch.Member
	names             map[identity]int
	back              map[string]watch.Member
	longest           *time.Duration // the rebalance timeout
	hasCommits        bool
	lastCommitter     string
	// lastCommit is lastCommitter's last commit, and secondCommit the last one by
	// any other member.
	lastCommit, secondCommit time.Time
}

// memberBefore returns a member's state before the rebalance, or nil.
func (r *rebalance) memberBefore(id string) *watch.Member {
	if r.wereByID == nil {
		r.wereByID = refsByID(r.before)
	}
	return r.wereByID[id]
}

// memberAfter returns a member's state after the rebalance, or nil.
func (r *rebalance) memberAfter(id string) *watch.Member {
	if r.areByID == nil {
		r.areByID = refsByID(r.after)
	}
	return r.areByID[id]
}

// sameName counts the members before the rebalance that share m's client
// identity.
func (r *rebalance) sameName(m watch.Member) int {
	if r.names == nil {
		r.names = make(map[identity]int, len(r.before.Members))
		for _, other := range r.before.Members {
			r.names[identityOf(other.MemberRef)]++
		}
	}
	return r.names[identityOf(m.MemberRef)]
}

// replaced returns the static members that rejoined with a new ID, by old ID.
func (r *rebalance) replaced() map[string]watch.Member {
	if r.back == nil {
		r.back = replaced(r.before, r.after)
	}
	return r.back
}

// rebalanceBuilder reconstructs a history's rebalances.
type rebalanceBuilder struct{ *history }

func (b rebalanceBuilder) build() {
	reported := b.reportedGenerations()
	if b.isLogged {
		b.rebalancesFromLog()
	} else {
		b.rebalancesFromPolls()
		var from, to time.Time
		if n := len(b.polls); n > 0 {
			from, to = b.polls[0].At, b.polls[n-1].At
		}
		b.rebalancesFromEvents(reported, from, to)
		b.rebalancesFromEpochs(from, to)
		b.restartsFromEvents(from, to)
	}
	b.annotateFromEvents(reported)
	b.isReported = b.isReported || len(reported) > 0
	b.changes = slices.Concat(b.restarts, b.rebalances)
	slices.SortStableFunc(b.changes, func(x, y *rebalance) int { return x.at.Compare(y.at) })
	for _, r := range b.changes {
		r.joined, r.left = compare(r.before, r.after)
		r.software = b.software
	}
	b.linkRestarts()
	b.timeWarmUps()
}

// rebalancesFromLog derives a rebalance from each pair of consecutive
// generations.
func (b rebalanceBuilder) rebalancesFromLog() {
	var last *watch.Group
	var lastAt time.Time
	for _, o := range b.all {
		if o.Record == nil {
			continue
		}
		record := o.Record
		if record.Tombstone {
			last = nil
			continue
		}
		now := groupOf(b.group, record)
		switch {
		case last == nil:
			for _, m := range now.Members {
				b.founders[identityOf(m.MemberRef)] = append(b.founders[identityOf(m.MemberRef)], o.At)
			}
		case len(now.Members) == 0:
			now.Type = last.Type // the record of an empty group has no type
		case len(last.Members) == 0:
			last.Type = now.Type
		}
		before, beforeAt := last, lastAt
		last, lastAt = &now, o.At
		isRepeat := before != nil && *before.Generation == record.Generation && sameMembers(*before, now)
		if before == nil || isRepeat {
			continue
		}
		if *before.Generation == record.Generation && replacedInPlace(*before, now) {
			b.addRestart(o, *before, now)
			continue
		}
		r := &rebalance{at: o.At, source: SourceLog, before: *before, after: now, beforeAt: beforeAt}
		r.unseen = int(max(0, record.Generation-*before.Generation-1))
		r.setAnnounced(record.Reason)
		r.assignTime = b.assignTimeOf(record, *before, now)
		if n := len(b.rebalances); n > 0 {
			r.previous = b.rebalances[n-1]
		}
		b.rebalances = append(b.rebalances, r)
	}
	// Only polls show how long the group waited before each record.
	for _, w := range b.waits {
		for _, r := range b.rebalances {
			if !r.at.Before(w.from) && (r.waitedSince.IsZero() && r.at.Sub(w.to) < 2*time.Second) {
				r.waited = w.preparing()
				r.waitedSince = w.from
				r.waitSource = SourcePoll
				break
			}
		}
	}
}

// groupOf converts a record to a group.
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

// assignTimeOf returns the time from the end of the join phase until the record
// was written, or 0 if unknown. When a static member is replaced, the record is
// rewritten with the old state timestamp. Compaction may have removed the
// original, so a time beyond the rebalance timeout is discarded too.
func (b rebalanceBuilder) assignTimeOf(record *watch.GroupRecord, before, after watch.Group) time.Duration {
	if record.Entered.IsZero() || len(replaced(before, after)) > 0 {
		return 0
	}
	planned := max(0, record.Written.Sub(record.Entered))
	if longest := b.longestRebalance(after); longest > 0 && planned > longest+2*time.Second {
		return 0
	}
	return planned
}

// replaced returns the static members that rejoined with a new ID, by old ID.
func replaced(before, after watch.Group) map[string]watch.Member {
	joined, left := compare(before, after)
	instances := map[string]watch.Member{}
	for _, current := range joined {
		if current.Instance != nil {
			instances[*current.Instance] = current
		}
	}
	back := map[string]watch.Member{}
	for _, previous := range left {
		if previous.Instance == nil {
			continue
		}
		if current, present := instances[*previous.Instance]; present {
			back[previous.ID] = current
		}
	}
	return back
}

// replacedInPlace reports whether the only change is that static members have
// new IDs and the same partitions, which needs no rebalance.
func replacedInPlace(before, after watch.Group) bool {
	joined, left := compare(before, after)
	back := replaced(before, after)
	if len(back) == 0 || len(back) != len(left) || len(back) != len(joined) {
		return false
	}
	return !slices.ContainsFunc(left, func(previous watch.Member) bool {
		return !reflect.DeepEqual(previous.Assigned, back[previous.ID].Assigned)
	})
}

func sameMembers(a, b watch.Group) bool {
	joined, left := compare(a, b)
	return len(joined)+len(left) == 0
}

// rebalancesFromPolls derives rebalances from the differences between polls.
func (b rebalanceBuilder) rebalancesFromPolls() {
	differ := watch.NewDiffer(watch.Config{})
	var settled *watch.Group
	for i := range b.polls {
		o := b.polls[i]
		events := differ.Groups(watch.GroupsLook{At: o.At, Groups: []watch.Group{*o.Look}})
		if settled != nil && b.showsOnlyRestarts(settled, o.Look) {
			b.addRestart(o, *settled, *o.Look)
			settled = o.Look
			continue
		}
		for _, e := range events {
			if e.Kind != watch.KindGeneration || settled == nil {
				continue
			}
			r := &rebalance{at: o.At, source: SourcePoll, before: *settled, after: *o.Look}
			if e.Generation.Unseen != nil {
				r.unseen = int(*e.Generation.Unseen)
			}
			for _, w := range b.waits {
				if w.over && w.after == o.Look {
					r.waited = w.preparing()
					r.waitedSince = w.from
					r.assignTime = w.completing()
					r.failed = w.failedSyncs() > 0 || w.assignorFails()
					r.waitSource = SourcePoll
				}
			}
			b.rebalances = append(b.rebalances, r)
		}
		if o.Look.Settled() {
			if settled == nil {
				b.addRebalanceInProgress(o)
			}
			settled = o.Look
		}
	}
}

// showsOnlyRestarts reports whether static members restarted between two polls, without a rebalance.
// A KIP-848 group is not stable while a static member is away, but keeps its epoch.
func (obs *observations) showsOnlyRestarts(settled, poll *watch.Group) bool {
	sameEpoch := settled.Generation != nil && poll.Generation != nil && *settled.Generation == *poll.Generation
	mayHaveRebalanced := obs.waitedFor(poll) && !sameEpoch
	return poll.Settled() && !mayHaveRebalanced && replacedInPlace(*settled, *poll)
}

// waitedFor reports whether the group was unstable just before this poll.
func (obs *observations) waitedFor(poll *watch.Group) bool {
	return slices.ContainsFunc(obs.waits, func(w wait) bool { return w.over && w.after == poll })
}

func compare(before, after watch.Group) (joined, left []watch.Member) {
	membersBefore, membersAfter := byID(before), byID(after)
	for _, id := range slices.Sorted(maps.Keys(membersAfter)) {
		if _, ok := membersBefore[id]; !ok {
			joined = append(joined, membersAfter[id])
		}
	}
	for _, id := range slices.Sorted(maps.Keys(membersBefore)) {
		if _, ok := membersAfter[id]; !ok {
			left = append(left, membersBefore[id])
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

// identity identifies a client across member IDs: by instance ID, or by client
// ID and host.
type identity struct{ instance, client, host string }

func identityOf(m watch.MemberRef) identity {
	if m.Instance != nil {
		return identity{instance: *m.Instance}
	}
	if m.ClientID == "" && m.Host == "" {
		return identity{client: m.ID} // nothing else identifies it
	}
	return identity{client: m.ClientID, host: m.Host}
}

func sortedRefs(refs map[string]watch.MemberRef) []watch.MemberRef {
	return slices.SortedFunc(maps.Values(refs), func(a, b watch.MemberRef) int { return cmp.Compare(a.ID, b.ID) })
}
