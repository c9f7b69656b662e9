package lease

import (
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
)

// trailLength covers the time of a confirmation on a slow coordinator, and bounds the memory on a fast one.
const trailLength = 4

// A Trail holds the last heartbeats that were accepted in a stable group while a lease was being confirmed. On
// a slow coordinator, that takes so long that the confirming heartbeat alone would give an expired lease. The
// zero value is ready to use; it is not safe for concurrent use.
type Trail struct {
	member string
	beats  []struct{ sent, received time.Time }
}

// Add records a heartbeat whose response has just arrived.
func (t *Trail) Add(member string, sent time.Time) {
	if member != t.member {
		t.member, t.beats = member, nil
	}
	t.beats = append(t.beats[max(0, len(t.beats)-trailLength+1):], struct{ sent, received time.Time }{sent, time.Now()})
}

// Extend returns from when a lease would count now if it had begun with a confirmed heartbeat, and had been
// renewed by the trail. As with Lease.Renew, a response counts only if it arrived before the lease expired.
func (t *Trail) Extend(s kgox.Settings, member string, confirmed time.Time) time.Time {
	for _, b := range t.beats {
		if member == t.member && b.sent.After(confirmed) && New(s, confirmed).Left(b.received) > 0 {
			confirmed = b.sent
		}
	}
	return confirmed
}
