package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
	"github.com/groupkit/groupkit/inspect/watch"
)

// assignorRun is one run of a leader's assignor, according to its log.
type assignorRun struct {
	member     string
	generation int32
	from, to   time.Time
}

// slowAssignorRuns returns the slow runs in leaders' logs, including those for
// generations that never completed.
func (obs *observations) slowAssignorRuns() []assignorRun {
	var all []assignorRun
	elected := map[string]assignorRun{}
	for _, o := range obs.events {
		s := o.Said
		if s.Member == "" {
			continue
		}
		switch s.Kind {
		case eventElected:
			elected[s.Member] = assignorRun{s.Member, s.Generation, o.At, o.At}
		case eventPlanned:
			p, ok := elected[s.Member]
			delete(elected, s.Member)
			p.to = o.At
			if ok && p.generation == s.Generation && p.to.Sub(p.from) >= obs.limits.SlowPlan {
				all = append(all, p)
			}
		}
	}
	return all
}

// waitedForAssignor reports whether most of the wait before r was for a leader
// still computing an earlier generation, which a new join had aborted.
func waitedForAssignor(h *history, r *rebalance) bool {
	for _, p := range h.assignorRuns {
		from, to := p.from, p.to
		if from.Before(r.waitedSince) {
			from = r.waitedSince
		}
		if to.After(r.at) {
			to = r.at
		}
		if to.Sub(from) >= r.waited/2 {
			return true
		}
	}
	return false
}

// wasAssigning reports whether the member was the leader, and the group waited
// for its assignment until its session expired.
func (c departureClassifier) wasAssigning(d *departure) bool {
	w := c.waitOf(d.rebalance)
	leader := d.rebalance.before.Leader
	session := c.sessionOf(d.member)
	if w == nil || leader == nil || *leader != d.member.ID || session == 0 || w.assignorFails() || w.completing() < session*8/10 {
		return false
	}
	d.kind, d.confidence = departureExpired, Likely
	d.addEvidence(w.from, SourcePoll, fmt.Sprintf("all members had joined; the group waited for the assignment from its leader, %s, for at least %s and continued without it; its session timeout is %s", memberName(d.member.MemberRef), about.Duration(w.completing()), about.Duration(session)))
	return true
}

// detectSlowAssignments finds slow assignor runs.
func detectSlowAssignments(h *history) []*finding {
	verdict := newFinding(SlowPlan, Certain, "")
	involved := map[string]watch.MemberRef{}
	var longest time.Duration
	plans := 0
	for _, r := range h.rebalances {
		if r.assignTime < h.limits.SlowPlan || r.failed {
			continue
		}
		longest = max(longest, r.assignTime)
		plans++
		verdict.Prolongs++
		leader := "the leader"
		if r.after.Leader != nil {
			if m := r.memberAfter(*r.after.Leader); m != nil {
				involved[m.ID] = m.MemberRef
				verdict.late = append(verdict.late, delay{m.ID, Span{r.at.Add(-r.assignTime), r.at}})
				leader = memberName(m.MemberRef)
			}
		}
		verdict.addEvidence(r.at, r.source, fmt.Sprintf("%s: the assignment from %[3]s arrived %[2]s after all members had joined", generationOf(r), about.Duration(r.assignTime), leader))
	}
	for _, p := range h.assignorRuns {
		if slices.ContainsFunc(h.rebalances, func(r *rebalance) bool {
			return r.after.Generation != nil && *r.after.Generation == p.generation && r.assignTime >= h.limits.SlowPlan
		}) {
			continue // already in the evidence
		}
		ref := refOf(*h.eventsBy[p.member][0].Said)
		involved[p.member] = ref
		verdict.late = append(verdict.late, delay{p.member, Span{p.from, p.to}})
		longest = max(longest, p.to.Sub(p.from))
		plans++
		verdict.addEvidence(p.from, SourceMember, fmt.Sprintf("%s took %[3]s to compute the assignment of generation %[2]d, according to its log", memberName(ref), p.generation, about.Duration(p.to.Sub(p.from))))
	}
	if !slices.ContainsFunc(h.waits, wait.assignorFails) {
		for _, w := range h.waits {
			// Completed waits were counted above, unless they began before the first
			// poll.
			begun := w.over && w.before == nil && !h.isLogged
			isCounted := w.over && !begun
			if isCounted || w.failedSyncs() > 0 || w.completing() < h.limits.SlowPlan {
				continue
			}
			longest = max(longest, w.completing())
			plans++
			verdict.Sure = Likely
			verdict.addEvidence(w.from, SourcePoll, fmt.Sprintf("all members have joined, and the group has waited for the leader's assignment for at least %s", about.Duration(w.completing())))
		}
	}
	if plans == 0 {
		return nil
	}
	verdict.Members = sortedRefs(involved)
	verdict.Do = unlessOften(plans >= minRepeats, "this is rare", h.advise(adviceAssignFaster))
	verdict.Says = fmt.Sprintf("The leader took up to %s to compute the assignment, %s.", about.Duration(longest), times(plans))
	return []*finding{verdict}
}
