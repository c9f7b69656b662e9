package explain

import (
	"fmt"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// detectExpiredSessions finds members that were removed after a session timeout.
func detectExpiredSessions(h *history, departures []*departure) []*finding {
	verdict := newFinding(SessionExpired, Possible, "")
	members := map[string]watch.MemberRef{}
	names := map[identity][]*departure{}
	var at []time.Time
	static, isKIP848 := true, true
	for _, d := range departures {
		hasBetterCause := d.rebalance.claimedBy != nil && d.rebalance.claimedBy != verdict && d.confidence != Certain
		if d.kind != departureExpired || hasBetterCause {
			continue
		}
		if d.confidence.rank() < verdict.Sure.rank() {
			verdict.Sure = d.confidence
		}
		at = append(at, d.rebalance.at)
		members[d.member.ID] = d.member.MemberRef
		names[identityOf(d.member.MemberRef)] = append(names[identityOf(d.member.MemberRef)], d)
		static, isKIP848 = static && d.member.Instance != nil, isKIP848 && d.rebalance.after.Type != "classic"
		verdict.Evidence = append(verdict.Evidence, d.evidence...)
		verdict.addEvidence(d.rebalance.at, d.rebalance.source, fmt.Sprintf("%s: %s", generationOf(d.rebalance), describeChanges(d.rebalance)))
		verdict.claim(d.rebalance, d.returned)
	}
	if len(members) == 0 {
		return nil
	}
	verdict.Members = sortedRefs(members)
	label := memberNames(verdict.Members)
	if len(names) == 1 {
		label = describeClient(verdict.Members[0])
	}
	verdict.Says = fmt.Sprintf("The coordinator removed %s after a session timeout, %s.", label, frequency(at))
	ordinary := "a process was killed on purpose, or a host was suspended or rebooted"
	remedy := adviceKeepSession
	switch {
	case static:
		ordinary, remedy = "the member was stopped for that long on purpose", adviceKeepStatic
		if isKIP848 {
			remedy = adviceKeepStaticOfGroup
		}
	case isKIP848:
		remedy = adviceKeepSessionOfGroup
	}
	often := false
	for _, all := range names {
		often = often || isOften(len(all), meanGap(all))
	}
	verdict.Do = unlessOften(often, ordinary, h.advise(remedy))
	return []*finding{verdict}
}
