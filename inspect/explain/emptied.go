package explain

import (
	"fmt"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
)

// markIfEmptied reports whether the last members have left, and if so turns the
// ordinary finding into [Empty]: nothing is consumed, even if they all left
// gracefully. It returns false if another finding explains their departure.
func markIfEmptied(h *history, ordinary *finding, departures []*departure) bool {
	if len(h.polls) == 0 || len(h.rebalances) == 0 {
		return false
	}
	poll := h.polls[len(h.polls)-1]
	last := h.rebalances[len(h.rebalances)-1]
	if poll.Look.State != "Empty" || last.claimedBy != ordinary || len(last.after.Members) > 0 || len(last.left) == 0 {
		return false
	}
	gone := refsOf(last.left)
	verdict := ordinary
	verdict.Cause = Empty
	verdict.Sure = Certain
	verdict.Do = adviceStartAgain
	verdict.Says = fmt.Sprintf("The group has had no members for %s: the last %s, %s, went away.",
		about.Duration(poll.At.Sub(last.at)), plural(len(gone), "one", "ones"), memberNames(gone))
	verdict.Evidence, verdict.Members = nil, gone
	for _, d := range departures {
		if d.rebalance == last {
			verdict.Evidence = append(verdict.Evidence, d.evidence...)
		}
	}
	verdict.addEvidence(last.at, last.source, generationOf(last)+": "+describeChanges(last))
	return true
}
