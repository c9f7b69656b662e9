package buffer

import (
	"cmp"

	"github.com/groupkit/groupkit/member/internal/xsync"
)

// An Account counts the memory of one partition's queue.
type Account struct {
	buffer *Buffer
	bytes  int64
}

// NewAccount returns an empty account.
func (b *Buffer) NewAccount() Account { return Account{buffer: b} }

// Room returns how many bytes are left of the partition's share.
func (a *Account) Room() int64 { return a.buffer.share.Load() - a.bytes }

// IsFull reports whether fetching has to pause. blocked means that the records wait for the user.
func (a *Account) IsFull(blocked bool) bool { return a.bytes > a.buffer.limit(blocked) }

// MayResume reports whether a paused partition can be fetched again. lastBatch means that it has one
// allocation left.
func (a *Account) MayResume(blocked, lastBatch bool) bool {
	b := a.buffer
	limit := b.limit(blocked)
	// Memory is freed a batch at a time, so the last batch may exceed half the limit until the
	// handler is idle. Close to trimming, an earlier fetch would only be dropped.
	return a.bytes <= limit/2 || a.bytes <= limit && lastBatch && b.queued.Load() <= b.size+b.size/4
}

// An Allocation is the memory of the records that one poll returned for one partition. They share
// it until the last is handled.
type Allocation struct {
	bytes    int64
	response *Response // nil if the records were copied
	left     int       // unhandled records, after Split
}

// Allocate counts queued records. in is the response that they point into, or nil for copies.
func (a *Account) Allocate(bytes int64, in *Response) *Allocation {
	if in != nil {
		in.users.Add(1)
	}
	a.bytes += bytes
	a.buffer.queued.Add(bytes)
	return &Allocation{bytes: bytes, response: in}
}

// Free releases an allocation, which may be nil or already free.
func (a *Account) Free(m *Allocation) {
	if m == nil {
		return
	}
	a.bytes -= m.bytes
	if b := a.buffer; b.queued.Add(-m.bytes) <= b.wanted.Load() {
		xsync.Signal(b.room)
	}
	if m.response != nil {
		m.response.release()
	}
	m.bytes, m.response = 0, nil
}

// Split prepares for one FreeRecord call per record. Only its first call has an effect.
func (m *Allocation) Split(records int) { m.left = cmp.Or(m.left, records) }

// FreeRecord releases a split allocation once all of its records are handled.
func (a *Account) FreeRecord(m *Allocation) {
	if m.left--; m.left == 0 {
		a.Free(m)
	}
}
