package explain

import (
	"fmt"
	"slices"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
)

// describeHealthy writes the verdict for a group without other findings.
func describeHealthy(h *history, ordinary *finding, routine []*rebalance, departures []*departure) {
	verdict := ordinary
	var state string
	if n := len(h.polls); n > 0 {
		poll := h.polls[n-1]
		state = poll.Look.State
		verdict.addEvidence(poll.At, SourcePoll, fmt.Sprintf("the group is %s, with %s", state, countNoun(len(poll.Look.Members), "member")))
	} else if h.endsWithoutMembers() {
		state = "Empty"
	}
	f := outcomesOf(h, routine, departures)
	for _, r := range routine {
		verdict.addEvidence(r.at, r.source, generationOf(r)+": "+f.changes(r))
	}
	commits := 0
	for _, all := range h.commits {
		commits += len(all)
	}
	if commits > 0 {
		verdict.addEvidence(h.all[0].At, h.commitSource(), "the observations begin; they include "+countNoun(commits, "commit"))
	}
	threshold := h.limits.Slow
	if n := len(h.polls); n > 0 && h.polls[n-1].Look.Type != "classic" {
		threshold += defaultHeartbeat // members learn of a change from their next heartbeat
	}
	if n := len(h.waits); n > 0 && !h.waits[n-1].over && h.waits[n-1].to.Sub(h.waits[n-1].from) >= threshold {
		w := h.waits[n-1]
		verdict.Sure = Possible
		if w.completing() == 0 && w.preparing() > 0 && w.longestQuiet < h.limits.Slow && len(w.members) > 1 {
			verdict.Says = "Members are joining one after another, and the group is waiting for them."
			verdict.Do = h.advise(adviceAwaitDeployment)
			return
		}
		verdict.Cause = Unexplained
		verdict.Says = fmt.Sprintf("The group has not been stable for at least %s, for an unknown reason.", about.Duration(w.to.Sub(w.from)))
		verdict.Do = h.advise(adviceObserveWithLogs)
		return
	}
	absent := slices.ContainsFunc(h.all, func(o Observation) bool { return o.Absent })
	polled := h.polledFor()
	switch {
	case len(h.polls) == 0 && absent:
		verdict.Cause = Empty
		verdict.Says = "The group does not exist."
		verdict.Do = adviceCheckName
	case state == "Empty" && len(routine) == 0:
		verdict.Cause = Empty
		verdict.Says = "The group has no members."
		verdict.Do = h.advise(adviceStartMembers)
	case len(h.rebalances) == 0 && len(h.polls)+len(h.commits) == 0 && !h.isLogged && !h.isReported:
		verdict.Cause, verdict.Sure = Unexplained, Possible
		verdict.Says = "There are no observations of the group."
		verdict.Do = h.advise(adviceAllowLog)
	case len(h.rebalances) == 0 && h.survivor != nil:
		verdict.Says = "The group rebalanced at least once."
	case len(h.rebalances) == 0 && len(h.waits) > 0:
		verdict.Says = "The group completed a rebalance that was already in progress."
	case len(h.rebalances) == 0 && !h.isLogged && !h.isReported && polled < pollInterval:
		verdict.Sure = Possible
		verdict.Says = "The group was polled only once, so it is unknown whether it rebalances."
		verdict.Do = h.advise(adviceAllowLog)
	case len(h.rebalances) == 0:
		if h.isLogged || h.isReported {
			polled = h.all[len(h.all)-1].At.Sub(h.all[0].At)
		}
		if len(h.polls) == 0 { // a past period, whose last generation may be much older
			polled = h.period.To.Sub(h.period.From)
		}
		verdict.Says = fmt.Sprintf("The group did not rebalance in %s.", about.Duration(polled))
	default:
		summarize(h, f, verdict)
		if h.hidesRebalances() {
			verdict.Says += " Further rebalances may be missing."
		}
	}
	if verdict.Cause == Fine {
		citeRestarts(h, verdict)
		addLosses(h, verdict)
	}
	if n := len(h.polls); verdict.Cause == Fine && n > 0 && !h.polls[n-1].Look.Settled() {
		verdict.Sure = Possible
		verdict.Says += " It was still rebalancing at the end."
		verdict.Do = h.advise(adviceWatch)
	}
}

// endsWithoutMembers reports whether the group's last record has no members.
func (h *history) endsWithoutMembers() bool {
	for _, o := range slices.Backward(h.all) {
		if o.Record != nil {
			return len(o.Record.Members) == 0
		}
	}
	return false
}

// maxOrdinary is how many ordinary rebalances need no explanation.
const maxOrdinary = 6
