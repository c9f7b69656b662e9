package lease

import (
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
)

// maxRecentHeartbeats covers the time of a confirmation on a slow coordinator, and bounds the memory on a fast one.
const maxRecentHeartbeats = 4

// RecentHeartbeats holds the last heartbeats that were accepted in a stable group while a lease was being confirmed. On
// a slow coordinator, that takes so long that the confirming heartbeat alone would give an expired lease. The
// zero value is ready to use; it is not safe for concurrent use.
type RecentHeartbeats struct {
	member   string
	accepted []roundTrip
}

type roundTrip struct{ sent, received time.Time }

// Add records a heartbeat whose response has just arrived.
func (r *RecentHeartbeats) Add(member string, sent time.Time) {
	if member != r.member {
		r.member, r.accepted = member, nil
	}
	if len(r.accepted) == maxRecentHeartbeats {
		r.accepted = r.accepted[1:]
	}
	r.accepted = append(r.accepted, roundTrip{sent, time.Now()})
}

// Extend takes the send time of a confirmed heartbeat, and returns that of the last heartbeat that renews its
// lease. As with Lease.Renew, a response counts only if it arrived before the lease expired.
func (r *RecentHeartbeats) Extend(s kgox.Settings, member string, confirmed time.Time) time.Time {
	for _, h := range r.accepted {
		if member == r.member && h.sent.After(confirmed) && New(s, confirmed).Left(h.received) > 0 {
			confirmed = h.sent
		}
	}
	return confirmed
}
