package handling

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A recordContext is a record's context during one handler call. It has the record's values, and is canceled
// with the call.
type recordContext struct {
	context.Context // the call's context
	values          context.Context
}

// Value implements context.Context.
func (c *recordContext) Value(key any) any {
	switch key {
	case Key{}, CallKey{}:
		return c.Context.Value(key) // c.values may come from an earlier call
	case recycleKey:
		return nil
	}
	if value := c.values.Value(key); value != nil {
		return value
	}
	return c.Context.Value(key)
}

// Values returns a context with the values of a single record, without its cancellation. For a batch it
// returns context.Background.
func Values(records []*kgo.Record) context.Context {
	if len(records) != 1 || records[0].Context == nil {
		return context.Background()
	}
	if lent, ok := records[0].Context.(*recordContext); ok {
		return lent.values
	}
	return context.WithoutCancel(records[0].Context)
}

// LendWith is Lend for a monitored call. It returns ctx with the given values added, and the records to use
// with it. A single record gets that same context.
func LendWith(ctx, values context.Context, records []*kgo.Record) (context.Context, []*kgo.Record) {
	merged := &recordContext{ctx, context.WithoutCancel(values)}
	if len(records) != 1 {
		return merged, Lend(ctx, records)
	}
	record := *records[0]
	record.Context = merged
	return merged, []*kgo.Record{&record}
}

// Lend returns the records to pass to a call with the context ctx. A record that has a context is copied, and
// the copy's context keeps the values but is canceled with ctx. Hooks such as kotel's give records a context
// that is never canceled, and tracing code does its work under that context.
//
// The original records are not modified, because hooks and goroutines of an earlier call may still read them.
func Lend(ctx context.Context, records []*kgo.Record) []*kgo.Record {
	own := 0
	for _, r := range records {
		if r.Context != nil {
			own++
		}
	}
	if own == 0 {
		return records
	}
	type loan struct {
		record  kgo.Record
		context recordContext
	}
	lent, loans := make([]*kgo.Record, len(records)), make([]loan, own)
	for i, r := range records {
		if lent[i] = r; r.Context == nil {
			continue
		}
		l := &loans[0]
		loans = loans[1:]
		// WithoutCancel makes context.Cause find the call's cause.
		l.context = recordContext{ctx, context.WithoutCancel(r.Context)}
		l.record = *r
		l.record.Context = &l.context
		lent[i] = &l.record
	}
	return lent
}

// recycleKey is the context key under which kgo finds a record's pool (kgo.WithPools). A copy belongs to no
// pool, so Recycle would panic. Hiding the key makes it a no-op.
var recycleKey = func() any {
	var recorder keyRecorder
	(&kgo.Record{Context: &recorder}).Recycle()
	return recorder.key
}()

// A keyRecorder is a context that records the last key that was looked up.
type keyRecorder struct {
	context.Context
	key any
}

// Value implements context.Context.
func (r *keyRecorder) Value(key any) any {
	r.key = key
	return nil
}
