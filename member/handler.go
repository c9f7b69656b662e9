package member

import (
	"context"
	"errors"
	"reflect"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/consume"
	"github.com/groupkit/groupkit/member/internal/handling"
	"github.com/groupkit/groupkit/member/internal/retry"
)

// A Handler processes a batch of records from one partition, in offset order.
// It must not modify the records or the slice.
//
// Returning nil marks all records as handled. They are committed once the
// brokers have acknowledged any output that the handler produced with
// [Member.Client]. If the handler returns an error or panics, it is retried
// with the records that it has not marked with [Progress]; see
// [Config].Attempts and [Permanent]. If it had marked all of them, the error
// only emits EventHandlerFailed.
//
// Each partition has its own goroutine, which makes one call at a time, so
// calls for different partitions run concurrently. With [ByKey], each call gets
// one record, and calls for different keys run concurrently.
//
// ctx is canceled when the partition is lost or the member must stop, and
// always before another member can own the partition; see the package
// documentation. Once Done is closed, context.Cause returns the reason. ctx.Err
// reads the clock, so after the process was suspended it can return an error
// slightly before Done is closed. Contexts derived from ctx do not read the
// clock.
//
// If a client hook set record.Context, as tracing hooks do, the handler gets a
// copy of the record. Its Context keeps those values and otherwise behaves like
// ctx: it is canceled at the same time and with the same cause, and works with
// [Progress] and [Halting].
type Handler func(ctx context.Context, records []*kgo.Record) error

func (handle Handler) work() (consume.Work, error) {
	if handle == nil {
		return consume.Work{}, errors.New("the handler is nil: pass a Handler to Run")
	}
	return consume.Work{Handle: consume.Handler(handle), Each: isEach(handle)}, nil
}

// Each returns a Handler that calls handle for one record at a time, and
// reports [Progress] after each. An error therefore affects only one record,
// and a revoked partition is released after the current record.
//
// If other partitions are waiting for a Config.Concurrency slot, the partition
// yields its slot between records, unless the Handler is wrapped in another.
func Each(handle func(ctx context.Context, record *kgo.Record) error) Handler {
	return recordHandler(handle).each
}

type recordHandler func(context.Context, *kgo.Record) error

// isEach reports whether Each returned handle. All values of one method have the same code pointer.
func isEach(handle Handler) bool {
	return reflect.ValueOf(handle).Pointer() == reflect.ValueOf(Each(nil)).Pointer()
}

func (handle recordHandler) each(ctx context.Context, records []*kgo.Record) error {
	return consume.Each(ctx, records, handle)
}

// Progress marks the first n records of the current [Handler] call as handled.
// They can then be committed, and are not redelivered if the handler fails on
// later records. The count never decreases. Every call counts as progress for
// Config.StallTimeout, even with the same n.
//
// Progress may be called from any goroutine until the handler returns. Outside
// a handler, it does nothing.
func Progress(ctx context.Context, n int) {
	if c := handling.Of(ctx); c != nil {
		c.Progress(n)
	}
}

// Halting reports whether the current [Handler] call should stop early, because
// its partition is being revoked, [Member.Pause] or [Member.Seek] was called,
// or the member is closing. The handler should then finish its in-flight work
// and return [ErrHalted]; the records marked with [Progress] are committed,
// except after Seek. Returning nil instead marks all records as handled.
// Outside a handler, Halting reports whether ctx is canceled.
//
// During a revocation or shutdown, Halting stays false in two kinds of calls,
// so that they can finish. With [ByKey], these are the calls for records at
// lower offsets than one that is already handled. With Config.BatchWait, it is
// the call for the final, incomplete batch. The contexts of these calls are
// canceled after Config.DrainTimeout.
func Halting(ctx context.Context) bool {
	c := handling.Of(ctx)
	return ctx.Err() != nil || c != nil && c.Halting.Load()
}

// Origin returns a record's original topic, partition and offset. These differ
// from the record's own fields if it came through a retry topic
// (Config.RetryDelays), or was replayed from the dead-letter topic
// (Config.ReplayTopic). The result is the same for every delivery, so it can
// serve as an idempotency key.
func Origin(record *kgo.Record) (topic string, partition int32, offset int64) {
	return retry.Origin(record)
}
