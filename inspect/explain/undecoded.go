package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// detectUndecoded finds members with undecodable metadata: current members if present
// is true, and otherwise former ones. It returns nil if there are none.
func detectUndecoded(h *history, present bool) *finding {
	bad := map[string]watch.MemberRef{}
	verdict := newFinding(UnreadableMetadata, Certain, h.advise(adviceRepair))
	currentIDs := h.present()
	wanted := func(id string) bool {
		_, known := bad[id]
		return !known && (currentIDs == nil || currentIDs[id]) == present
	}
	observe := func(at time.Time, source Source, g []watch.Member) {
		for _, m := range g {
			if m.Unreadable != "" && wanted(m.ID) {
				bad[m.ID] = m.MemberRef
				verdict.addEvidence(at, source, fmt.Sprintf("%s (%s): %s", memberName(m.MemberRef), describeClient(m.MemberRef), m.Unreadable))
			}
		}
	}
	for _, o := range h.all {
		switch {
		case o.Look != nil:
			observe(o.At, o.Source, o.Look.Members)
		case o.Record != nil:
			observe(o.At, o.Source, o.Record.Members)
		case o.Said != nil && o.Said.Kind == eventIsolated && o.Said.Subject != "" && wanted(o.Said.Subject):
			bad[o.Said.Subject] = watch.MemberRef{ID: o.Said.Subject}
			verdict.addEvidence(o.At, o.Source, fmt.Sprintf("the leader %q isolated %q: %s", o.Said.Member, o.Said.Subject, o.Said.Error))
		}
	}
	if len(bad) == 0 {
		return nil
	}
	verdict.Members = sortedRefs(bad)
	verdict.Says = fmt.Sprintf("The metadata of %s cannot be decoded.", memberNames(verdict.Members))
	if !present {
		verdict.Sure = Possible
		verdict.Says = fmt.Sprintf("The metadata of %s could not be decoded; %s gone.", memberNames(verdict.Members), plural(len(bad), "it is", "they are"))
		verdict.Do = h.advise(adviceCheckBeforeReturn)
		isBad := func(m watch.Member) bool { _, is := bad[m.ID]; return is }
		for _, r := range h.rebalances {
			if r.claimedBy == nil && (slices.ContainsFunc(r.joined, isBad) || slices.ContainsFunc(r.left, isBad)) {
				verdict.claim(r)
				verdict.addEvidence(r.at, r.source, generationOf(r)+": "+describeChanges(r))
			}
		}
	}
	return verdict
}

// present returns the member IDs in the last observation of the group, or nil
// if there is none.
func (obs *observations) present() map[string]bool {
	for _, o := range slices.Backward(obs.all) {
		members := []watch.Member(nil)
		switch {
		case o.Look != nil:
			members = o.Look.Members
		case o.Record != nil:
			members = o.Record.Members
		case !o.Absent:
			continue
		}
		present := map[string]bool{}
		for _, m := range members {
			present[m.ID] = true
		}
		return present
	}
	return nil
}
