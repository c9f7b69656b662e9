package consume

import (
	"container/list"
	"sync"
	"sync/atomic"
	"time"
)

// A laneKind is a kind of call that an outage holds back. Keys that are unavailable for long hold back only retries,
// because they say little about other keys.
type laneKind int

const (
	firstCalls laneKind = iota
	retries
)

// other returns the kind that takes turns with k.
func (k laneKind) other() laneKind {
	if k == firstCalls {
		return retries
	}
	return firstCalls
}

// outageKeys is how many keys must be unavailable in a row before a lane is held back. If only a part of the
// destination is down, short runs of failed first calls are common, and must not delay healthy keys.
var outageKeys = [...]int{firstCalls: 20, retries: 3}

// A lane holds back one kind of call during an outage. The end of an outage empties it.
type lane struct {
	failed  int       // the records whose failure counts toward outageKeys
	waiting list.List // of *outageWait, oldest first; empty until failed reaches outageKeys
	probes  int       // the calls that it has released to probe the destination
}

// nextProbe returns the waiting call that probes next. A burst of unavailable keys can fill either end of a lane, so
// the ends take turns.
func (l *lane) nextProbe() *list.Element {
	if l.probes%2 == 1 {
		return l.waiting.Front()
	}
	return l.waiting.Back()
}

// release lets a waiting call continue.
func (l *lane) release(element *list.Element, isProbe bool) {
	w := l.waiting.Remove(element).(*outageWait)
	w.isProbe = isProbe
	close(w.over)
}

// reset releases all calls, and forgets the outage.
func (l *lane) reset() {
	l.failed = 0
	l.probes = 0
	for l.waiting.Len() > 0 {
		l.release(l.waiting.Front(), false)
	}
}

// An outageState says how an outage treats calls. The states follow each other in their order, and the last two
// alternate. Any result other than an unavailable destination leads back to noOutage.
type outageState int32

const (
	noOutage         outageState = iota // no call has failed, and the lanes are empty
	outageSuspected                     // too few keys have failed to hold back a lane
	outageBackingOff                    // calls in a lane that is held back wait for the timer
	outageProbeDue                      // the timer has fired while no call waited, so the next one is a probe
)

// An outage keeps the keys of a ByKey partition from each retrying a destination that is unavailable. It lets one
// call per backoff probe the destination, and any other result ends it. It is safe for concurrent use, and its lock
// is taken last.
type outage struct {
	state atomic.Int32 // an outageState; changed under mu, and read without it by the calls of a healthy partition

	mu    sync.Mutex
	ends  int // how many outages have ended, which identifies the current one
	lanes [len(outageKeys)]lane
	delay time.Duration // between probes; set by each failure
	last  laneKind      // of the last probe
	timer *time.Timer   // runs in outageBackingOff
}

func (o *outage) is(state outageState) bool { return outageState(o.state.Load()) == state }

func (o *outage) becomeLocked(state outageState) { o.state.Store(int32(state)) }

// An outageWait is a call that is held back.
type outageWait struct {
	over    chan struct{}
	isProbe bool // set before over is closed
	lane    *lane
	element *list.Element
}

// An outageMark lets a record count once toward each outage. The zero value belongs to none.
type outageMark int

// fail notes that a call has found the destination unavailable. backoff is called without the lock.
func (o *outage) fail(kind laneKind, mark *outageMark, backoff func(attempt int) time.Duration) {
	o.mu.Lock()
	attempt := o.lanes[firstCalls].probes + o.lanes[retries].probes + 1
	o.mu.Unlock()
	delay := backoff(attempt)

	o.mu.Lock()
	defer o.mu.Unlock()
	o.delay = delay
	if current := outageMark(o.ends + 1); *mark != current {
		*mark = current
		o.lanes[retries].failed++
		if kind == firstCalls {
			o.lanes[firstCalls].failed++
		}
	}
	if o.is(noOutage) {
		o.becomeLocked(outageSuspected)
	}
	hasProbed := o.lanes[firstCalls].probes+o.lanes[retries].probes > 0
	if o.holdsLocked(retries) && !hasProbed && !o.is(outageBackingOff) {
		o.backOffLocked()
	}
}

// end notes any other result, and lets all calls continue.
func (o *outage) end() {
	if o.is(noOutage) {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.is(outageBackingOff) {
		o.timer.Stop()
	}
	o.becomeLocked(noOutage)
	o.ends++
	o.lanes[firstCalls].reset()
	o.lanes[retries].reset()
}

func (o *outage) holdsLocked(kind laneKind) bool { return o.lanes[kind].failed >= outageKeys[kind] }

// enter returns nil if a call may begin. Otherwise the caller must wait, or leave.
func (o *outage) enter(kind laneKind) *outageWait {
	if o.is(noOutage) {
		return nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.holdsLocked(kind) {
		return nil
	}
	w := &outageWait{over: make(chan struct{}), lane: &o.lanes[kind]}
	w.element = w.lane.waiting.PushBack(w)
	if o.is(outageProbeDue) {
		o.probeLocked()
	}
	return w
}

// leave ends a wait early.
func (o *outage) leave(w *outageWait) {
	o.mu.Lock()
	defer o.mu.Unlock()
	w.lane.waiting.Remove(w.element) // which does nothing after a release
}

// probeLocked releases one call, if any waits. The lanes take turns, because the keys of either may be at fault.
func (o *outage) probeLocked() {
	for _, kind := range []laneKind{o.last.other(), o.last} {
		l := &o.lanes[kind]
		if l.waiting.Len() == 0 {
			continue
		}
		l.release(l.nextProbe(), true)
		l.probes++
		o.last = kind
		o.backOffLocked()
		return
	}
}

func (o *outage) backOffLocked() {
	o.becomeLocked(outageBackingOff)
	ends := o.ends
	o.timer = time.AfterFunc(o.delay, func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.ends == ends { // otherwise Stop came too late
			o.becomeLocked(outageProbeDue)
			o.probeLocked()
		}
	})
}

// lane returns the lane of the task's next call.
func (t *task) lane() laneKind {
	if t.outageMark == 0 {
		return firstCalls
	}
	return retries
}

// noteOutage tells a ByKey partition about a failed call.
func (t *task) noteOutage(isUnavailable bool) {
	keys := t.partition.keys
	switch {
	case keys == nil:
	case isUnavailable:
		keys.outage.fail(t.lane(), &t.outageMark, t.run.cfg.Backoff)
	default:
		keys.outage.end()
	}
}

// outlastOutage returns once the task may make its next call, and has a slot for it. It returns false if the executor
// no longer needs its records. The wait is not a stall.
func (t *task) outlastOutage() bool {
	if t.partition.keys == nil {
		return true
	}
	r, ex, o := t.run, t.executor, &t.partition.keys.outage
	for {
		if !ex.takeSlot(r) { // first, because the outage can begin during that wait
			return false
		}
		ex.hasSlot = true
		w := o.enter(t.lane())
		if w == nil {
			return true
		}
		ex.returnSlot(r)
		ex.setHeldBack(true)
		isOver := wait(r, ex, w.over)
		ex.setHeldBack(false)
		if !isOver {
			o.leave(w)
			ex.stopFilling()
			return false
		}
		if w.isProbe {
			return true
		}
	}
}
