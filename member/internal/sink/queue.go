package sink

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/buffer"
	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// A part is the records of one handler call.
type part struct {
	ack      callstate.Ack
	tracker  callstate.Tracker // of the call
	arrived  time.Time
	admitted chan struct{} // closed when it is buffered

	records []*kgo.Record // those that are not written or being written
	bytes   int64         // of those
	overdue bool          // it was in a write that failed
}

func (p *part) hasEnded() bool { return p.ack.Context().Err() != nil }

func (p *part) isUrgent() bool { return p.overdue || xsync.Closed(p.ack.Urgent()) }

// A batch is the records of one write. It holds all remaining records of its parts, except perhaps the last.
type batch struct {
	pieces  []piece
	records int
	bytes   int64
	full    bool // the next record did not fit
}

// A piece is the leading records of a part.
type piece struct {
	of      *part
	records []*kgo.Record // the part's other records follow in the same array
	bytes   int64
	last    bool // the part has no others
}

// A queue holds the parts that are not written, oldest first. The sink's lock guards it.
type queue struct {
	limits Limits

	buffered []*part
	records  int
	bytes    int64

	waiting []*part // their handlers wait for room
}

func (q *queue) isFull() bool { return q.records >= q.limits.Records || q.bytes >= q.limits.Bytes }

func (q *queue) add(p *part) {
	q.waiting = append(q.waiting, p)
	q.admit()
}

func (q *queue) admit() {
	for len(q.waiting) > 0 && !q.isFull() {
		p := q.waiting[0]
		q.waiting = slices.Delete(q.waiting, 0, 1)
		q.buffered = append(q.buffered, p)
		q.records += len(p.records)
		q.bytes += p.bytes
		close(p.admitted)
	}
}

// withdraw removes a part unless it is buffered, and reports whether it did.
func (q *queue) withdraw(p *part) bool {
	i := slices.Index(q.waiting, p)
	if i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
	}
	return i >= 0
}

// dropEnded removes the leading parts whose acknowledgement has ended, and reports whether a part is left.
func (q *queue) dropEnded() bool {
	for len(q.buffered) > 0 && q.buffered[0].hasEnded() {
		p := q.buffered[0]
		q.remove(len(p.records), p.bytes)
	}
	return len(q.buffered) > 0
}

// remove takes the leading records of the oldest part.
func (q *queue) remove(n int, bytes int64) piece {
	p := q.buffered[0]
	if n == len(p.records) {
		bytes = p.bytes // as they were counted, even if a wrapper has changed the records since
	}
	taken := piece{of: p, records: p.records[:n], bytes: bytes, last: n == len(p.records)}
	p.records = p.records[n:]
	p.bytes -= bytes
	q.records -= n
	q.bytes -= bytes
	if taken.last {
		q.buffered[0] = nil
		q.buffered = q.buffered[1:]
	}
	q.admit()
	return taken
}

// untilDue returns how long the next write has to wait. The queue must not be empty.
func (q *queue) untilDue() time.Duration {
	if q.isFull() || slices.ContainsFunc(q.buffered, (*part).isUrgent) {
		return 0
	}
	return q.limits.Wait - time.Since(q.buffered[0].arrived)
}

// take removes the records for a write, from at most the given number of parts.
func (q *queue) take(parts int) (b batch) {
	for len(b.pieces) < parts && q.dropEnded() {
		n, bytes := 0, int64(0)
		for _, r := range q.buffered[0].records {
			size := buffer.PayloadOf(r)
			fits := b.records < q.limits.Records && b.bytes+size <= q.limits.Bytes
			if !fits && b.records > 0 {
				b.full = true
				break
			}
			n++
			bytes += size
			b.records++
			b.bytes += size
		}
		if n == 0 {
			break
		}
		taken := q.remove(n, bytes)
		b.pieces = append(b.pieces, taken)
		if !taken.last {
			break
		}
	}
	return b
}

// putBack undoes the last take, after a write that failed.
func (q *queue) putBack(b batch) {
	var removed []*part
	for _, taken := range b.pieces {
		p := taken.of
		p.records = taken.records[:len(taken.records)+len(p.records)]
		p.bytes += taken.bytes
		q.bytes += taken.bytes
		p.overdue = true
		if taken.last {
			removed = append(removed, p)
		}
	}
	q.buffered = append(removed, q.buffered...)
	q.records += b.records
}
