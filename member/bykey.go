package member

import (
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// An Order selects which records of a partition are handled sequentially.
type Order int

const (
	// ByPartition handles all records of a partition in offset order.
	ByPartition Order = iota
	// ByKey handles records with the same key in offset order, and other
	// records concurrently. Each handler call gets one record. Records without
	// a key are unordered. Config.Concurrency limits the number of concurrent
	// calls, and Config.MaxAhead limits how far they get ahead of the oldest
	// unhandled record.
	ByKey
)

// One of these is in the Err of an EventHeldUp.
var (
	errHeldUp = errors.New("the MaxAhead limit is reached")
	errFull   = errors.New("fetching is paused because the records polled with it fill BufferBytes")
)

// heldUpPatience is how long one record may hold up a partition before that is reported.
const heldUpPatience = time.Second

const (
	defaultKeyConcurrency = 100
	defaultMaxAhead       = 10_000
)

// A window is the records of a partition that were taken out of its queue to be handled by key: from
// the oldest that is not handled to the newest that was taken. Each has a number, one more than the
// record before it. The partition's lock guards it.
type window struct {
	most    int // Config.MaxAhead
	first   int64
	entries []entry          // of the numbers from first on
	open    int              // entries that are not handled
	last    map[uint64]int64 // by the hash of a key: its newest entry, while one of it is not handled
	ready   []int64          // what may be handled next and is not yet, ascending

	newest int64 // the highest that is handled
	failed int64 // the lowest that is not handled before the partition closes, see drain.go

	seed  maphash.Seed
	lanes []*lane // all that were ever needed at the same time
	idle  []*lane
	late  int // lanes whose record was dropped, and which have not ended: nothing is begun beside them

	holder          int64 // the entry that held up the others when that was last looked at
	since, reported time.Time
}

// An entry is a record in a window.
type entry struct {
	record []*kgo.Record   // this one; nil once it is handled
	next   kgo.EpochOffset // the position once this and all before it are handled
	memory *allocation
	lane   *lane // on which it is handled; nil if it waits
	keyed  bool
	key    uint64 // its hash: two keys with the same one wait for each other without need
	after  int64  // the next entry of the key; 0 if none was taken yet
}

func newWindow(most int) *window {
	return &window{most: most, first: 1, failed: noFailedGap, last: make(map[uint64]int64), seed: maphash.MakeSeed()}
}

func (w *window) isEmpty() bool { return w == nil || len(w.entries) == 0 }

func (w *window) isFull() bool { return len(w.entries) >= w.most }

func (w *window) at(number int64) *entry { return &w.entries[number-w.first] }

// clear forgets all entries.
func (w *window) clear() {
	if w == nil {
		return
	}
	w.first += int64(len(w.entries))
	w.entries, w.ready, w.open = nil, nil, 0
	clear(w.last)
	for _, l := range w.lanes {
		if l.number > 0 {
			l.number, l.late = 0, true
			w.late++
		}
	}
}

// add takes in the next record, and reports whether it may be handled at once.
func (w *window) add(e entry) bool {
	number := w.first + int64(len(w.entries))
	w.open++
	if key := e.record[0].Key; key != nil {
		e.keyed, e.key = true, maphash.Bytes(w.seed, key)
		if before, waits := w.last[e.key]; waits {
			w.at(before).after = number
			w.last[e.key] = number
			w.entries = append(w.entries, e)
			return false
		}
		w.last[e.key] = number
	}
	w.entries = append(w.entries, e)
	w.makeReady(number)
	return true
}

func (w *window) makeReady(number int64) {
	i, _ := slices.BinarySearch(w.ready, number)
	w.ready = slices.Insert(w.ready, i, number)
}

// position returns the position from which nothing is handled yet, with the progress of calls under way.
func (w *window) position(position kgo.EpochOffset) kgo.EpochOffset {
	for i := range w.entries {
		e := &w.entries[i]
		if e.record != nil && (e.lane == nil || e.lane.call == nil || e.lane.call.acknowledged() == 0) {
			break
		}
		position = e.next
	}
	return position
}

// heldUpLocked returns why records wait only because older ones are not handled; nil if none do. What
// was polled together shares its memory, which a single record may hold.
func (p *partition) heldUpLocked() error {
	switch w := p.keys; {
	case w.isEmpty() || len(w.ready) > 0:
	case w.isFull() && len(p.queue) > 0:
		return errHeldUp
	case p.paused && len(p.queue) == 0 && p.expected < p.highest:
		return errFull
	}
	return nil
}

// readyLocked reports whether a record may be handled now that is not yet.
func (p *partition) readyLocked() bool {
	w := p.keys
	p.dueAt = time.Time{}
	if !p.mayHandleLocked() || w.late > 0 {
		return false
	}
	if p.closing {
		return p.isOwedLocked()
	}
	for len(w.ready) == 0 && len(p.queue) > 0 && !w.isFull() {
		b := &p.queue[0]
		if len(p.dueLocked(b.records[:1])) == 0 {
			break
		}
		if b.memory.left == 0 {
			b.memory.left = len(b.records)
		}
		e := entry{record: b.records[:1:1], next: after(b.records[0]), memory: b.memory}
		if b.records = b.records[1:]; len(b.records) == 0 {
			e.next = b.next
			p.popLocked()
		}
		w.add(e)
	}
	return len(w.ready) > 0
}

// isReady is readyLocked.
func (p *partition) isReady() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.taken = p.seeks // of the partition's own lane, which waits for a slot next
	return p.readyLocked()
}

// heldUp returns an EventHeldUp if it is due. Otherwise it returns when to look again; 0 if nothing
// holds up the partition.
func (p *partition) heldUp() (e Event, again time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := p.keys
	why := p.heldUpLocked()
	if !p.mayHandleLocked() || p.closing || why == nil {
		return e, 0
	}
	now := time.Now()
	if w.holder != w.first {
		w.holder, w.since = w.first, now
	}
	if again = max(heldUpPatience-now.Sub(w.since), reminderInterval-now.Sub(w.reported)); again > 0 {
		return e, again
	}
	w.reported = now
	oldest, ahead := w.entries[0].record[0].Offset, len(w.entries)-w.open
	return Event{Kind: EventHeldUp, Topic: p.topic, Partition: p.partition, Offset: oldest, Records: ahead,
		Err: fmt.Errorf("%s[%d] is waiting for the record at offset %d, with %d later records handled: %w", p.topic, p.partition, oldest, ahead, why)}, reminderInterval
}

// take gives the oldest record that may be handled to the lane, or to one without a record if it is
// nil, and returns that; nil if there is no such record.
func (p *partition) take(l *lane) *lane {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.readyLocked() {
		return nil
	}
	w := p.keys
	if n := len(w.idle); l == nil && n > 0 {
		l = w.idle[n-1]
		w.idle = w.idle[:n-1]
	} else if l == nil {
		l = &lane{of: p}
		w.lanes = append(w.lanes, l)
	}
	l.number = w.ready[0]
	w.ready = slices.Delete(w.ready, 0, 1)
	w.at(l.number).lane = l
	l.taken, l.progress = p.seeks, time.Now() // of its last record, the watchdog would take it for stalled
	return l
}

// record returns the record that the lane was given; none if the partition is gone.
func (l *lane) record() []*kgo.Record {
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	if l.number == 0 {
		return nil
	}
	return l.of.keys.at(l.number).record
}

// handled counts the lane's record as handled, if n is 1, and reports whether there is room to fetch
// again. The next record of the key may be handled from then on.
func (l *lane) handled(n int) (resume bool) {
	p := l.of
	p.mu.Lock()
	defer p.mu.Unlock()
	if n == 0 || l.number == 0 {
		return false
	}
	w := p.keys
	e := w.at(l.number)
	w.newest, l.number = max(w.newest, l.number), 0
	if l.call != nil {
		l.call.counted = true
	}
	if e.keyed && e.after == 0 {
		delete(w.last, e.key)
	} else if e.keyed {
		w.makeReady(e.after)
	}
	if e.memory.left--; e.memory.left == 0 {
		p.freeLocked(e.memory)
	}
	e.record, e.lane, e.memory = nil, nil, nil
	w.open--
	p.progress = time.Now()
	if p.closing || w.isFull() && w.entries[0].record == nil {
		p.notify() // more than this lane may have something to do
	}
	for len(w.entries) > 0 && w.entries[0].record == nil {
		p.position = w.entries[0].next
		w.entries = w.entries[1:]
		w.first++
	}
	return p.resumeLocked()
}

// rest takes the lane's record back if it is not handled, and keeps the lane for another one.
func (p *partition) rest(l *lane) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := p.keys
	if l.number > 0 {
		w.at(l.number).lane = nil
		w.makeReady(l.number)
		l.number = 0
	}
	if l.late {
		l.late = false
		w.late--
		p.notify()
	}
	w.idle = append(w.idle, l)
	if len(w.ready) > 0 || !p.dueAt.IsZero() || p.closing {
		p.notify()
	}
}

// workByKey handles the records of one partition by key until it is given up or the run ends.
func (r *run) workByKey(p *partition) {
	var lanes sync.WaitGroup
	defer lanes.Wait()
	for {
		if err := p.isOutOfRange(); err != nil {
			r.stop(err)
			return
		}
		halted := r.isHalted()
		closing, busy := p.drainState() // before isReady, because a lane that ends may leave a gap
		if (closing || !halted) && r.mayBegin() && p.isReady() && r.takeSlot(&p.lane) {
			if l := p.take(nil); l != nil {
				l.hasSlot = true
				lanes.Go(func() { r.guard(l, func() { r.workOn(l) }) })
			} else {
				r.giveSlot()
			}
			continue
		}
		if closing && busy {
			<-p.wake
			continue
		}
		if closing || halted {
			return
		}
		heldUp, again := p.heldUp()
		if heldUp.Kind != "" {
			r.m.emit(heldUp)
		}
		var look <-chan time.Time
		if again > 0 {
			look = time.After(again)
		}
		due, over := p.untilDue()
		select {
		case <-p.wake:
		case <-look:
		case <-due:
		case <-r.halted:
		}
		over()
	}
}

// workOn handles the lane's record, and then others for as long as there are any and nobody else
// waits for the slot.
func (r *run) workOn(l *lane) {
	p := l.of
	defer func() {
		if l.hasSlot { // the partition was given up before the handler could be called
			l.hasSlot = false
			r.giveSlot()
		}
		p.rest(l)
	}()
	for {
		gap := l.isOwed()
		if !r.process(l, l.record(), nil) {
			if gap {
				l.stopFilling()
			}
			return
		}
		if !r.mayBegin() || !p.isReady() {
			return
		}
		select {
		case <-r.slots:
			l.hasSlot = true
		default:
			return
		}
		if p.take(l) == nil {
			return
		}
	}
}

// mayBegin reports whether a handler that is called now has time to do something.
func (r *run) mayBegin() bool {
	lease, held := r.m.session.current()
	return !held && r.ctx.Err() == nil && (lease == nil || !lease.ended(time.Now()))
}
