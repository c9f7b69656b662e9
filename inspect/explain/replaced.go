package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

const (
	// replacedWithin is the longest time between a member's departure and the arrival, before or
	// after it, of the member with another name that takes its place.
	replacedWithin = time.Minute
	// fewestReplaced is how many such pairs are no accident.
	fewestReplaced = 3
)

// replacement is a member that went away while one of another name joined.
type replacement struct {
	*departure
	id     string // of the new member
	joined *round
}

// replacedByOthers finds deployments in which new members have new names, like the pods of a
// Kubernetes Deployment.
func (h *history) replacedByOthers(departures []*departure) *finding {
	pairs := h.replacements(departures)
	if len(pairs) < fewestReplaced {
		return nil
	}
	// An autoscaler adds and removes members, too, but rarely as many as it adds.
	first, last := pairs[0].round.at.Add(-replacedWithin), pairs[len(pairs)-1].round.at.Add(replacedWithin)
	joined, left := 0, 0
	for _, r := range h.rounds {
		if !r.at.Before(first) && !r.at.After(last) {
			joined += len(r.joined)
			left += len(r.left)
		}
	}
	if 2*len(pairs) < max(joined, left) {
		return nil
	}
	v := find(RollingRestart, Possible, h.advise(doBeStatic))
	if h.software == consumers {
		v.Do = h.advise(doBeStaticInPlace)
	}
	members := map[string]watch.MemberRef{}
	var at []time.Time
	taken := map[*round]bool{}
	for _, p := range pairs {
		members[p.member.ID] = p.member.MemberRef
		at = append(at, p.round.at)
		taken[p.joined], taken[p.round] = true, true
		v.quote(p.round.at, p.round.source, generationOf(p.round)+": "+changes(p.round))
		if p.joined != p.round {
			v.quote(p.joined.at, p.joined.source, generationOf(p.joined)+": "+changes(p.joined))
		}
	}
	for r := range taken {
		v.takes(r)
	}
	v.Members = sortedRefs(members)
	v.Says = fmt.Sprintf("%s were replaced by members with other names, %s, with %s: most likely a deployment, or a drained node.", many(len(at), "member"), within(at), many(v.Explains, "rebalance"))
	return v
}

// replacements pairs members that went away with members of other names that joined at about the
// same time. A new member has to stay, or to be replaced itself by a later deployment: an
// autoscaler removes what it has added.
func (h *history) replacements(departures []*departure) []replacement {
	var pairs []replacement
	taken := map[string]bool{}
	for _, d := range departures {
		if d.round.by != nil || d.returned != nil || d.how == howReplaced || d.began != nil && d.round.at.Sub(d.began.at) <= replacedWithin {
			continue
		}
		for _, r := range h.rounds {
			if len(r.before.Members) == 0 || r.by != nil || r.at.Sub(d.round.at).Abs() > replacedWithin {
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
	for _, m := range h.rounds[len(h.rounds)-1].after.Members {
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
