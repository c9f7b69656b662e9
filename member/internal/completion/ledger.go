package completion

import (
	"cmp"
	"iter"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/buffer"
)

// A Batch is consecutive records of a partition, at least one.
type Batch struct {
	Records []*kgo.Record
	Next    kgo.EpochOffset // the position once all are finished, past any transaction markers
	Memory  buffer.Shares
}

// A Key says which earlier records a batch follows. The zero value follows none.
type Key struct {
	Hash    uint64
	Ordered bool
}

// A Range is the records with the numbers from From up to, but not including, To.
type Range struct{ From, To int64 }

// Len returns the number of records.
func (r Range) Len() int { return int(r.To - r.From) }

// An entry is a Batch in a ledger. Its Records are nil once all are finished.
type entry[W Work] struct {
	Batch
	Range
	end       int64 // the offset after the last record
	chain     *Chain[W]
	disposed  []bool   // by record; nil if none is
	checksums []uint32 // by record

	next        *entry[W]
	nextInChain *entry[W]
}

func (e *entry[W]) isDisposed(number int64) bool {
	return e.disposed != nil && e.disposed[number-e.From]
}

// areDisposed reports whether all records of a range, which may be empty, were disposed of.
func (e *entry[W]) areDisposed(r Range) bool {
	for number := r.From; number < r.To; number++ {
		if !e.isDisposed(number) {
			return false
		}
	}
	return true
}

// deliverable returns the records of a range, up to the first one that was disposed of.
func (e *entry[W]) deliverable(r Range) []*kgo.Record {
	from, to := int(r.From-e.From), int(r.To-e.From)
	if e.disposed != nil {
		if i := slices.Index(e.disposed[from:to], true); i >= 0 {
			to = from + i
		}
	}
	return e.Records[from:to:to]
}

// A Ledger holds the records from a partition's oldest unfinished record to its newest delivered one. The
// zero value is empty.
type Ledger[W Work] struct {
	oldest, newest *entry[W]
	numbers        Range // from the position to the end of newest
	unfinished     int
	handledTo      int64 // the number after the newest record that was handled
	pending        int   // holds without a result
	succeeded      bool

	chains  map[uint64]*Chain[W] // the ordered ones, while they are claimed or have unfinished records
	ready   []*Chain[W]          // ascending by readyAt
	claimed int
	stale   int // chains that were claimed before a Reset; no other is ready meanwhile
	resets  int
}

// Add appends unhandled records.
func (l *Ledger[W]) Add(b Batch, key Key) {
	e := &entry[W]{Batch: b, chain: l.chainOf(key), checksums: make([]uint32, len(b.Records))}
	e.Range = Range{From: l.numbers.To, To: l.numbers.To + int64(len(b.Records))}
	e.end = b.Records[len(b.Records)-1].Offset + 1
	if l.oldest == nil {
		l.oldest = e
	} else {
		l.newest.next = e
	}
	l.newest = e
	l.numbers.To = e.To
	l.unfinished += e.Len()
	e.chain.add(e)
}

func (l *Ledger[W]) chainOf(key Key) *Chain[W] {
	if c := l.chains[key.Hash]; key.Ordered && c != nil {
		return c
	}
	c := &Chain[W]{ledger: l, key: key, resets: l.resets, readyAt: notReady}
	if key.Ordered {
		if l.chains == nil {
			l.chains = make(map[uint64]*Chain[W])
		}
		l.chains[key.Hash] = c
	}
	return c
}

// Pass makes next the position after the newest record. The ledger must not be empty.
func (l *Ledger[W]) Pass(next kgo.EpochOffset) { l.newest.Next = next }

// Advance removes the leading finished records, and reports whether there were any. end is the offset after
// the last one. position may be committed; it is also past the transaction markers that follow.
func (l *Ledger[W]) Advance() (end int64, position kgo.EpochOffset, moved bool) {
	before := l.numbers.From
	for l.oldest != nil && l.oldest.Records == nil {
		end = l.oldest.end
		position = l.oldest.Next
		l.numbers.From = l.oldest.To
		l.oldest = l.oldest.next
	}
	if e := l.oldest; e != nil && e.chain.finishedTo > l.numbers.From {
		l.numbers.From = e.chain.finishedTo
		position = After(e.Records[l.numbers.From-1-e.From])
		end = position.Offset
	}
	return end, position, l.numbers.From > before
}

// After returns the position to commit when r is finished.
func After(r *kgo.Record) kgo.EpochOffset {
	return kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset + 1}
}

// Reset drops all records, and cancels their work with cause. Their chains ignore all further results.
func (l *Ledger[W]) Reset(cause error) {
	for e := l.oldest; e != nil; e = e.next {
		e.Memory.Free()
		e.chain.drop(cause)
	}
	*l = Ledger[W]{
		numbers: Range{From: l.numbers.To, To: l.numbers.To},
		stale:   l.stale + l.claimed,
		resets:  l.resets + 1,
	}
}

// Ready returns the unclaimed chain with the oldest record that can be delivered, or nil.
func (l *Ledger[W]) Ready() *Chain[W] {
	if l.stale > 0 || len(l.ready) == 0 {
		return nil
	}
	return l.ready[0]
}

// setReady moves a chain to the place of the given record in the ready list, or removes it.
func (l *Ledger[W]) setReady(c *Chain[W], number int64) {
	if c.readyAt == number {
		return
	}
	if c.readyAt != notReady {
		i := l.readyIndex(c.readyAt)
		l.ready = slices.Delete(l.ready, i, i+1)
	}
	c.readyAt = number
	if number != notReady {
		l.ready = slices.Insert(l.ready, l.readyIndex(number), c)
	}
}

func (l *Ledger[W]) readyIndex(number int64) int {
	i, _ := slices.BinarySearchFunc(l.ready, number, func(c *Chain[W], number int64) int {
		return cmp.Compare(c.readyAt, number)
	})
	return i
}

// Chains returns the chains that have unfinished records, oldest first.
func (l *Ledger[W]) Chains() iter.Seq[*Chain[W]] {
	return func(yield func(*Chain[W]) bool) {
		for e := l.oldest; e != nil; e = e.next {
			if e == e.chain.oldest && !yield(e.chain) {
				return
			}
		}
	}
}

// Oldest returns the chain of the oldest unfinished record, and that record. Both are nil if there is none.
func (l *Ledger[W]) Oldest() (*Chain[W], *kgo.Record) {
	for c := range l.Chains() {
		return c, c.oldest.Records[c.finishedTo-c.oldest.From]
	}
	return nil, nil
}

// IsEmpty reports whether Advance has removed all records.
func (l *Ledger[W]) IsEmpty() bool { return l.oldest == nil }

// Numbers returns the records from the position to the newest one.
func (l *Ledger[W]) Numbers() Range { return l.numbers }

// Unfinished returns the number of records that are unhandled, pending or failed.
func (l *Ledger[W]) Unfinished() int { return l.unfinished }

// Ahead returns the number of finished records after the oldest unfinished one.
func (l *Ledger[W]) Ahead() int { return l.numbers.Len() - l.unfinished }

// HandledTo returns the number after the newest record that was handled.
func (l *Ledger[W]) HandledTo() int64 { return l.handledTo }

// HasSucceeded reports whether a record has finished without being disposed of, since the last Reset.
func (l *Ledger[W]) HasSucceeded() bool { return l.succeeded }

// HasPendingWork reports whether a hold has no result yet.
func (l *Ledger[W]) HasPendingWork() bool { return l.pending > 0 }

// HasClaims reports whether a chain is claimed, even if its records were dropped.
func (l *Ledger[W]) HasClaims() bool { return l.claimed+l.stale > 0 }

// HasStaleClaims reports whether a chain that was claimed before a Reset still is.
func (l *Ledger[W]) HasStaleClaims() bool { return l.stale > 0 }
