package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

const (
	// replacedWithin is the longest time between a departure and the arrival of
	// its replacement, in either order.
	replacedWithin = time.Minute
	// minReplacements is how many replacements rule out a coincidence.
	minReplacements = 3
)

// replacement pairs a departure with the arrival of a differently named member.
type replacement struct {
	*departure
	id     string // the new member's ID
	joined *rebalance
}

// detectReplacements finds deployments in which new members have new names, like the pods of a
// Kubernetes Deployment.
func detectReplacements(h *history, departures []*departure) *finding {
	pairs := replacements(h, departures)
	if len(pairs) < minReplacements {
		return nil
	}
	// An autoscaler also adds and removes members, but rarely in equal numbers.
	first := pairs[0].rebalance.at.Add(-replacedWithin)
	last := pairs[len(pairs)-1].rebalance.at.Add(replacedWithin)
	joined, left := 0, 0
	for _, r := range h.rebalances {
		if !r.at.Before(first) && !r.at.After(last) {
			joined += len(r.joined)
			left += len(r.left)
		}
	}
	if 2*len(pairs) < max(joined, left) {
		return nil
	}
	verdict := newFinding(RollingRestart, Possible, h.advise(adviceBeStatic))
	if h.software == consumers {
		verdict.Do = h.advise(adviceBeStaticInPlace)
	}
	members := map[string]watch.MemberRef{}
	var at []time.Time
	taken := map[*rebalance]bool{}
	for _, p := range pairs {
		members[p.member.ID] = p.member.MemberRef
		at = append(at, p.rebalance.at)
		taken[p.joined], taken[p.rebalance] = true, true
		verdict.addEvidence(p.rebalance.at, p.rebalance.source, generationOf(p.rebalance)+": "+describeChanges(p.rebalance))
		if p.joined != p.rebalance {
			verdict.addEvidence(p.joined.at, p.joined.source, generationOf(p.joined)+": "+describeChanges(p.joined))
		}
	}
	for r := range taken {
		verdict.claim(r)
	}
	verdict.Members = sortedRefs(members)
	verdict.Says = fmt.Sprintf("%s were replaced by members with other names, %s, with %s: most likely a deployment, or a drained node.", countNoun(len(at), "member"), describeSpan(at), countNoun(verdict.Explains, "rebalance"))
	return verdict
}

// replacements pairs departures with differently named members that joined at
// about the same time. To exclude autoscaling, the new member must remain, or
// be replaced in turn by a later deployment.
func replacements(h *history, departures []*departure) []replacement {
	var pairs []replacement
	taken := map[string]bool{}
	for _, d := range departures {
		isShortLived := d.began != nil && d.rebalance.at.Sub(d.began.at) <= replacedWithin
		if d.rebalance.claimedBy != nil || d.returned != nil || d.kind == departureReplaced || isShortLived {
			continue
		}
		for _, r := range h.rebalances {
			if len(r.before.Members) == 0 || r.claimedBy != nil || r.apart(d.rebalance) > replacedWithin {
				continue
			}
			i := slices.IndexFunc(r.joined, func(m watch.Member) bool { return !taken[m.ID] && m.ID != d.member.ID })
			if i >= 0 {
				taken[r.joined[i].ID] = true
				pairs = append(pairs, replacement{d, r.joined[i].ID, r})
				break
			}
		}
	}
	if len(pairs) == 0 {
		return nil
	}
	stays := map[string]bool{}
	for _, m := range beforeShutdown(h).after.Members {
		stays[m.ID] = true
	}
	var valid []replacement
	for _, p := range slices.Backward(pairs) {
		if stays[p.id] {
			stays[p.member.ID] = true
			valid = append(valid, p)
		}
	}
	slices.Reverse(valid)
	return valid
}

// beforeShutdown returns the last rebalance or, if all members have left since,
// the last one in which a member joined.
func beforeShutdown(h *history) *rebalance {
	i := len(h.rebalances) - 1
	if len(h.rebalances[i].after.Members) == 0 {
		for i > 0 && len(h.rebalances[i].joined) == 0 {
			i--
		}
	}
	return h.rebalances[i]
}
