package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// detectDuplicates finds processes that share an instance ID. A classic coordinator
// treats the newer process as a restart, and fences the older one.
func detectDuplicates(h *history) []*finding {
	verdict := newFinding(DuplicateInstance, Certain, adviceGiveOwnInstance)
	fenced := map[string]watch.MemberRef{}
	instances := map[string]bool{}
	var last time.Time
	isFenced := false // KIP-848 rejects the newer process instead
	for _, o := range h.events {
		out, rejected := strings.Contains(o.Said.kafkaError(), "FENCED_INSTANCE_ID"), strings.Contains(o.Said.kafkaError(), "UNRELEASED_INSTANCE_ID")
		if !out && !rejected {
			continue
		}
		ref := refOf(*o.Said)
		description := "was fenced"
		isFenced = isFenced || out
		if !out {
			description = "was rejected"
		}
		last, fenced[cmp.Or(ref.ID, ref.ClientID)] = o.At, ref
		instances[o.Said.Instance] = true
		verdict.addEvidence(o.At, o.Source, fmt.Sprintf("%q %s: %s", cmp.Or(ref.ID, ref.ClientID, o.Said.Instance), description, o.Said.Error))
	}
	if len(fenced) == 0 {
		return nil
	}
	verdict.Sure = stillRejected(h, last)
	if !isFenced && verdict.Sure == Certain {
		verdict.Sure = Likely
	}
	or := "."
	if !isFenced {
		or = ", or a process died and its session has not expired yet."
	}
	verdict.Members = sortedRefs(fenced)
	var sentences []string
	for _, instance := range slices.Sorted(maps.Keys(instances)) {
		clients := map[string]bool{}
		for _, o := range h.events {
			if o.Said.Instance == instance && instance != "" && o.Said.ClientID != "" {
				clients[o.Said.ClientID] = true
			}
		}
		text := "two processes use the instance id"
		if instance != "" {
			text += fmt.Sprintf(" %q", instance)
		}
		if len(clients) > 0 {
			names := slices.Sorted(maps.Keys(clients))
			for i, name := range names {
				names[i] = fmt.Sprintf("%q", name)
			}
			text += fmt.Sprintf(" (%s %s)", plural(len(names), "client id", "client ids"), joinWithAnd(names))
		}
		sentences = append(sentences, text)
	}
	text := strings.Join(sentences, "; ")
	verdict.Says = upperFirst(text) + or
	shares := func(m watch.Member) bool { return m.Instance != nil && instances[*m.Instance] }
	for _, r := range h.changes {
		if slices.ContainsFunc(r.joined, shares) || slices.ContainsFunc(r.left, shares) {
			verdict.claim(r, r.triggered)
		}
	}
	return []*finding{verdict}
}

// detectAlternatingProcesses finds the crash loops in which an instance ID passes back and forth
// between clients or hosts. Each process is fenced by the other, and is restarted. Kafka keeps the client
// and host of an instance's first process, so only member logs or other servers show this.
func detectAlternatingProcesses(loops [][]*departure) []*finding {
	var found []*finding
	for _, loop := range loops {
		if loop[0].member.Classic != nil {
			continue // KIP-848 rejects a second process
		}
		restarts := slices.DeleteFunc(slices.Clone(loop), func(d *departure) bool { return !d.isStaticRestart() || d.rebalance.claimedBy != nil })
		clientsAlternate := alternates(restarts, func(m watch.Member) string { return m.ClientID })
		hostsAlternate := alternates(restarts, func(m watch.Member) string { return m.Host })
		if !clientsAlternate && !hostsAlternate {
			continue
		}
		verdict := newFinding(DuplicateInstance, Likely, adviceGiveOwnInstance)
		members := map[string]watch.MemberRef{}
		var at []time.Time
		for _, d := range restarts {
			r := d.rebalance
			members[d.member.ID] = d.member.MemberRef
			at = append(at, r.at)
			verdict.addEvidence(r.at, r.source, fmt.Sprintf("%s replaced %s", describeProcess(*r.memberAfter(d.next)), describeProcess(d.member)))
		}
		for _, d := range loop {
			verdict.claim(d.rebalance, d.returned, d.rebalance.triggered)
		}
		verdict.Members = sortedRefs(members)
		verdict.Says = fmt.Sprintf("Two processes use the instance id %s, and replace each other, %s.", memberName(restarts[0].member.MemberRef), frequency(at))
		found = append(found, verdict)
	}
	return found
}

// alternates reports whether the restarts change a property back to an earlier value at least twice.
// Once could be a rollback.
func alternates(restarts []*departure, property func(watch.Member) string) bool {
	earlier := map[string]bool{}
	returns := 0
	for _, d := range restarts {
		before := property(d.member)
		after := property(*d.rebalance.memberAfter(d.next))
		if after != before && earlier[after] {
			returns++
		}
		earlier[before] = true
	}
	return returns >= 2
}

// describeProcess names a static member by its client ID and host.
func describeProcess(m watch.Member) string {
	m.Instance = nil
	return describeClient(m.MemberRef)
}
