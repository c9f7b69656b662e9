package explain

import (
	"fmt"
	"slices"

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

// detectLiveResets claims the rebalances that pause and resume the group for a live reset, unless a real
// member also joined or left in them.
func detectLiveResets(h *history, resetters map[string]bool) []*finding {
	v := find(LiveReset, Certain, doNothingForReset)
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
				v.quote(r.at, r.source, fmt.Sprintf("%s: %s paused the group to reset its offsets", generationOf(r), describeClient(m.MemberRef)))
			}
			members[m.ID] = m.MemberRef
			v.claim(r)
		}
	}
	if v.Explains == 0 {
		return nil
	}
	v.Members = sortedRefs(members)
	v.Says = fmt.Sprintf("The group was paused %s for a live offset reset.", times(len(members)))
	return []*finding{v}
}
