package sink

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/callstate"
)

// A part is the records of one handler call.
type part struct {
	stream
	ack      callstate.SinkAck
	call     *callstate.Call
	arrived  time.Time
	admitted chan struct{} // closed when it is buffered
	waiting  *entry[*part] // nil unless it waits for room

	whole  bool // it is the delivered batch, so its records correspond to those of the call
	probed bool // it is not whole, and its first record was written alone after a failure
	next   int  // the index of the call's first record that is not known to be written

	records []*kgo.Record // those that are in no batch yet
	bytes   int64         // of those
}

func (p *part) hasEnded() bool { return p.ack.Context().Err() != nil }

func (p *part) part() *part { return p }

// prefix returns the number and size of the leading records that stay within both limits.
func (p *part) prefix(maxRecords int, maxBytes int64) (n int, bytes int64) {
	if len(p.records) <= maxRecords && p.bytes <= maxBytes {
		return len(p.records), p.bytes
	}
	for _, r := range p.records {
		size := kgox.PayloadOf(r)
		if n == maxRecords || bytes+size > maxBytes {
			break
		}
		n++
		bytes += size
	}
	return n, bytes
}

// A piece is consecutive records of a part.
type piece struct {
	of      *part
	records []*kgo.Record
	last    bool // the part has no later ones
}

func (p piece) part() *part { return p.of }

func (p piece) hasEnded() bool { return p.of.hasEnded() }

// succeed tells the member that the records are written.
func (p piece) succeed() {
	switch {
	case p.last:
		p.of.ack.Done(nil)
	case p.of.whole:
		p.of.next += len(p.records)
		p.of.ack.Advance(p.of.next)
	}
}

// fail tells the member that a write of only these records has failed.
func (p piece) fail(err error) {
	culprit := callstate.NoCulprit
	if p.of.whole && len(p.records) == 1 {
		culprit = p.of.next
	}
	p.of.ack.Fail(err, culprit)
}

// A batch is the records of one write.
type batch []piece

func (b batch) count() (records int) {
	for _, p := range b {
		records += len(p.records)
	}
	return records
}

func (b batch) lane() lane { return laneOf(b[0].of.source) }

// head identifies the first record. It is the member's own, which is the same in each delivery, and is only compared.
func (b batch) head() *kgo.Record {
	p := b[0].of
	return p.call.Records[p.next]
}

func (b batch) succeed() {
	for _, p := range b {
		p.succeed()
	}
}

// isCanceled reports whether an acknowledgement has ended, so that a write's error says nothing about the records.
func (b batch) isCanceled() bool { return slices.ContainsFunc(b, piece.hasEnded) }

// mayBeRefused reports whether the batch has failed with an error that leaves its cause open.
func (b batch) mayBeRefused(err error) bool {
	isMarked := callstate.IsPermanent(err) || callstate.IsBlameless(err)
	return err != nil && !isMarked && !b.isCanceled()
}

// middle returns the number of records in the first half of a batch that has several.
func (b batch) middle() int {
	half := b.count() / 2
	if len(b) == 1 {
		return half
	}
	n := len(b[0].records)
	for _, p := range b[1 : len(b)-1] {
		if n+len(p.records)/2 >= half {
			break
		}
		n += len(p.records)
	}
	return n
}

// cut divides a batch after its first n records.
func (b batch) cut(n int) (head, tail batch) {
	i := 0
	for n > 0 && n >= len(b[i].records) {
		n -= len(b[i].records)
		i++
	}
	head = slices.Clone(b[:i])
	tail = slices.Clone(b[i:])
	if n > 0 {
		head = append(head, piece{of: b[i].of, records: b[i].records[:n]})
		tail[0].records = b[i].records[n:]
	}
	return head, tail
}
