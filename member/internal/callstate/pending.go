package callstate

import (
	"context"
	"errors"
	"time"
)

// ErrNoRecords is the error for work that cannot hold back any record.
var ErrNoRecords = errors.New("the context belongs to no running handler call, or Progress has marked all its records")

// A Tracker keeps a call's records unfinished after the handler has returned.
type Tracker interface {
	// Defer implements member.Defer.
	Defer(ctx context.Context) Ack
	// DeferToSink is like Defer, for the sink that makes those writes.
	DeferToSink(ctx context.Context, writes *Writes) (SinkAck, error)
	// Reject stops the run with err, because the handler cannot work in it. The call finishes no more records.
	Reject(err error)
}

// An Ack implements a member.Ack.
type Ack interface {
	Done(err error)
	Context() context.Context
	Urgent() <-chan struct{}
	DueIn(d time.Duration)
	RaiseLimit(bytes int64)
}

// An Observer is called for each Defer and Member.Produce of a call, with the index of the first record that
// it covers. settled is called once, with the result or the reason why there is none.
type Observer func(from int) (settled func(error))

// EndedAck returns an acknowledgement for work that comes too late to hold back a record. Its context is canceled
// with cause, and its result is ignored.
func EndedAck(ctx context.Context, cause error) Ack {
	ctx, cancel := context.WithCancelCause(ctx)
	cancel(cause)
	return endedAck{ctx}
}

type endedAck struct{ ctx context.Context }

func (a endedAck) Context() context.Context { return a.ctx }
func (a endedAck) Urgent() <-chan struct{}  { return a.ctx.Done() }
func (endedAck) Done(error)                 {}
func (endedAck) DueIn(time.Duration)        {}
func (endedAck) RaiseLimit(int64)           {}
