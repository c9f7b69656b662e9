package consume

import (
	"container/list"
	"sync"
	"sync/atomic"
	"time"
)

// outageKeys is, by lane, how many keys must be unavailable in a row before the lane is held back. If only a part of
// the destination is down, short runs of failed first calls are common, and must not delay healthy keys.
var outageKeys = [2]int{firstCalls: 20, retries: 3}

// A lane is a kind of call that an outage holds back. Keys that are unavailable for long hold back only retries,
// because they say little about other keys.
type lane int

const (
	firstCalls lane = iota
	retries
)

// An outage keeps the keys of a ByKey partition from each retrying a destination that is unavailable. It lets one
// call per backoff probe the destination, and any other result ends it. It is safe for concurrent use, and its lock
// is taken last.
type outage struct {
	hasFailures atomic.Bool // since the last end

	mu     sync.Mutex
	ends   int    // counts them
	failed [2]int // by lane: the records whose failure holds it back

	waiting [2]list.List  // by lane, of *outageWait
	probes  [2]int        // by lane
	delay   time.Duration // between probes
	last    lane          // of the last probe
	timer   *time.Timer   // nil unless the next probe has yet to be due
}

// An outageWait is a call that is held back.
type outageWait struct {
	over    chan struct{}
	isProbe bool // set before over is closed
	lane    lane
	element *list.Element
}

// An outageMark lets a record count once toward each outage. The zero value belongs to none.
type outageMark int

// fail notes that a call in a lane has found the destination unavailable. backoff is called without the lock.
func (o *outage) fail(l lane, mark *outageMark, backoff func(attempt int) time.Duration) {
	o.mu.Lock()
	attempt := o.probes[firstCalls] + o.probes[retries] + 1
	o.mu.Unlock()
	delay := backoff(attempt)

	o.mu.Lock()
	defer o.mu.Unlock()
	o.hasFailures.Store(true)
	o.delay = delay
	if current := outageMark(o.ends + 1); *mark != current {
		*mark = current
		o.failed[retries]++
		if l == firstCalls {
			o.failed[firstCalls]++
		}
	}
	if o.holdsLocked(retries) && o.probes == [2]int{} && o.timer == nil {
		o.startTimerLocked()
	}
}

// end notes any other result, and lets all calls continue.
func (o *outage) end() {
	if !o.hasFailures.Load() {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.hasFailures.Store(false)
	o.ends++
	o.failed = [2]int{}
	o.probes = [2]int{}
	if o.timer != nil {
		o.timer.Stop()
		o.timer = nil
	}
	for l := range o.waiting {
		for o.waiting[l].Len() > 0 {
			o.releaseLocked(o.waiting[l].Front(), false)
		}
	}
}

func (o *outage) holdsLocked(l lane) bool { return o.failed[l] >= outageKeys[l] }

// enter returns nil if a call may begin. Otherwise the caller must wait, or leave.
func (o *outage) enter(l lane) *outageWait {
	if !o.hasFailures.Load() {
		return nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.holdsLocked(l) {
		return nil
	}
	w := &outageWait{over: make(chan struct{}), lane: l}
	w.element = o.waiting[l].PushBack(w)
	if o.timer == nil {
		o.probeLocked()
	}
	return w
}

// leave ends a wait early.
func (o *outage) leave(w *outageWait) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.waiting[w.lane].Remove(w.element) // which does nothing after a release
}

// probeLocked releases one call, if any waits. The lanes take turns, because the keys of either may be at fault.
func (o *outage) probeLocked() {
	next := retries - o.last
	if o.waiting[next].Len() == 0 {
		next = o.last
	}
	if o.waiting[next].Len() == 0 {
		return
	}
	o.last = next
	// A burst of unavailable keys can fill either end of a lane, so the ends take turns too.
	probe := o.waiting[next].Back()
	if o.probes[next]%2 == 1 {
		probe = o.waiting[next].Front()
	}
	o.probes[next]++
	o.releaseLocked(probe, true)
	o.startTimerLocked()
}

func (o *outage) releaseLocked(element *list.Element, isProbe bool) {
	w := element.Value.(*outageWait)
	o.waiting[w.lane].Remove(element)
	w.isProbe = isProbe
	close(w.over)
}

func (o *outage) startTimerLocked() {
	ends := o.ends
	o.timer = time.AfterFunc(o.delay, func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.ends == ends { // otherwise Stop came too late
			o.timer = nil
			o.probeLocked()
		}
	})
}

// lane returns the lane of the task's next call.
func (t *task) lane() lane {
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
		ex.countFrom(time.Now().AddDate(100, 0, 0))
		isOver := wait(r, ex, w.over)
		ex.countFrom(time.Now())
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
