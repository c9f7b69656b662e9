package callstate

import (
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// usualHeaders limits how many headers of a batch's first record are expected of the others.
const usualHeaders = 8

// A Snapshot is the member's own copy of a batch, in memory that is reused. It lets the batch's first call have
// the polled records themselves. A [Loan] would allocate as much again as kgo did for them.
type Snapshot struct {
	copies   []kgo.Record
	pointers []*kgo.Record // to each of copies
	headers  []kgo.RecordHeader

	polled   []*kgo.Record // nil once a call has them
	order    []*kgo.Record // a copy of polled, which the handler may sort
	contexts int           // records that have one
}

// size returns the approximate memory of an unused snapshot, in bytes.
func (s *Snapshot) size() int64 {
	const perRecord, perHeader = 176, 40
	return int64(perRecord*len(s.copies) + perHeader*cap(s.headers))
}

// A SnapshotPool holds unused snapshots. A sync.Pool would lose most of them, because a backlog causes a
// garbage collection for every few polls.
type SnapshotPool struct {
	mu     sync.Mutex
	room   int64 // in bytes
	unused []*Snapshot
}

// NewSnapshotPool returns a pool that keeps at most the given number of bytes.
func NewSnapshotPool(bytes int64) *SnapshotPool { return &SnapshotPool{room: bytes} }

// get returns the snapshot that was used last, which may still be in the processor's cache, or a new one.
func (p *SnapshotPool) get() *Snapshot {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := len(p.unused) - 1
	if last < 0 {
		return new(Snapshot)
	}
	s := p.unused[last]
	p.unused = slices.Delete(p.unused, last, last+1)
	p.room += s.size()
	return s
}

// Take copies records, at least one. The caller must no longer use them or their slice.
func (p *SnapshotPool) Take(records []*kgo.Record) *Snapshot {
	s := p.get()
	if len(s.copies) < len(records) {
		s.copies = make([]kgo.Record, len(records)+len(records)/8) // batches vary a little
		s.pointers = Loan(s.copies).Records()
		s.headers = slices.Grow(s.headers, len(s.copies)*min(len(records[0].Headers), usualHeaders))
	}
	s.polled = slices.Clip(records)
	s.order = append(s.order, records...)
	for i, r := range records {
		s.copies[i] = *r
		if r.Headers != nil {
			from := len(s.headers)
			s.headers = append(s.headers, r.Headers...)
			s.copies[i].Headers = slices.Clip(s.headers[from:])
		}
		if cap(r.Headers) > len(r.Headers) { // an append could overwrite another record's
			r.Headers = slices.Clip(r.Headers)
		}
		if r.Context != nil {
			s.contexts++
		}
	}
	return s
}

// Put reuses a snapshot whose records nothing reads any more.
func (p *SnapshotPool) Put(s *Snapshot) {
	clear(s.copies[:len(s.order)])
	clear(s.headers)
	clear(s.order)
	*s = Snapshot{copies: s.copies, pointers: s.pointers, headers: s.headers[:0], order: s.order[:0]}

	p.mu.Lock()
	defer p.mu.Unlock()
	if s.size() <= p.room {
		p.room -= s.size()
		p.unused = append(p.unused, s)
	}
}

// Clear drops the unused snapshots, so that the memory for a backlog does not outlast it.
func (p *SnapshotPool) Clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.unused {
		p.room += s.size()
	}
	p.unused = nil
}

// Records returns the member's copies.
func (s *Snapshot) Records() []*kgo.Record { return s.pointers[:len(s.order)] }
