package callstate

import (
	"sync"
	"time"
)

// moveMemory is how long a move says something about the next failures.
const moveMemory = 30 * time.Second

// A Disposal is what became of a record that used up its attempts, with an error that is not permanent.
type Disposal int

// The disposals.
const (
	Undecided Disposal = iota
	Kept               // it is retried, or something has stopped
	Requeued           // to a retry topic, which is no decision of OnFailure
	DeadLettered
	Skipped
)

// Disposals tells a sink what becomes of its failed records. It is safe for concurrent use.
type Disposals struct {
	mu       sync.Mutex
	decision Disposal

	// Since the last successful write.
	movedAt time.Time // zero unless the last record was moved
	skipped bool
}

// Note adds a record's disposal.
func (d *Disposals) Note(disposal Disposal) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.skipped {
		return
	}
	d.skipped = disposal == Skipped
	d.movedAt = time.Time{}
	if disposal == Requeued || disposal == DeadLettered {
		d.movedAt = time.Now()
	}
	if disposal != Requeued {
		d.decision = disposal
	}
}

// Succeed notes that a write has succeeded.
func (d *Disposals) Succeed() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.movedAt = time.Time{}
	d.skipped = false
}

// IsMoving reports whether the records that are failing now go to a retry or dead-letter topic, and none was skipped.
func (d *Disposals) IsMoving() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return time.Since(d.movedAt) < moveMemory
}

// Decision returns the last decision of OnFailure. Skipped is not replaced until a write has succeeded.
func (d *Disposals) Decision() Disposal {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.decision
}
