package explain

import (
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// restart is the latest return of a static member with a new ID, which does not
// itself trigger a rebalance.
type restart struct {
	at     time.Time
	member *watch.Member
}

func (b *restart) note(at time.Time, before, after watch.Group) {
	for _, m := range replaced(before, after) {
		b.at, b.member = at, &m
		if after.Leader != nil && *after.Leader == m.ID {
			return // the leader is the likeliest to request a rebalance
		}
	}
}

// before returns the member that restarted shortly before at, or nil. A
// restarted member requests a rebalance if it is a groupkit leader or its
// subscription changed.
func (b *restart) before(at time.Time) *watch.Member {
	if b.member == nil || at.Sub(b.at) > followWithin {
		return nil
	}
	return b.member
}
