package transact

import (
	"sync"
	"time"
)

// maxCredit is how much of its unused rate a member may use at once.
const maxCredit = 250 * time.Millisecond

// A pacer spaces the transactions of one member. It hands out start times rather than slots, so a slow
// transaction delays no other.
type pacer struct {
	interval time.Duration

	mu   sync.Mutex
	last time.Time // the latest start time
}

func newPacer(perSecond int) *pacer {
	return &pacer{interval: time.Second / time.Duration(perSecond)}
}

// reserve returns the next start time, which may be in the past.
func (p *pacer) reserve() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	earliest := time.Now().Add(-maxCredit - p.interval)
	if p.last.Before(earliest) {
		p.last = earliest
	}
	p.last = p.last.Add(p.interval)
	return p.last
}

// A reservation is one partition's next start time. Only the partition's goroutine uses it.
type reservation struct {
	pacer *pacer
	at    time.Time // zero without a reservation
}

// due returns when the partition's next transaction should start.
func (r *reservation) due() time.Time {
	if r.at.IsZero() {
		r.at = r.pacer.reserve()
	}
	return r.at
}

// use notes that a transaction starts. A full batch starts early and keeps the reservation, or a
// backlog would reserve ever further ahead, and delay the other partitions.
func (r *reservation) use() {
	if !r.at.After(time.Now()) {
		r.at = time.Time{}
	}
}
