package explain

import (
	"cmp"
	"fmt"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// rejections are the events in which clients logged that the coordinator rejected them, in time order.
type rejections []Observation

// rejectionsWith returns the events whose Kafka error matches.
func rejectionsWith(h *history, matches func(kafkaError string) bool) rejections {
	var all rejections
	for _, o := range h.events {
		if matches(o.Said.kafkaError()) {
			all = append(all, o)
		}
	}
	return all
}

// rejectedWithin is how long after its last rejection a client still counts as
// rejected. Clients retry within seconds.
const rejectedWithin = 5 * time.Minute

func (all rejections) confidence(h *history) Sureness { return stillRejected(h, all[len(all)-1].At) }

// stillRejected returns the confidence that a client last rejected at last is
// still being rejected.
func stillRejected(h *history, last time.Time) Sureness {
	if h.all[len(h.all)-1].At.Sub(last) > rejectedWithin {
		return Possible
	}
	return Certain
}

// quote sets a verdict's members, and adds their errors to its evidence.
func (all rejections) quote(verdict *finding) {
	clients := map[string]watch.MemberRef{}
	for _, o := range all {
		ref := refOf(*o.Said)
		clients[cmp.Or(ref.ID, ref.ClientID)] = ref
		verdict.addEvidence(o.At, o.Source, fmt.Sprintf("%s was rejected: %s", memberName(ref), o.Said.Error))
	}
	verdict.Members = sortedRefs(clients)
}
