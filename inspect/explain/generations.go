package explain

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// reportedGeneration is what members logged about one generation of a classic
// group.
type reportedGeneration struct {
	generation int32
	// at is the first event that shows a completed assignment. elected is when
	// the leader began computing it, or zero.
	at, elected time.Time
	assigned    map[string]*MemberEvent // members that logged their assignment, by ID
	instances   map[string]string       // instance → member ID
	// causes are the leader's reasons. causesKnown is false if it logged none, or
	// had no previous assignment to compare with.
	causes      []MemberEventCause
	causesKnown bool
	leader      string
	protocol    string
	group       watch.Group // possibly incomplete
}

// sameGenerationWithin is how far apart members may log the same generation.
const sameGenerationWithin = 5 * time.Minute

// reportedGenerations groups member events by generation. It skips members with
// server-side assignment, which share no generation.
func (b rebalanceBuilder) reportedGenerations() []*reportedGeneration {
	var all []*reportedGeneration
	for i := range b.events {
		o := &b.events[i]
		s := o.Said
		if s.Generation <= 0 || s.Member == "" || s.Protocol == "" || b.serverSideAt(s.Member, o.At) {
			continue
		}
		switch s.Kind {
		case eventElected, eventPlanned, eventAssigned:
		default:
			continue
		}
		var r *reportedGeneration
		for _, earlier := range slices.Backward(all) {
			if earlier.generation == s.Generation && o.At.Sub(cmp.Or(earlier.at, earlier.elected)) < sameGenerationWithin {
				r = earlier
				break
			}
		}
		if r == nil {
			r = &reportedGeneration{generation: s.Generation, assigned: map[string]*MemberEvent{}, instances: map[string]string{}, protocol: s.Protocol}
			all = append(all, r)
		}
		if s.Instance != "" {
			if r.instances[s.Instance] == "" {
				r.instances[s.Instance] = s.Member
			} else if r.instances[s.Instance] != s.Member {
				continue // a static member's restart, without a rebalance
			}
		}
		switch s.Kind {
		case eventElected:
			r.elected, r.leader = o.At, s.Member
			continue
		case eventPlanned:
			r.leader, r.causes = s.Member, s.Causes
			r.causesKnown = len(s.Causes) > 0 && !slices.ContainsFunc(s.Causes, func(c MemberEventCause) bool { return c.Kind == "first" })
		case eventAssigned:
			r.assigned[s.Member] = s
		}
		if r.at.IsZero() {
			r.at = o.At
		}
	}
	all = slices.DeleteFunc(all, func(r *reportedGeneration) bool { return r.at.IsZero() })
	slices.SortStableFunc(all, func(a, b *reportedGeneration) int { return a.at.Compare(b.at) })
	b.inferMembers(all)
	return all
}

// serverSideAt reports whether the member's log shows server-side assignment at
// a time.
func (obs *observations) serverSideAt(member string, at time.Time) bool {
	serverSide := false
	for _, o := range obs.assignorSwitches[member] {
		if o.At.After(at) {
			break
		}
		serverSide = o.Said.Kind == eventLeaderless
	}
	return serverSide
}

// logDelay is how much later than the others a member may log its assignment.
const logDelay = 5 * time.Second

// inferMembers sets each generation's members: those that logged it, and those
// that joined and have not left according to the leader. A new leader reports
// no changes, so in that case members whose logs stop before this generation
// are removed.
func (b rebalanceBuilder) inferMembers(all []*reportedGeneration) {
	if len(all) == 0 {
		return
	}
	end := b.all[len(b.all)-1].At
	lastAssigned, ended := map[string]time.Time{}, map[string]time.Time{} // each member's last assignment and first exit
	for _, o := range b.events {
		switch o.Said.Kind {
		case eventAssigned:
			lastAssigned[o.Said.Member] = o.At
		case eventClosed, eventLeft, eventLost:
			ended[o.Said.Member] = cmp.Or(ended[o.Said.Member], o.At)
		}
	}
	ref := func(id string) watch.MemberRef {
		if events := b.eventsBy[id]; len(events) > 0 {
			return refOf(*events[len(events)-1].Said)
		}
		return watch.MemberRef{ID: id, ClientID: nameIn(id)}
	}
	isGone := func(id string, at time.Time) bool {
		loggedEnd := !ended[id].IsZero() && !ended[id].After(at.Add(time.Second))
		last, reported := lastAssigned[id]
		// A member that logs a later generation only missed a short-lived one.
		return reported && !last.After(at) && (end.Sub(at) >= logDelay || loggedEnd)
	}
	members := map[string]bool{}
	for _, r := range all {
		for _, c := range r.causes {
			switch c.Kind {
			case "joined", "restarted":
				members[c.Member] = true
			case "left":
				delete(members, c.Member)
			}
		}
		for id := range members {
			if r.assigned[id] == nil && !r.causesKnown && isGone(id, r.at) {
				delete(members, id)
			}
		}
		for id := range r.assigned {
			members[id] = true
		}
		r.group = watch.Group{Group: b.group, Type: "classic", State: "Stable", Assignor: &r.protocol, Generation: &r.generation}
		if r.leader != "" {
			r.group.Leader = &r.leader
		}
		for _, id := range slices.Sorted(maps.Keys(members)) {
			m := watch.Member{MemberRef: ref(id), Topics: b.subscribed(id, r.at)}
			m.SessionTimeout, m.RebalanceTimeout = watch.Millis(b.timeouts[id].session), watch.Millis(b.timeouts[id].rebalance)
			r.group.Members = append(r.group.Members, m)
		}
	}
}

// subscribed returns the topics of the member's last join up to a time, or nil.
func (obs *observations) subscribed(id string, deadline time.Time) []string {
	events := obs.eventsBy[id]
	for _, o := range slices.Backward(events[:firstFrom(events, deadline.Add(1))]) {
		if o.Said.Kind == eventJoining && o.Said.Topics != nil {
			return o.Said.Topics
		}
	}
	return nil
}

// rebalancesFromEvents derives rebalances from member logs, outside the polled
// period [from, to].
func (b rebalanceBuilder) rebalancesFromEvents(reported []*reportedGeneration, from, to time.Time) {
	for i, t := range reported {
		isPolled := !from.IsZero() && !t.at.Before(from) && !t.at.After(to)
		if i == 0 || isPolled {
			continue
		}
		before := reported[i-1]
		r := &rebalance{at: t.at, source: SourceMember, before: before.group, after: t.group, beforeAt: before.at}
		r.unseen = int(max(0, t.generation-before.generation-1))
		b.rebalances = append(b.rebalances, r)
	}
	slices.SortStableFunc(b.rebalances, func(a, b *rebalance) int { return a.at.Compare(b.at) })
}

// annotateFromEvents adds the causes, wait time and assignment time from member
// logs to each rebalance.
func (b rebalanceBuilder) annotateFromEvents(reported []*reportedGeneration) {
	for _, r := range b.rebalances {
		i := slices.IndexFunc(reported, func(t *reportedGeneration) bool { return t.matches(r) })
		if i < 0 {
			continue
		}
		t := reported[i]
		r.setLogged(t.causes)
		r.allJoined = cmp.Or(t.elected, t.at)
		if r.after.Generation == nil {
			r.after.Generation = &t.generation
		}
		if !t.elected.IsZero() && t.at.Sub(t.elected) > r.assignTime {
			r.assignTime = t.at.Sub(t.elected)
		}
		if i == 0 || !r.waitedSince.IsZero() {
			continue
		}
		first, last := b.joinedBetween(reported[i-1], t)
		if first.IsZero() {
			continue
		}
		ended := cmp.Or(t.elected, t.at)
		r.waitedSince = first
		r.waited = max(0, ended.Sub(first))
		r.waitSource = SourceMember
		r.waitedForAbsent = ended.Sub(last) >= b.limits.Slow/2
	}
}

// matches reports whether t describes r.
func (t *reportedGeneration) matches(r *rebalance) bool {
	apart := r.at.Sub(t.at).Abs()
	if r.source == SourcePoll {
		// Polls of a classic group have no generation, so match by time.
		return apart < 2*time.Second
	}
	return r.after.Generation != nil && *r.after.Generation == t.generation && apart < sameGenerationWithin
}

// joinedBetween returns the first and the last join logged between two
// generations. Only members of the later one count, because a rejected or
// disconnected client keeps retrying.
func (b rebalanceBuilder) joinedBetween(before, after *reportedGeneration) (first, last time.Time) {
	members := byID(after.group)
	for _, o := range b.events[firstFrom(b.events, before.at):] {
		if o.At.After(after.at) {
			break
		}
		if g := o.Said.Generation; (o.Said.Kind == eventElected || o.Said.Kind == eventSyncing) && g > before.generation && g < after.generation {
			first, last = time.Time{}, time.Time{} // that generation never completed
		}
		if _, ok := members[o.Said.Member]; !ok || o.Said.Kind != eventJoining || !o.At.After(before.at) {
			continue
		}
		if first.IsZero() {
			first = o.At
		}
		last = o.At
	}
	return first, last
}

// serverSideEvents returns, for each classic member that currently has
// server-side assignment, its last event that shows it.
func (obs *observations) serverSideEvents() []Observation {
	var all []Observation
	for _, id := range slices.Sorted(maps.Keys(obs.eventsBy)) {
		var serverSide *Observation
		for i, o := range obs.eventsBy[id] {
			switch o.Said.Kind {
			case eventLeaderless:
				serverSide = &obs.eventsBy[id][i]
			case eventLed, eventClosed, eventLeft, eventLost:
				serverSide = nil
			}
		}
		if serverSide != nil {
			all = append(all, *serverSide)
		}
	}
	return all
}
