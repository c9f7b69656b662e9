package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// detectExpiredSessions finds members that were removed after a session timeout.
func detectExpiredSessions(h *history, departures []*departure) []*finding {
	verdict := newFinding(SessionExpired, Possible, "")
	expired := claimExpired(verdict, departures)
	if len(expired) == 0 {
		return nil
	}
	members := map[string]watch.MemberRef{}
	var removedAt []time.Time
	for _, d := range expired {
		members[d.member.ID] = d.member.MemberRef
		removedAt = append(removedAt, d.rebalance.at)
	}
	verdict.Members = sortedRefs(members)
	subject := memberNames(verdict.Members)
	if len(departuresByClient(expired)) == 1 {
		subject = describeClient(verdict.Members[0])
	}
	verdict.Says = fmt.Sprintf("The coordinator removed %s after a session timeout, %s.", subject, frequency(removedAt))
	verdict.Do = adviseOnExpired(h, expired)
	return []*finding{verdict}
}

// claimExpired returns the departures that the verdict explains, and adds their rebalances and evidence to it.
// The verdict is as sure as the surest of them.
func claimExpired(verdict *finding, departures []*departure) (expired []*departure) {
	for _, d := range departures {
		r := d.rebalance
		hasOtherCause := r.claimedBy != nil && r.claimedBy != verdict
		yields := hasOtherCause && d.confidence != Certain
		if d.kind != departureExpired || yields {
			continue
		}
		expired = append(expired, d)
		if d.confidence.rank() < verdict.Sure.rank() {
			verdict.Sure = d.confidence
		}
		verdict.Evidence = append(verdict.Evidence, d.evidence...)
		verdict.addEvidence(r.at, r.source, generationOf(r)+": "+describeChanges(r))
		verdict.claim(r, d.returned)
	}
	return expired
}

func departuresByClient(departures []*departure) map[identity][]*departure {
	byClient := map[identity][]*departure{}
	for _, d := range departures {
		client := identityOf(d.member.MemberRef)
		byClient[client] = append(byClient[client], d)
	}
	return byClient
}

// adviseOnExpired returns the advice for expired sessions. With KIP-848, the timeout is a setting of the group.
func adviseOnExpired(h *history, expired []*departure) string {
	areStatic := !slices.ContainsFunc(expired, func(d *departure) bool { return d.member.Instance == nil })
	isKIP848 := !slices.ContainsFunc(expired, func(d *departure) bool { return d.rebalance.after.Type == "classic" })
	var remedy advice
	switch {
	case areStatic && isKIP848:
		remedy = adviceKeepStaticOfGroup
	case areStatic:
		remedy = adviceKeepStatic
	case isKIP848:
		remedy = adviceKeepSessionOfGroup
	default:
		remedy = adviceKeepSession
	}
	harmless := "a process was killed on purpose, or a host was suspended or rebooted"
	if areStatic {
		harmless = "the member was stopped for that long on purpose"
	}
	return unlessOften(isAnyClientOftenGone(expired), harmless, h.advise(remedy))
}

func isAnyClientOftenGone(departures []*departure) bool {
	for _, ofClient := range departuresByClient(departures) {
		if isOften(len(ofClient), meanGap(ofClient)) {
			return true
		}
	}
	return false
}
