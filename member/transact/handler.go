package transact

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/internal/callstate"
)

const (
	// A slow transform's output is committed after minCollect, or after collectRatio times the duration
	// of the last transaction if that is longer. That bounds both the output's delay and the overhead.
	minCollect   = 100 * time.Millisecond
	collectRatio = 10
	// maxCollectBytes bounds the memory of a transform that multiplies its input.
	maxCollectBytes = 16 << 20
	recordOverhead  = 200
)

var errNotCommitted = errors.New("the transaction failed")

// A handler is the member.PartitionHandler of one input partition.
type handler struct {
	*run
	partition member.Partition
	topicID   [16]byte

	producer *producer     // nil after a failure
	stored   position      // in the second group; current as long as the producer is not fenced
	took     time.Duration // the last transaction
}

// A position is the offset after a record, and that record's leader epoch. Each is -1 if unknown.
type position kgo.EpochOffset

// covers reports whether r is before the position. A record with a newer epoch is not: it reuses an offset
// that was lost in an unclean leader election.
func (p position) covers(r *kgo.Record) bool {
	return r.Offset < p.Offset && (p.Epoch < 0 || r.LeaderEpoch <= p.Epoch)
}

// Start fences the previous owner. The open function must not, because it runs during a warm-up. The member
// starts at its own group's offset, and Handle skips the records up to the stored one.
func (h *handler) Start(ctx context.Context, _ member.FencingToken) (int64, error) {
	err := h.connect(ctx)
	if denied, ok := errors.AsType[*aclError](err); ok && !h.started.Load() {
		h.stop(denied)
	} else if err == nil {
		h.started.Store(true)
	}
	return member.Committed, err
}

// connect replaces the producer. That ends any open transaction, so the stored position is final.
func (h *handler) connect(ctx context.Context) error {
	h.disconnect()
	if err := ctx.Err(); err != nil { // a former owner must not fence its successor
		return err
	}
	p, err := newProducer(h.run, h.partition, h.topicID)
	if err != nil {
		return err
	}
	stored, err := p.fence(ctx)
	if err != nil {
		p.close()
		return err
	}
	h.producer, h.stored = p, stored
	return nil
}

func (h *handler) disconnect() {
	if h.producer != nil {
		h.producer.close()
		h.producer = nil
	}
}

// Close implements member.PartitionHandler.
func (h *handler) Close(context.Context, error) error {
	h.disconnect()
	return nil
}

// A batch is the output that is not committed yet.
type batch struct {
	output []*kgo.Record
	bytes  int
	began  time.Time
	next   position // after the last transformed record
}

// Handle transforms records before it begins a transaction, so that a slow or failing transform keeps none open.
func (h *handler) Handle(ctx context.Context, records []*kgo.Record) error {
	if h.producer == nil {
		if err := h.connect(ctx); err != nil {
			return callstate.Blameless(err)
		}
	}
	b, finished := batch{began: time.Now()}, 0
	var failed error
	err := member.Each(func(recordCtx context.Context, r *kgo.Record) error {
		if err := h.add(recordCtx, &b, r); err != nil {
			return fmt.Errorf("%w", err) // no commit error wraps this one, unlike context.Canceled
		}
		if finished++; b.bytes < maxCollectBytes && time.Since(b.began) < max(minCollect, collectRatio*h.took) {
			return nil
		}
		if failed = h.commit(ctx, b); failed != nil {
			return errNotCommitted
		}
		member.Progress(ctx, finished)
		b = batch{began: time.Now()}
		return nil
	})(ctx, records)
	if failed == nil {
		failed = h.commit(ctx, b)
	}
	return cmp.Or(failed, err) // only with the error of Each do the records that it finished count as handled
}

// add adds the output of a record to b, unless that output is committed.
func (h *handler) add(ctx context.Context, b *batch, r *kgo.Record) error {
	if h.stored.covers(r) {
		return nil
	}
	next := position{Epoch: r.LeaderEpoch, Offset: r.Offset + 1} // the transform may change r
	output, err := h.transform(ctx, r)
	if err != nil {
		return err
	}
	copies := make([]kgo.Record, len(output)) // kgo changes the records that it produces
	for i, o := range output {
		if o == nil || o.Topic == "" && h.defaultTopic == "" {
			return errors.New("the transform returned a record that is nil or has no topic: set its Topic, or kgo.DefaultProduceTopic")
		}
		copies[i] = *o
	}
	for i := range copies {
		o := &copies[i]
		o.Topic = cmp.Or(o.Topic, h.defaultTopic)
		o.Context = member.Untracked(context.WithoutCancel(cmp.Or(o.Context, ctx))) // for hooks; see producer.bounded
		b.output, b.bytes = append(b.output, o), b.bytes+len(o.Key)+len(o.Value)+recordOverhead
	}
	b.next = next
	return nil
}

// commit writes b in a transaction. Without output it needs none, and the member's own commit suffices.
func (h *handler) commit(ctx context.Context, b batch) error {
	if len(b.output) == 0 {
		return nil
	}
	began := time.Now()
	err := h.producer.commit(ctx, b.output, b.next)
	if err == nil {
		h.stored, h.took = b.next, time.Since(began)
		return nil
	}
	// Abort now, because an open transaction blocks the readers of the output. Handle repeats a failed attempt.
	_ = h.connect(ctx)
	if errors.Is(err, member.ErrPermanent) {
		return err
	}
	return callstate.Blameless(err)
}
