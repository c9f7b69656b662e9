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
		out, rejected := strings.Contains(o.Said.Error, "FENCED_INSTANCE_ID"), strings.Contains(o.Said.Error, "UNRELEASED_INSTANCE_ID")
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
	for _, r := range h.rebalances {
		if slices.ContainsFunc(r.joined, shares) || slices.ContainsFunc(r.left, shares) {
			verdict.claim(r)
		}
	}
	return []*finding{verdict}
}
