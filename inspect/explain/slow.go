package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
	"github.com/groupkit/groupkit/inspect/watch"
)

// detectSlowRejoins finds rebalances that waited a long time for members to rejoin.
func detectSlowRejoins(h *history, departures []*departure) []*finding {
	verdict := newFinding(SlowToRejoin, Likely, "")
	involved := map[string]watch.MemberRef{}
	var longest time.Duration
	waits, isDropped := 0, false
	for _, r := range h.rebalances {
		if r.waited < h.limits.Slow || len(r.before.Members) == 0 || waitedForAssignor(h, r) {
			continue
		}
		if slices.ContainsFunc(departures, func(d *departure) bool {
			return d.rebalance == r && d.kind == departureExpired && (d.loggedExpiry || h.awaited(d) > 0 || d.returned == r)
		}) {
			continue // the group waited for a session to expire
		}
		waits++
		verdict.Prolongs++
		longest = max(longest, r.waited)
		verdict.addEvidence(r.waitedSince, r.waitSource, fmt.Sprintf("before %s the group waited for its members for at least %s%s", generationOf(r), about.Duration(r.waited), describeBound(h, r.before)))
		found := false
		for _, d := range departures {
			if d.rebalance == r && d.kind == departureEvicted {
				involved[d.member.ID] = d.member.MemberRef
				verdict.Evidence = append(verdict.Evidence, d.evidence...)
				if d.confidence == Certain {
					verdict.Sure = Certain
				}
				found, isDropped = true, true
				verdict.claim(r, d.returned)
			}
		}
		if !found {
			findLateMember(h, r, involved, verdict)
		}
	}
	alsoDropped(departures, involved, verdict)
	mayHaveCrashed := false
	if w := h.waiting(); w != nil {
		verdict.isWaiting = true
		last := h.polls[len(h.polls)-1]
		before := last.Look
		if w.before != nil {
			before = w.before
		}
		waits++
		longest = max(longest, w.preparing())
		verdict.addEvidence(w.from, SourcePoll, fmt.Sprintf("the group has waited for its members since then, for at least %s%s", about.Duration(w.preparing()), describeBound(h, *before)))
		open := &rebalance{at: last.At, waitedSince: w.from, before: *before, waited: w.preparing()}
		listed := byID(*last.Look) // the group does not wait for a member that it has removed
		open.before.Members = slices.DeleteFunc(slices.Clone(before.Members), func(m watch.Member) bool {
			_, ok := listed[m.ID]
			return !ok
		})
		findLateMember(h, open, involved, verdict)
		mayHaveCrashed = w.preparing() < h.longestSession(*before)
	}
	if waits == 0 {
		waits = slowByCommits(h, involved, verdict, &longest)
		if waits == 0 {
			return detectSlowReconciliation(h, departures)
		}
	}
	verdict.Members = sortedRefs(involved)
	verdict.Do = h.advise(adviceRejoinSooner)
	if !isDropped && h.waiting() == nil {
		verdict.Do = unlessOften(waits >= minRepeats, "such slow batches are rare", verdict.Do)
	}
	if len(involved) > 0 {
		verdict.Says = fmt.Sprintf("The group waited up to %s for %s to rejoin, %s.", about.Duration(longest), memberNames(verdict.Members), times(waits))
	} else {
		verdict.Sure = Possible
		verdict.Says = fmt.Sprintf("The group waited up to %s for a member to rejoin, %s; the member could not be identified.", about.Duration(longest), times(waits))
	}
	if mayHaveCrashed {
		nameCrash(verdict)
	}
	return []*finding{verdict}
}

// longestSession returns the longest time for which a group waits for a member that has crashed.
func (obs *observations) longestSession(g watch.Group) time.Duration {
	var longest time.Duration
	for _, m := range g.Members {
		longest = max(longest, obs.sessionOf(m))
	}
	return cmp.Or(longest, defaultSession)
}

// nameCrash qualifies a wait that is still shorter than a session. Until then, a dead member looks like a slow one.
func nameCrash(verdict *finding) {
	verdict.Says += " It is still waiting, perhaps for a member that has crashed."
	verdict.Do = adviceCheckCrash + " Otherwise: " + lowerFirst(verdict.Do)
}

// alsoDropped attributes the unclassified departures of a client that was
// dropped once to the same cause.
func alsoDropped(departures []*departure, dropped map[string]watch.MemberRef, verdict *finding) {
	names := map[identity]bool{}
	for _, ref := range dropped {
		names[identityOf(ref)] = true
	}
	for _, d := range departures {
		if d.kind != departureUnknown || !names[identityOf(d.member.MemberRef)] || d.rebalance.sameName(d.member) > 1 {
			continue
		}
		d.kind = departureEvicted
		verdict.claim(d.rebalance, d.returned)
	}
}

func describeBound(h *history, g watch.Group) string {
	if longest := h.longestRebalance(g); longest > 0 {
		return fmt.Sprintf("; it waits up to %s, the longest rebalance timeout", about.Duration(longest))
	}
	return ""
}

// waiting returns the current wait for members if it is slow, or nil. A
// starting group waits for each new member (group.initial.rebalance.delay.ms),
// so if the group may be starting, the wait counts only if no member joined for
// Slow.
func (obs *observations) waiting() *wait {
	if len(obs.waits) == 0 {
		return nil
	}
	w := &obs.waits[len(obs.waits)-1]
	if w.over || w.preparing() < obs.limits.Slow || w.completing() > w.preparing() {
		return nil
	}
	if starts := w.before == nil || len(w.before.Members) == 0; starts && w.longestQuiet < obs.limits.Slow {
		return nil
	}
	return w
}

// findLateMember identifies the member that rejoined late, from member logs or
// else from commits.
func findLateMember(h *history, r *rebalance, involved map[string]watch.MemberRef, verdict *finding) {
	members := byID(r.before)
	until := cmp.Or(r.allJoined, r.at.Add(time.Second)) // later events belong to the next rebalance
	joins := map[string]*Observation{}                  // each member's last join
	for i := firstFrom(h.events, r.waitedSince.Add(-time.Second)); i < len(h.events) && !h.events[i].At.After(until); i++ {
		o := &h.events[i]
		if _, ok := members[o.Said.Member]; ok && o.Said.Kind == eventJoining {
			joins[o.Said.Member] = o
		}
	}
	inOrder := slices.SortedFunc(maps.Values(joins), func(a, b *Observation) int { return a.At.Compare(b.At) })
	var last *Observation
	since := r.waitedSince
	if n := len(inOrder); n > 0 {
		last = inOrder[n-1]
		// Measure from the median: if most members were late, none is to blame.
		if usual := inOrder[(n-1)/2].At; n > 1 && usual.After(since) {
			since = usual
		}
	}
	if last != nil && last.At.Sub(since) >= h.limits.Slow/2 {
		involved[last.Said.Member] = members[last.Said.Member].MemberRef
		verdict.late = append(verdict.late, delay{last.Said.Member, Span{r.waitedSince, last.At}})
		verdict.Sure = Certain
		verdict.addEvidence(last.At, SourceMember, fmt.Sprintf("%s was the last to report joining, %s after the group began to wait", memberName(members[last.Said.Member].MemberRef), about.Duration(last.At.Sub(r.waitedSince))))
		return
	}
	if r.waitedSince.IsZero() {
		return
	}
	lateByCommits(h, r, involved, verdict)
}

// lateByCommits identifies late members from commits. A member that has
// rejoined commits nothing until the group is stable, and one that polls slowly
// commits rarely.
func lateByCommits(h *history, r *rebalance, involved map[string]watch.MemberRef, verdict *finding) {
	counted := 0
	var active, busy []watch.Member
	texts := map[string]string{}
	var usually []time.Duration
	longest := map[string]time.Duration{}
	for _, m := range r.before.Members {
		times := h.commitTimes(m, r)
		if len(times) < 2 {
			continue // it may be idle
		}
		counted++
		if last := times[len(times)-1]; last.Sub(r.waitedSince) > max(r.waited/3, time.Second) {
			active = append(active, m)
			texts[m.ID] = fmt.Sprintf("%s still committed %s after the group began to wait", memberName(m.MemberRef), about.Duration(last.Sub(r.waitedSince)))
		}
		before := slices.DeleteFunc(times, func(at time.Time) bool { return at.After(r.waitedSince) })
		var usual time.Duration
		usual, longest[m.ID] = gaps(before)
		usually = append(usually, usual)
	}
	late := active
	if len(active) == 0 || 2*len(active) > counted {
		if len(usually) == 0 {
			return
		}
		slices.Sort(usually)
		others := usually[len(usually)/2]
		for _, m := range r.before.Members {
			if gap := longest[m.ID]; gap >= h.limits.Slow*2/3 && gap >= 4*others {
				busy = append(busy, m)
				texts[m.ID] = fmt.Sprintf("%s committed nothing for up to %s at a time, while most others committed every %s: it is slow between polls", memberName(m.MemberRef), about.Duration(gap), about.Duration(others))
			}
		}
		late = busy
	}
	if len(late) == 0 || 2*len(late) > counted {
		return
	}
	for _, m := range late {
		involved[m.ID] = m.MemberRef
		verdict.late = append(verdict.late, delay{m.ID, Span{r.waitedSince, r.at}})
		verdict.addEvidence(r.at, h.commitSource(), texts[m.ID])
	}
}

func isEager(assignor string) bool {
	switch assignor {
	case "range", "roundrobin", "sticky", "RoundRobinAssigner":
		return true
	}
	return false
}

// slowByCommits finds eager rebalances that no poll observed, in which one
// member kept committing long after another had stopped.
func slowByCommits(h *history, involved map[string]watch.MemberRef, verdict *finding, longest *time.Duration) int {
	found := 0
	for _, r := range h.rebalances {
		if r.before.Assignor == nil || !isEager(*r.before.Assignor) || r.source != SourceLog || !r.waitedSince.IsZero() || h.polledBefore(r) {
			continue
		}
		var early, late time.Time
		var first, slowest watch.Member
		var every time.Duration
		counted := 0
		for _, m := range r.before.Members {
			times := h.commitTimes(m, r)
			if r.memberAfter(m.ID) == nil || len(times) < 4 {
				continue
			}
			counted++
			usual, _ := gaps(times)
			every = max(every, usual)
			last := times[len(times)-1]
			if early.IsZero() || last.Before(early) {
				early, first = last, m
			}
			if last.After(late) {
				late, slowest = last, m
			}
		}
		stopped := early
		if r.previous != nil && early.Before(r.previous.at) {
			early = r.previous.at // a wait cannot start before the previous rebalance
		}
		gap := late.Sub(early)
		if counted < 2 || gap < h.limits.Slow || gap < 4*every || h.whyNotIdle(first, r, stopped, late.Sub(stopped)) == "" {
			continue // the others may have been idle
		}
		found++
		verdict.Prolongs++
		*longest = max(*longest, gap)
		involved[slowest.ID] = slowest.MemberRef
		verdict.late = append(verdict.late, delay{slowest.ID, Span{early, late}})
		verdict.addEvidence(late, SourceLog, fmt.Sprintf("before %s, %s continued to commit for %s after another member had stopped%s", generationOf(r), memberName(slowest.MemberRef), about.Duration(gap), describeBound(h, r.before)))
	}
	return found
}

// polledBefore reports whether the coordinator was polled shortly before r.
func (obs *observations) polledBefore(r *rebalance) bool {
	return slices.ContainsFunc(obs.polls, func(o Observation) bool {
		return o.At.Before(r.at) && r.at.Sub(o.At) < obs.limits.Slow
	})
}
