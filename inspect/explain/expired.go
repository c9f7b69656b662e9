package explain

import (
	"fmt"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// detectExpiredSessions finds members that were removed after a session timeout.
func detectExpiredSessions(h *history, departures []*departure) []*finding {
	v := find(SessionExpired, Possible, "")
	members := map[string]watch.MemberRef{}
	names := map[identity][]*departure{}
	var at []time.Time
	static, modern := true, true
	for _, d := range departures {
		hasBetterCause := d.rebalance.by != nil && d.rebalance.by != v && d.sure != Certain
		if d.how != howExpired || hasBetterCause {
			continue
		}
		if d.sure.rank() < v.Sure.rank() {
			v.Sure = d.sure
		}
		at = append(at, d.rebalance.at)
		members[d.member.ID] = d.member.MemberRef
		names[identityOf(d.member.MemberRef)] = append(names[identityOf(d.member.MemberRef)], d)
		static, modern = static && d.member.Instance != nil, modern && d.rebalance.after.Type != "classic"
		v.Evidence = append(v.Evidence, d.why...)
		v.quote(d.rebalance.at, d.rebalance.source, fmt.Sprintf("%s: %s", generationOf(d.rebalance), changes(d.rebalance)))
		v.claim(d.rebalance, d.returned)
	}
	if len(members) == 0 {
		return nil
	}
	v.Members = sortedRefs(members)
	called := namedAll(v.Members)
	if len(names) == 1 {
		called = describeClient(v.Members[0])
	}
	v.Says = fmt.Sprintf("The coordinator removed %s after a session timeout, %s.", called, frequency(at))
	ordinary := "a process was killed on purpose, or a host was suspended or rebooted"
	do := doKeepSession
	switch {
	case static:
		ordinary, do = "the member was stopped for that long on purpose", doKeepStatic
		if modern {
			do = doKeepStaticOfGroup
		}
	case modern:
		do = doKeepSessionOfGroup
	}
	often := false
	for _, all := range names {
		often = often || isOften(len(all), meanGap(all))
	}
	v.Do = unlessOften(often, ordinary, h.advise(do))
	return []*finding{v}
}
