package consume

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/buffer"
	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/completion"
)

// An outputBlock is consecutive output of Member.Produce in one call. Its parts share one hold, which behaves like a
// hold for each: it begins at the oldest input whose output is in flight, and a failure concerns only its own input.
// The partition's lock guards it.
type outputBlock struct {
	*pendingWork
	promise func(*kgo.Record, error)
	memory  *buffer.Block
	parts   []outputPart // from the oldest one that is in flight; neither end of their scopes decreases
	failed  bool         // a write has failed; produceApart may not have waited for kgo, so the memory is not reused
}

// An outputPart is records that were passed to Produce together.
type outputPart struct {
	records []kgo.Record
	writes  int // in flight
	scope   callstate.Scope
	topic   string
}

// mayShareBlocks reports whether several records may use one block. One stalled record keeps the memory of its
// whole block, which kgo's limits do not count.
func (co *Consumer) mayShareBlocks() bool { return co.sharedBytes.Load() <= co.cfg.BufferBytes }

// newOutputBlockLocked returns an empty block for work that has begun. It has room for as much output as the
// partition's last block got, or for twice as much if that one was too small.
func newOutputBlockLocked(w *pendingWork, needed buffer.Extent, lastWasTooSmall bool) *outputBlock {
	co, last := w.call.run.consumer, w.partition.pending.lastBlock
	var expected buffer.Extent
	switch {
	case !co.mayShareBlocks():
	case lastWasTooSmall:
		expected = last.Times(2)
	default:
		expected = last.Times(1)
	}
	b := &outputBlock{pendingWork: w, memory: co.blocks.Get(needed, expected), parts: make([]outputPart, 0, expected.Records/needed.Records)}
	b.promise = b.produced
	co.sharedBytes.Add(b.memory.SharedSize())
	return b
}

// precedesLocked reports whether the block, which may be nil, could also hold back the records of a scope.
func (b *outputBlock) precedesLocked(scope callstate.Scope) bool {
	if b == nil || !b.hold.IsPending() || b.hold.Next() != nil {
		return false
	}
	last := b.parts[len(b.parts)-1].scope
	isLater := scope.From >= last.From && scope.To >= last.To
	return isLater && !b.call.state.hasReturned() && b.call.Err() == nil
}

// extendLocked holds back the records of a scope that the block precedes.
func (b *outputBlock) extendLocked(scope callstate.Scope) {
	b.scope.To = scope.To
	b.hold.Extend(b.call.numbers(scope).To)
}

// addLocked adds a part, and returns the room for its records.
func (b *outputBlock) addLocked(scope callstate.Scope, topic string, size buffer.Extent) buffer.Room {
	room := b.memory.Cut(size)
	b.parts = append(b.parts, outputPart{records: room.Records, writes: size.Records, scope: scope, topic: topic})
	b.partition.pending.lastBlock = b.memory.Used()
	b.call.countWritesLocked(b.pendingWork, size.Records)
	return room
}

// partOf returns the part of a record that is in flight. The last part needs no search.
func (b *outputBlock) partOf(r *kgo.Record) *outputPart {
	last := len(b.parts) - 1
	for i := range last {
		part := &b.parts[i]
		for j := range part.records {
			if &part.records[j] == r {
				return part
			}
		}
	}
	return &b.parts[last]
}

// settle records the result of one record. v applies if that fails its input.
func (b *outputBlock) settle(r *kgo.Record, err error, v verdict) {
	c := b.call
	if err != nil {
		err = c.explainOutput(r, fmt.Errorf("topic %q: %w", r.Topic, err))
	}
	if callstate.IsBlameless(err) {
		v.blame = blameNone
	}
	c.complete(func() {
		c.countWritesLocked(b.pendingWork, -1)
		part := b.partOf(r)
		part.writes--
		if err != nil {
			b.failPartLocked(part, err, v)
		}
		if b.parts[0].writes == 0 {
			b.advanceLocked()
		}
	})
}

// failPartLocked fails the input of one part. The earlier inputs stay with the block's hold.
func (b *outputBlock) failPartLocked(part *outputPart, err error, v verdict) {
	b.failed = true
	if !b.hold.IsPending() {
		return
	}
	w, c := b.pendingWork, b.call
	if part.scope != w.scope {
		w = &pendingWork{kind: explicitOutput, call: c, partition: b.partition, scope: part.scope, topic: part.topic}
		held := c.numbers(part.scope)
		held.To = min(held.To, b.hold.To) // the others are withdrawn
		w.hold = c.chain.Hold(held, w)
	}
	if c.run.ctx.Err() != nil {
		w.abortLocked(err)
	} else {
		w.failLocked(fmt.Errorf("%w: %w", errUnacknowledged, err), v)
	}
}

// advanceLocked releases the inputs of the leading parts that are written.
func (b *outputBlock) advanceLocked() {
	for len(b.parts) > 0 && b.parts[0].writes == 0 {
		b.parts = b.parts[1:]
	}
	if len(b.parts) == 0 {
		b.succeedLocked()
		b.freeLocked()
		return
	}
	if !b.hold.IsPending() {
		return
	}
	oldest := &b.parts[0]
	rest := completion.Range{From: max(b.call.numbers(oldest.scope).From, b.hold.From), To: b.hold.To}
	isNeeded := rest.Len() > 0 && b.hold.Narrow(rest) // otherwise the rest is redelivered anyway
	if !isNeeded {
		b.succeedLocked()
		return
	}
	b.scope.From = oldest.scope.From
	b.topic = oldest.topic
}

// freeLocked gives up the memory once no record is in flight.
func (b *outputBlock) freeLocked() {
	co := b.call.run.consumer
	co.sharedBytes.Add(-b.memory.SharedSize())
	if !b.failed {
		co.blocks.Put(b.memory)
	}
	b.memory = nil
	b.parts = nil
}
