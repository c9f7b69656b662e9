package lease

import (
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
)

const (
	// burstLength is how long after a rebalance the next one is likely, because deploys come in bursts.
	burstLength = 2 * time.Minute

	// firstPoll is the delay of the first heartbeat after a cooperative rebalance. A second rebalance
	// follows as soon as members have revoked the moving partitions, which nobody consumes until it ends.
	// So the delay starts short, and doubles.
	firstPoll = 25 * time.Millisecond
)

// A Purpose is what a keeper's heartbeats achieve, besides renewing its lease.
type Purpose int

const (
	// RenewOnly is for an election, or a term without Lead.
	RenewOnly Purpose = iota
	// NoticeRebalances is for handlers. Moving partitions wait until the slowest member has noticed a rebalance.
	NoticeRebalances
	// NoticeRemoval is for a term with Lead. Its successor waits for only one fast interval.
	NoticeRemoval
)

// A Pace decides when a Keeper sends its next heartbeat.
type Pace struct {
	Settings kgox.Settings
	Purpose  Purpose
	// Throttled reports whether a request quota delays the member's heartbeats. It may be nil.
	Throttled func() bool
}

// A history has the times from which the next heartbeat is scheduled.
type history struct {
	idle       time.Time // since when the keeper has no heartbeat in flight
	rebalanced time.Time // when the last rebalance ended
	followUp   bool      // it was cooperative, so a second one may follow
	suspended  bool      // work is waiting for a heartbeat
}

// next returns when the next heartbeat for l is due.
func (p Pace) next(l *Lease, h history) time.Time {
	s := p.Settings
	throttled := !h.suspended && p.Throttled != nil && p.Throttled()
	isDefault := s.HasDefaultHeartbeat()

	// An interval that the user chose applies to the keeper's heartbeats alone. Otherwise they only fill silences.
	silent := h.idle
	if isDefault || throttled {
		silent = latest(h.idle, l.from())
	}

	if throttled && p.Purpose != NoticeRemoval { // each heartbeat takes quota from the fetches
		return silent.Add(l.interval(s.Session))
	}
	due := silent.Add(l.interval(p.silence(h)))

	polled := latest(h.idle, h.rebalanced)
	poll := polled.Add(max(firstPoll, polled.Sub(h.rebalanced)))
	if h.followUp && poll.Before(due) {
		return poll
	}
	return due
}

// silence returns how long the keeper waits before a heartbeat.
func (p Pace) silence(h history) time.Duration {
	s := p.Settings
	switch {
	case p.Purpose == NoticeRemoval:
		return s.LeaderHeartbeat()
	case p.Purpose == RenewOnly || !s.HasDefaultHeartbeat():
		return s.Heartbeat
	case time.Since(h.rebalanced) < burstLength:
		return kgox.FastHeartbeat(s.Session) / 2
	}
	// A little over half of kgo's interval puts one heartbeat between two of kgo's. With exactly half, a second would
	// race with kgo's next. With 8/15, that has a fifteenth of the interval, 200 ms of 3 s, to be acknowledged first.
	return s.Heartbeat * 8 / 15
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
