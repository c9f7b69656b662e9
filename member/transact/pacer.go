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

// A turn is one partition's reservation. Only the partition's goroutine uses it.
type turn struct {
	pacer *pacer
	at    time.Time // zero without a reservation
}

// due returns when the partition's next transaction should start.
func (t *turn) due() time.Time {
	if t.at.IsZero() {
		t.at = t.pacer.reserve()
	}
	return t.at
}

// use notes that a transaction starts. A full batch starts early and keeps the reservation, or a
// backlog would reserve ever further ahead, and delay the other partitions.
func (t *turn) use() {
	if !t.at.After(time.Now()) {
		t.at = time.Time{}
	}
}
