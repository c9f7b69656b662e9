package consume

import "github.com/groupkit/groupkit/member/internal/xsync"

// A drainStatus says which calls a closing partition still makes; see drain.go.
type drainStatus struct {
	expired chan struct{} // closed when no call may begin any more; needs no lock

	closing   bool
	lastBatch bool // the worker has taken the partial batch that BatchWait held back
	drained   bool // there is no further such batch
}

func newDrainStatus() drainStatus { return drainStatus{expired: make(chan struct{})} }

func (d *drainStatus) close() { d.closing = true }

// expire lets no further call begin, if the partition is closing.
func (d *drainStatus) expire() {
	if d.closing && !d.isExpired() {
		close(d.expired)
	}
}

func (d *drainStatus) isExpired() bool { return xsync.Closed(d.expired) }

// offer reports whether the worker may take a batch of a closing partition. partial is true if BatchWait
// held it back.
func (d *drainStatus) offer(partial bool) bool {
	d.lastBatch = partial && !d.drained
	return d.lastBatch
}

// stopFilling notes that the worker will not retry its batch. If the partition is closing, it gets no other.
func (d *drainStatus) stopFilling() { d.lastBatch, d.drained = false, d.closing }
