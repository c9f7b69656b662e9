package buffer

import (
	"math"
	"time"

	"github.com/groupkit/groupkit/member/internal/xsync"
)

// An Account counts the memory of one partition's records. It must not be copied after Allocate.
type Account struct {
	buffer  *Buffer
	bytes   int64 // of unhandled records
	pending int64 // of records that are handled, but not finished
	gauge   gauge
}

// NewAccount returns an empty account.
func (b *Buffer) NewAccount() Account { return Account{buffer: b} }

// Room returns how many bytes are left of the partition's share.
func (a *Account) Room() int64 { return a.buffer.share.Load() - a.bytes }

// MayCollect reports whether the partition may wait for more records before it handles them. Fetching should
// continue while it does that, so a large share keeps half free. A small share can borrow from the others.
func (a *Account) MayCollect() bool {
	share := a.buffer.share.Load()
	small := min(share, a.buffer.size/8)
	return a.bytes < max(share/2, small)
}

// IsFull reports whether fetching has to pause. blocked means that the records wait for the user.
func (a *Account) IsFull(blocked bool) bool {
	b := a.buffer
	limit := b.limit(blocked)
	isPaced := !blocked && !b.takesWholeFetches() && b.outrunsResume(a.gauge.speed())
	limitsCalls := a.gauge.last.Call > b.share.Load()   // so a longer queue would make them larger
	if isPaced && !limitsCalls && !b.isNearTrimming() { // polls wait for it, unless another partition needs records
		limit += limit / 2
	}
	return a.bytes > limit
}

// MayResume reports whether a paused partition can be fetched again. lastBatch means that it has one
// allocation left.
func (a *Account) MayResume(blocked, lastBatch bool) bool {
	b := a.buffer
	limit := b.limit(blocked)
	// Memory is freed a batch at a time, so the last batch may exceed half the limit until the
	// handler is idle. Close to trimming, an earlier fetch would only be dropped.
	lastBatchFits := a.bytes <= limit && lastBatch && !b.isNearTrimming()
	return a.bytes <= limit/2 || lastBatchFits
}

// HasTooMuchPending reports whether the partition's next call has to wait. A partition within its share never
// does, so that one with a forgotten acknowledgement cannot stop the others.
func (a *Account) HasTooMuchPending() bool {
	b := a.buffer
	limit := b.pendingLimit.Load()
	return b.pending.Load() > limit && a.pending > limit/b.partitions.Load()
}

// NoteArrival is called before Allocate.
func (a *Account) NoteArrival(arrival Arrival) {
	if arrival.Call > a.buffer.Share() { // the size of a fetch decides that of a call
		arrival.Call = math.MaxInt32
	}
	now := time.Now()
	a.gauge.advance(now, a.bytes+a.pending > 0)
	a.gauge.arrive(now, arrival)
	if arrival.Backlog > 0 {
		a.buffer.demand.flowing.Store(true)
	}
}

// NotePause is called when fetching pauses.
func (a *Account) NotePause() { a.gauge.paused = true }

// EndBacklog withdraws the partition's demand until its next arrival.
func (a *Account) EndBacklog() {
	a.gauge.last = Arrival{}
	a.reportDemand()
}

func (a *Account) supply() supply {
	switch last := a.gauge.last; {
	case last.Backlog == 0:
		return caughtUp
	case a.bytes <= max(a.buffer.backlogShare()/2, 2*last.Call):
		return low
	}
	return stocked
}

// reportDemand updates the buffer's demand after a change of the queue or the gauge.
func (a *Account) reportDemand() {
	g, demand := &a.gauge, &a.buffer.demand
	if supply := a.supply(); supply != g.supply {
		if g.supply == caughtUp {
			demand.spreadAt.Store(new(time.Now()))
		}
		demand.partitions[supply].Add(1)
		demand.partitions[g.supply].Add(-1)
		g.supply = supply
		g.waitingAt = time.Now()
		xsync.Signal(a.buffer.room)
	}
	if g.supply != caughtUp {
		demand.note(time.Now(), g)
	}
}

// An Allocation is the memory of the records that one poll returned for one partition. They share
// it: it counts as queued until the last is handled, and as pending until the last is finished.
type Allocation struct {
	account  *Account
	bytes    int64
	response *Response // nil if the records were copied

	unhandled, unfinished int // records
}

// Allocate counts queued records. in is the response that they point into, or nil for copies.
func (a *Account) Allocate(records int, bytes int64, in *Response) *Allocation {
	if in != nil {
		in.users.Add(1)
		a.buffer.used.Add(bytes)
	}
	a.bytes += bytes
	a.buffer.queued.Add(bytes)
	a.reportDemand()
	return &Allocation{account: a, bytes: bytes, response: in, unhandled: records, unfinished: records}
}

func (m *Allocation) handle(records int) {
	m.unhandled -= records
	if m.unhandled > 0 {
		return
	}
	a, b := m.account, m.account.buffer
	a.bytes -= m.bytes
	a.pending += m.bytes
	b.pending.Add(m.bytes)
	b.handled.Add(m.bytes)
	queued := b.queued.Add(-m.bytes)
	a.reportDemand()
	if queued <= b.wanted.Load() {
		xsync.Signal(b.room)
	}
}

func (m *Allocation) finish(records int) {
	m.unfinished -= records
	if m.unfinished > 0 {
		return
	}
	a, b := m.account, m.account.buffer
	a.pending -= m.bytes
	b.pending.Add(-m.bytes)
	a.gauge.finish(time.Now(), m.bytes, b.share.Load())
	a.reportDemand()
	if m.response != nil {
		b.used.Add(-m.bytes)
		m.response.release()
	}
}

// Drop frees records that are in no Shares, at least one.
func (m *Allocation) Drop(records int) {
	m.handle(records)
	m.finish(records)
}

// Shares are the parts of allocations that some records hold. The zero value holds none.
type Shares struct {
	parts   []share
	handled bool
}

type share struct {
	of      *Allocation
	records int
}

// Add adds records of an allocation, at least one.
func (s *Shares) Add(m *Allocation, records int) { s.parts = append(s.parts, share{m, records}) }

// Handle notes that the records are handled. Only its first call has an effect.
func (s *Shares) Handle() {
	if s.handled {
		return
	}
	s.handled = true
	for _, part := range s.parts {
		part.of.handle(part.records)
	}
}

// Free notes that the records are finished or dropped. Only its first call has an effect.
func (s *Shares) Free() {
	s.Handle()
	for _, part := range s.parts {
		part.of.finish(part.records)
	}
	s.parts = nil
}
