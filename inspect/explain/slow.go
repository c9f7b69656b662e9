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

// slow finds rounds in which the group waited long for members to join again.
func (h *history) slow(departures []*departure) []*finding {
	v := find(SlowToRejoin, Likely, "")
	who := map[string]watch.MemberRef{}
	var longest time.Duration
	waits, isDropped := 0, false
	for _, r := range h.rounds {
		if r.waited < h.limits.Slow || len(r.before.Members) == 0 || h.waitedForPlanner(r) {
			continue
		}
		if slices.ContainsFunc(departures, func(d *departure) bool {
			return d.round == r && d.how == howExpired && (d.saysOut || h.wasAwaited(d) || d.returned == r)
		}) {
			continue // the group waited for a session to end
		}
		waits++
		v.Prolongs++
		longest = max(longest, r.waited)
		v.quote(r.waitedSince, r.waitSource, fmt.Sprintf("before %s the group waited for its members for at least %s%s", generationOf(r), about.Duration(r.waited), h.bound(r.before)))
		found := false
		for _, d := range departures {
			if d.round == r && d.how == howDropped {
				who[d.member.ID] = d.member.MemberRef
				v.Evidence = append(v.Evidence, d.why...)
				if d.sure == Certain {
					v.Sure = Certain
				}
				found, isDropped = true, true
				v.takes(r, d.returned)
			}
		}
		if !found {
			h.lateBySigns(r, who, v)
		}
	}
	h.alsoDropped(departures, who, v)
	if w := h.waiting(); w != nil {
		last := h.looks[len(h.looks)-1]
		before := last.Look
		if w.before != nil {
			before = w.before
		}
		waits++
		longest = max(longest, w.preparing())
		v.quote(w.from, SourcePoll, fmt.Sprintf("the group has waited for its members since then, for at least %s%s", about.Duration(w.preparing()), h.bound(*before)))
		open := &round{at: last.At, waitedSince: w.from, before: *before, waited: w.preparing()}
		h.lateBySigns(open, who, v)
	}
	if waits == 0 {
		if waits = h.slowByCommits(who, v, &longest); waits == 0 {
			return h.slowReconciliation(departures)
		}
	}
	v.Members, v.Do = sortedRefs(who), h.advise(doRejoinSooner)
	if !isDropped && h.waiting() == nil {
		v.Do = unlessOften(waits >= fewestRepeated, "such slow batches are rare", v.Do)
	}
	if len(who) > 0 {
		v.Says = fmt.Sprintf("The group waited up to %s for %s to rejoin, %s.", about.Duration(longest), namedAll(v.Members), times(waits))
	} else {
		v.Sure = Possible
		v.Says = fmt.Sprintf("The group waited up to %s for a member to rejoin, %s; the member could not be identified.", about.Duration(longest), times(waits))
	}
	return []*finding{v}
}

// alsoDropped assumes that a member that was dropped once went away for the same reason at
// other times, if no reason was seen.
func (h *history) alsoDropped(departures []*departure, dropped map[string]watch.MemberRef, v *finding) {
	names := map[who]bool{}
	for _, ref := range dropped {
		names[whoIs(ref)] = true
	}
	for _, d := range departures {
		if d.how != howUnknown || !names[whoIs(d.member.MemberRef)] || d.round.alike(d.member) > 1 {
			continue
		}
		d.how = howDropped
		v.takes(d.round, d.returned)
	}
}

func (h *history) bound(g watch.Group) string {
	if longest := h.longestRebalance(g); longest > 0 {
		return fmt.Sprintf("; it waits up to %s, the longest rebalance timeout", about.Duration(longest))
	}
	return ""
}

// waiting returns the wait for members that has not ended, or nil. If the wait had begun before
// the first look, the group may be starting: then it waits three seconds for each new member by
// default (group.initial.rebalance.delay.ms), so the wait counts only if no member joined for
// longer than Slow.
func (h *history) waiting() *wait {
	if len(h.waits) == 0 {
		return nil
	}
	w := &h.waits[len(h.waits)-1]
	if w.over || w.preparing() < h.limits.Slow || w.completing() > w.preparing() {
		return nil
	}
	if starts := w.before == nil || len(w.before.Members) == 0; starts && w.still < h.limits.Slow {
		return nil
	}
	return w
}

// lateBySigns finds out which member was late, by members' logs, or by commits while the others
// waited.
func (h *history) lateBySigns(r *round, who map[string]watch.MemberRef, v *finding) {
	members := byID(r.before)
	until := cmp.Or(r.allJoined, r.at.Add(time.Second)) // later events belong to the next round
	joins := map[string]*Observation{}                  // the last one of each member
	for i := firstFrom(h.said, r.waitedSince.Add(-time.Second)); i < len(h.said) && !h.said[i].At.After(until); i++ {
		o := &h.said[i]
		if _, ok := members[o.Said.Member]; ok && o.Said.Kind == "joining" {
			joins[o.Said.Member] = o
		}
	}
	inOrder := slices.SortedFunc(maps.Values(joins), func(a, b *Observation) int { return a.At.Compare(b.At) })
	var last *Observation
	since := r.waitedSince
	if n := len(inOrder); n > 0 {
		last = inOrder[n-1]
		// If most members were late, no single one was the reason.
		if usual := inOrder[(n-1)/2].At; n > 1 && usual.After(since) {
			since = usual
		}
	}
	if last != nil && last.At.Sub(since) >= h.limits.Slow/2 {
		who[last.Said.Member] = members[last.Said.Member].MemberRef
		h.late = append(h.late, lateness{last.Said.Member, Span{r.waitedSince, last.At}})
		v.Sure = Certain
		v.quote(last.At, SourceMember, fmt.Sprintf("%s was the last to report joining, %s after the group began to wait", named(members[last.Said.Member].MemberRef), about.Duration(last.At.Sub(r.waitedSince))))
		return
	}
	if r.waitedSince.IsZero() {
		return
	}
	h.lateByCommits(r, who, v)
}

// lateByCommits finds out which member was late, by commits. A member that has joined again
// commits nothing until the group is stable, and a member that takes long between two polls
// commits rarely.
func (h *history) lateByCommits(r *round, who map[string]watch.MemberRef, v *finding) {
	counted := 0
	var active, busy []watch.Member
	texts := map[string]string{}
	var usually []time.Duration
	longest := map[string]time.Duration{}
	for _, m := range r.before.Members {
		times := h.commitTimes(m, r)
		if len(times) < 2 {
			continue // it may have nothing to commit
		}
		counted++
		if last := times[len(times)-1]; last.Sub(r.waitedSince) > max(r.waited/3, time.Second) {
			active = append(active, m)
			texts[m.ID] = fmt.Sprintf("%s still committed %s after the group began to wait", named(m.MemberRef), about.Duration(last.Sub(r.waitedSince)))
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
				texts[m.ID] = fmt.Sprintf("%s committed nothing for up to %s at a time, while most others committed every %s: it is slow between polls", named(m.MemberRef), about.Duration(gap), about.Duration(others))
			}
		}
		late = busy
	}
	if len(late) == 0 || 2*len(late) > counted {
		return
	}
	for _, m := range late {
		who[m.ID] = m.MemberRef
		h.late = append(h.late, lateness{m.ID, Span{r.waitedSince, r.at}})
		v.quote(r.at, h.commitSource(), texts[m.ID])
	}
}

func isEager(assignor string) bool {
	switch assignor {
	case "range", "roundrobin", "sticky":
		return true
	}
	return false
}

// slowByCommits finds rounds before which some members committed long after others had stopped,
// if the coordinator was not asked during that time.
func (h *history) slowByCommits(who map[string]watch.MemberRef, v *finding, longest *time.Duration) int {
	found := 0
	for _, r := range h.rounds {
		if r.before.Assignor == nil || !isEager(*r.before.Assignor) || r.source != SourceLog || !r.waitedSince.IsZero() || h.lookedBefore(r) {
			continue
		}
		var early, late time.Time
		var first, slowest watch.Member
		var every time.Duration
		counted := 0
		for _, m := range r.before.Members {
			times := h.commitTimes(m, r)
			if r.is(m.ID) == nil || len(times) < 4 {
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
			early = r.previous.at // no round waits before the last one has ended
		}
		gap := late.Sub(early)
		if counted < 2 || gap < h.limits.Slow || gap < 4*every || h.whyNotIdle(first, r, stopped, late.Sub(stopped)) == "" {
			continue // the others may have had nothing to commit
		}
		found++
		v.Prolongs++
		*longest = max(*longest, gap)
		who[slowest.ID] = slowest.MemberRef
		h.late = append(h.late, lateness{slowest.ID, Span{early, late}})
		v.quote(late, SourceLog, fmt.Sprintf("before %s, %s continued to commit for %s after another member had stopped%s", generationOf(r), named(slowest.MemberRef), about.Duration(gap), h.bound(r.before)))
	}
	return found
}

// lookedBefore reports whether the coordinator was asked shortly before the round.
func (h *history) lookedBefore(r *round) bool {
	return slices.ContainsFunc(h.looks, func(o Observation) bool {
		return o.At.Before(r.at) && r.at.Sub(o.At) < h.limits.Slow
	})
}
