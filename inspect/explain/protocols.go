package explain

import (
	"fmt"
	"slices"
	"strings"
)

// detectProtocols finds clients rejected for their protocols, and groups that
// alternate between assignors.
func detectProtocols(h *history) []*finding {
	var found []*finding
	if rejected := rejectionsWith(h, isRejectedForProtocol); len(rejected) > 0 {
		verdict := newFinding(ProtocolMismatch, rejected.confidence(h), adviceOnProtocols(h, countCandidates(rejected) > 0))
		describeProtocolRejections(h, verdict, rejected)
		found = append(found, verdict)
	}
	if changes := assignorChanges(h); returnsToAnAssignor(changes) {
		verdict := newFinding(ProtocolMismatch, Likely, h.advise(advicePreferTheSame))
		verdict.claim(changes...)
		describeAssignorChanges(verdict, changes)
		found = append(found, verdict)
	}
	return found
}

func isRejectedForProtocol(text string) bool {
	return strings.Contains(text, "INCONSISTENT_GROUP_PROTOCOL")
}

// countCandidates counts the rejections of clients that tried to join an election.
func countCandidates(rejected rejections) (n int) {
	for _, o := range rejected {
		if o.Said.inElection() {
			n++
		}
	}
	return n
}

func assignorChanges(h *history) []*rebalance {
	var changes []*rebalance
	for _, r := range h.rebalances {
		if r.changesAssignor() {
			changes = append(changes, r)
		}
	}
	return changes
}

func (r *rebalance) changesAssignor() bool {
	isComparable := r.before.Type == r.after.Type && r.before.Assignor != nil && r.after.Assignor != nil
	return isComparable && *r.before.Assignor != *r.after.Assignor
}

// returnsToAnAssignor reports whether the group went back to an assignor that it had left. A change that lasts is a roll-out.
func returnsToAnAssignor(changes []*rebalance) bool {
	left := map[string]bool{}
	for _, r := range changes {
		left[*r.before.Assignor] = true
		if left[*r.after.Assignor] {
			return true
		}
	}
	return false
}

// lastAssignor returns the last assignor that a poll showed, or "".
func (obs *observations) lastAssignor() string {
	for _, o := range slices.Backward(obs.polls) {
		if o.Look.Assignor != nil {
			return *o.Look.Assignor
		}
	}
	return ""
}

func describeProtocolRejections(h *history, verdict *finding, rejected rejections) {
	rejected.quote(verdict)
	if assignor := h.lastAssignor(); assignor != "" {
		verdict.addEvidence(h.polls[len(h.polls)-1].At, SourcePoll, fmt.Sprintf("the group uses the protocol %q", assignor))
	}
	n := len(verdict.Members)
	verb := plural(n, "is", "are")
	if verdict.Sure == Possible {
		verb = plural(n, "was", "were")
	}
	reason := plural(n, "it has", "they have") + " no protocol in common with the group"
	if countCandidates(rejected) == len(rejected) {
		reason = "the group with this name is not an election"
	}
	verdict.Says = upperFirst(fmt.Sprintf("%s %s rejected: %s.", memberNames(verdict.Members), verb, reason))
}

func describeAssignorChanges(verdict *finding, changes []*rebalance) {
	for _, r := range changes {
		verdict.addEvidence(r.at, r.source, fmt.Sprintf("%s: the assignor changed from %q to %q; %s", generationOf(r), *r.before.Assignor, *r.after.Assignor, describeChanges(r)))
	}
	verdict.Says = fmt.Sprintf("The group changed its assignor %s: its members prefer different assignors.", times(len(changes)))
}
