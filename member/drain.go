package member

import "math"

// A partition closes when it is revoked or the member shuts down gracefully. Calls in flight are
// asked to stop, and no new ones begin, with two exceptions that last until DrainTimeout:
//
//   - A partial batch that Config.BatchWait holds back gets its call at once.
//   - With ByKey, the gaps below the newest handled record are filled. Otherwise the commit would
//     stop at the first gap, and everything after it would be redelivered.

// close begins to drain the partition. It may be called repeatedly.
func (p *partition) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closeLocked()
}

func (p *partition) closeLocked() {
	p.closing = true
	for l := range p.lanesLocked() {
		if l.call != nil && !l.isOwedLocked() {
			l.call.askToStop()
		}
	}
	p.notify()
}

// expire ends the calls in flight, and lets no other begin.
func (p *partition) expire(why error) {
	p.mu.Lock()
	if p.closing {
		p.expireLocked()
	}
	p.mu.Unlock()
	p.endCalls(why)
}

func (p *partition) expireLocked() {
	if !closed(p.expired) {
		close(p.expired)
	}
	p.notify()
}

// isOwedLocked reports whether the partition is closing, and the lane's records are to be handled
// nevertheless. For the lane that starts the others of ByKey, those are any that are ready.
func (l *lane) isOwedLocked() bool {
	switch p := l.of; {
	case !p.closing || !p.mayHandleLocked():
		return false
	case p.keys == nil:
		return p.lastBatch
	case l == &p.lane:
		return len(p.keys.ready) > 0 && p.keys.isGap(p.keys.ready[0])
	default:
		return p.keys.isGap(l.number)
	}
}

func (l *lane) isOwed() bool {
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	return l.isOwedLocked()
}

// noFailedGap is window.failed while no gap has failed.
const noFailedGap = math.MaxInt64

// isGap reports whether handling the entry lets the commit advance past records that are handled.
func (w *window) isGap(number int64) bool {
	return number > 0 && number < min(w.newest, w.failed)
}

// stopFilling notes that the lane's records get no further call while the partition closes.
func (l *lane) stopFilling() {
	p := l.of
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lastBatch, p.drained = false, p.closing; p.closing && l.number > 0 {
		p.keys.failed = min(p.keys.failed, l.number)
	}
}

// drainState returns whether the partition is closing, and whether any lane of ByKey has a record.
func (p *partition) drainState() (closing, busy bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.closing, p.keys != nil && len(p.keys.idle) < len(p.keys.lanes)
}
