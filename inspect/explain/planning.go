package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
	"github.com/groupkit/groupkit/inspect/watch"
)

// planning is the time in which a leader made a plan, by its log.
type planning struct {
	member     string
	generation int32
	from, to   time.Time
}

// slowPlannings returns the plans that took long, by leaders' logs, including those of
// generations that never came to be.
func (h *history) slowPlannings() []planning {
	var all []planning
	elected := map[string]planning{}
	for _, o := range h.said {
		s := o.Said
		if s.Member == "" {
			continue
		}
		switch s.Kind {
		case "elected":
			elected[s.Member] = planning{s.Member, s.Generation, o.At, o.At}
		case "planned":
			p, ok := elected[s.Member]
			delete(elected, s.Member)
			if p.to = o.At; ok && p.generation == s.Generation && p.to.Sub(p.from) >= h.limits.SlowPlan {
				all = append(all, p)
			}
		}
	}
	return all
}

// waitedForPlanner reports whether, before the round, the group waited for a leader that was
// still planning the previous generation. Another member's joining had ended that generation.
func (h *history) waitedForPlanner(r *round) bool {
	for _, p := range h.plannings {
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

// wasPlanning reports whether the member was the leader, and the group waited for its plan when
// it went away. That wait ends when the leader leaves or its session ends.
func (h *history) wasPlanning(d *departure) bool {
	w := h.waitOf(d.round)
	leader, session := d.round.before.Leader, h.sessionOf(d.member)
	if w == nil || leader == nil || *leader != d.member.ID || session == 0 || w.planFails() || w.completing() < session*8/10 {
		return false
	}
	d.how, d.sure = howExpired, Likely
	d.quote(w.from, SourcePoll, fmt.Sprintf("all members had joined; the group waited for the assignment from its leader, %s, for at least %s and continued without it; its session timeout is %s", named(d.member.MemberRef), about.Duration(w.completing()), about.Duration(session)))
	return true
}

// slowPlans finds plans that took long.
func (h *history) slowPlans() []*finding {
	v := find(SlowPlan, Certain, "")
	who := map[string]watch.MemberRef{}
	var longest time.Duration
	plans := 0
	for _, r := range h.rounds {
		if r.planned < h.limits.SlowPlan || r.failed {
			continue
		}
		longest = max(longest, r.planned)
		plans++
		v.Prolongs++
		leader := "the leader"
		if r.after.Leader != nil {
			if m := r.is(*r.after.Leader); m != nil {
				who[m.ID] = m.MemberRef
				h.late = append(h.late, lateness{m.ID, Span{r.at.Add(-r.planned), r.at}})
				leader = named(m.MemberRef)
			}
		}
		v.quote(r.at, r.source, fmt.Sprintf("%s: the assignment from %[3]s arrived %[2]s after all members had joined", generationOf(r), about.Duration(r.planned), leader))
	}
	for _, p := range h.plannings {
		if slices.ContainsFunc(h.rounds, func(r *round) bool {
			return r.after.Generation != nil && *r.after.Generation == p.generation && r.planned >= h.limits.SlowPlan
		}) {
			continue // is in the evidence already
		}
		ref := saidBy(*h.saidBy[p.member][0].Said)
		who[p.member] = ref
		h.late = append(h.late, lateness{p.member, Span{p.from, p.to}})
		longest = max(longest, p.to.Sub(p.from))
		plans++
		v.quote(p.from, SourceMember, fmt.Sprintf("%s took %[3]s to compute the assignment of generation %[2]d, according to its log", named(ref), p.generation, about.Duration(p.to.Sub(p.from))))
	}
	if !slices.ContainsFunc(h.waits, wait.planFails) {
		for _, w := range h.waits {
			// Waits that are over are rounds, except for one that had begun before the first
			// look.
			begun := w.over && w.before == nil && !h.isLogged
			if w.over && !begun || w.turns() > 0 || w.completing() < h.limits.SlowPlan {
				continue
			}
			longest = max(longest, w.completing())
			plans++
			v.Sure = Likely
			v.quote(w.from, SourcePoll, fmt.Sprintf("all members have joined, and the group has waited for the leader's assignment for at least %s", about.Duration(w.completing())))
		}
	}
	if plans == 0 {
		return nil
	}
	v.Members, v.Do = sortedRefs(who), unlessOften(plans >= fewestRepeated, "this is rare", h.advise(doPlanFaster))
	v.Says = fmt.Sprintf("The leader took up to %s to compute the assignment, %s.", about.Duration(longest), times(plans))
	return []*finding{v}
}
