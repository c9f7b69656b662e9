package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// findResetters returns the IDs of the clients that joined only to reset the group's offsets.
func findResetters(h *history) map[string]bool {
	ids := map[string]bool{}
	for _, o := range h.all {
		var members []watch.Member
		switch {
		case o.Record != nil:
			members = o.Record.Members
		case o.Look != nil:
			members = o.Look.Members
		}
		for i := range members {
			if members[i].Resetting {
				ids[members[i].ID] = true
			}
		}
	}
	return ids
}

// lastReset returns the last time at which the group's offsets could be reset, because it was paused
// or empty, or zero.
func lastReset(h *history) time.Time {
	allows := func(members []watch.Member) bool {
		return len(members) == 0 || slices.ContainsFunc(members, func(m watch.Member) bool { return m.Resetting })
	}
	for _, o := range slices.Backward(h.all) {
		recordAllows := o.Record != nil && allows(o.Record.Members)
		pollAllows := o.Look != nil && allows(o.Look.Members)
		if recordAllows || pollAllows {
			return o.At
		}
	}
	return time.Time{}
}

// failsAfterReset reports whether a backlog's owner has failed on its records since a recent reset.
// A reset restarts the backlog's wait, although it may have fixed nothing.
func failsAfterReset(h *history, b *Backlog, reset time.Time) bool {
	if b.Owner == nil || reset.IsZero() || !isRecent(h, reset) {
		return false
	}
	report := reportOn(h, b)
	return report != nil && report.At.After(reset) && report.Said.Member == b.Owner.ID && (report.Said.Records > 0 || report.Said.Reason == "handler-failing")
}

// detectLiveResets claims the rebalances that pause and resume the group for a live reset, unless a real
// member also joined or left in them.
func detectLiveResets(h *history, resetters map[string]bool) []*finding {
	verdict := newFinding(LiveReset, Certain, adviceNothingForReset)
	is := func(m watch.Member) bool { return resetters[m.ID] }
	isOther := func(m watch.Member) bool { return !resetters[m.ID] }
	members := map[string]watch.MemberRef{}
	for _, r := range h.rebalances {
		if len(resetters) == 0 || slices.ContainsFunc(r.joined, isOther) || slices.ContainsFunc(r.left, isOther) {
			continue
		}
		for _, m := range slices.Concat(r.before.Members, r.after.Members) {
			if !is(m) {
				continue
			}
			if _, known := members[m.ID]; !known {
				verdict.addEvidence(r.at, r.source, fmt.Sprintf("%s: %s paused the group to reset its offsets", generationOf(r), describeClient(m.MemberRef)))
			}
			members[m.ID] = m.MemberRef
			verdict.claim(r)
		}
	}
	if verdict.Explains == 0 {
		return nil
	}
	verdict.Members = sortedRefs(members)
	verdict.Says = fmt.Sprintf("The group was paused %s for a live offset reset.", times(len(members)))
	return []*finding{verdict}
}
