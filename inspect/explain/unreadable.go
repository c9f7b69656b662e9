package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
	"github.com/groupkit/groupkit/inspect/watch"
)

// detectUnreadable finds members whose metadata cannot be decoded. Without direct
// evidence, it looks for an assignor that has kept failing since a member
// joined.
func detectUnreadable(h *history) []*finding {
	if verdict := detectUndecoded(h, true); verdict != nil {
		return []*finding{verdict}
	}
	i := slices.IndexFunc(h.waits, wait.assignorFails)
	if i < 0 {
		return nil
	}
	verdict := newFinding(UnreadableMetadata, failureConfidence(h, h.waits[i]), h.advise(adviceRepair))
	describeFailingAssignor(verdict, h.waits[i])
	return []*finding{verdict}
}

// failureConfidence returns the confidence that the assignor failed during a wait.
func failureConfidence(h *history, w wait) Sureness {
	isBrief := w.failedSyncs() < minFailedSyncs && w.completing() < longUnsettled
	mayBeSlowLeader := w.failedSyncs() == 0 && !outlasts(h, w)
	if isBrief || mayBeSlowLeader {
		return Possible
	}
	return Likely
}

func describeFailingAssignor(verdict *finding, w wait) {
	suspects := w.newcomers()
	verdict.Members = sortedRefs(suspects)
	if w.failedSyncs() == 0 {
		verdict.addEvidence(w.from, SourcePoll, fmt.Sprintf("all members had joined by then, but no assignment arrived for at least %s; a leader whose assignor ran that long would be evicted for missing heartbeats", about.Duration(w.completing())))
	} else {
		verdict.addEvidence(w.from, SourcePoll, fmt.Sprintf("since then the group went from CompletingRebalance back to PreparingRebalance %s without becoming stable: members join, but the leader's assignor fails", times(w.failedSyncs())))
	}
	if w.before != nil && len(suspects) > 0 {
		verdict.addEvidence(w.from, SourcePoll, fmt.Sprintf("it began when %s joined", memberNames(verdict.Members)))
		verdict.Says = fmt.Sprintf("The leader's assignor has been failing since %s joined: most likely it cannot decode the metadata of %s.", memberNames(verdict.Members), plural(len(verdict.Members), "that member", "those members"))
	} else {
		verdict.Says = "The leader's assignor keeps failing: most likely it cannot decode a member's metadata."
	}
}

// minFailedSyncs is how many failed assignments rule out a coincidence.
const minFailedSyncs = 3

// longUnsettled is how long a group must be unstable for fewer than
// minFailedSyncs failures to count. Clients back off between attempts.
const longUnsettled = 10 * time.Second

// outlasts reports whether the group waited for an assignment well beyond the
// session timeout, which would have evicted a leader that was merely slow.
func outlasts(h *history, w wait) bool {
	var longest time.Duration
	for id := range w.members {
		longest = max(longest, h.timeouts[id].session)
	}
	return longest > 0 && w.completing() > longest*3/2
}

// assignorFails reports whether the leader's assignor failed and forced the
// members to rejoin.
func (w wait) assignorFails() bool {
	failedSyncs := w.failedSyncs()
	unsettled := w.to.Sub(w.from)
	if failedSyncs < minFailedSyncs && w.before != nil && len(w.newcomers()) == 0 {
		return false // the leader decoded the same members before
	}
	again := failedSyncs > 0 && (failedSyncs >= minFailedSyncs || unsettled >= longUnsettled) && w.completing() >= w.preparing()
	return again || w.noAssignment()
}

// noAssignment reports whether no assignment arrived for a long time after a
// new member joined. Polls can miss the brief rejoin phases.
func (w wait) noAssignment() bool { return w.completing() >= longUnsettled && len(w.newcomers()) > 0 }

// newcomers returns the members that were not in the group before, under any
// ID.
func (w wait) newcomers() map[string]watch.MemberRef {
	found := map[string]watch.MemberRef{}
	for id, m := range w.members {
		if w.before != nil && slices.ContainsFunc(w.before.Members, func(b watch.Member) bool { return identityOf(b.MemberRef) == identityOf(m.MemberRef) }) {
			continue // an existing client, possibly with a new member ID
		}
		found[id] = m.MemberRef
	}
	return found
}
