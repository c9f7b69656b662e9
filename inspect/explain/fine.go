package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
)

// fine writes the verdict for a group without other findings.
func fine(h *history, ordinary *finding, routine []*rebalance, departures []*departure) {
	v := ordinary
	var state string
	if n := len(h.polls); n > 0 {
		poll := h.polls[n-1]
		state = poll.Look.State
		v.quote(poll.At, SourcePoll, fmt.Sprintf("the group is %s, with %s", state, many(len(poll.Look.Members), "member")))
	}
	f := outcomesOf(h, routine, departures)
	for _, r := range routine {
		v.quote(r.at, r.source, generationOf(r)+": "+f.changes(r))
	}
	commits := 0
	for _, all := range h.commits {
		commits += len(all)
	}
	if commits > 0 {
		v.quote(h.all[0].At, h.commitSource(), "the observations begin; they include "+many(commits, "commit"))
	}
	threshold := h.limits.Slow
	if n := len(h.polls); n > 0 && h.polls[n-1].Look.Type != "classic" {
		threshold += defaultHeartbeat // members learn of a change from their next heartbeat
	}
	if n := len(h.waits); n > 0 && !h.waits[n-1].over && h.waits[n-1].to.Sub(h.waits[n-1].from) >= threshold {
		w := h.waits[n-1]
		v.Sure = Possible
		if w.completing() == 0 && w.preparing() > 0 && w.longestQuiet < h.limits.Slow && len(w.members) > 1 {
			v.Says = "Members are joining one after another, and the group is waiting for them."
			v.Do = doAwaitDeployment
			return
		}
		v.Cause = Unexplained
		v.Says = fmt.Sprintf("The group has not been stable for at least %s, for an unknown reason.", about.Duration(w.to.Sub(w.from)))
		v.Do = h.advise(doObserveWithLogs)
		return
	}
	absent := slices.ContainsFunc(h.all, func(o Observation) bool { return o.Absent })
	polled := time.Duration(0)
	if n := len(h.polls); n > 0 {
		polled = h.polls[n-1].At.Sub(h.polls[0].At)
	}
	switch {
	case len(h.polls) == 0 && absent:
		v.Cause = Empty
		v.Says = "The group does not exist."
		v.Do = doCheckName
	case state == "Empty" && len(routine) == 0:
		v.Cause = Empty
		v.Says = "The group has no members."
		v.Do = doStartMembers
	case len(h.rebalances) == 0 && len(h.polls)+len(h.commits) == 0 && !h.isLogged && !h.isReported:
		v.Cause, v.Sure = Unexplained, Possible
		v.Says = "There are no observations of the group."
		v.Do = doAllowLog
	case len(h.rebalances) == 0 && len(h.waits) > 0:
		v.Says = "The group completed a rebalance that was already in progress."
	case len(h.rebalances) == 0 && !h.isLogged && !h.isReported && polled < pollInterval:
		v.Sure = Possible
		v.Says = "The group was polled only once, so it is unknown whether it rebalances."
		v.Do = doAllowLog
	case len(h.rebalances) == 0:
		if h.isLogged || h.isReported {
			polled = h.all[len(h.all)-1].At.Sub(h.all[0].At)
		}
		v.Says = fmt.Sprintf("The group did not rebalance in %s.", about.Duration(polled))
	default:
		summarize(h, f, v)
	}
	if v.Cause == Fine {
		addLosses(h, v)
	}
	if n := len(h.polls); v.Cause == Fine && n > 0 && !h.polls[n-1].Look.Settled() {
		v.Sure = Possible
		v.Says += " It was still rebalancing at the end."
		v.Do = doWatch
	}
}

// maxOrdinary is how many ordinary rebalances need no explanation.
const maxOrdinary = 6
