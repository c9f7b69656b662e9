package handling

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A recordContext is the context of a record during one call of a handler: it has the record's
// values, and ends with the call.
type recordContext struct {
	context.Context // of the call
	values          context.Context
}

// Value implements context.Context.
func (c *recordContext) Value(key any) any {
	switch key {
	case Key{}, CallKey{}:
		return c.Context.Value(key) // the values may be those of a record of an earlier call
	case recycleKey:
		return nil
	}
	if value := c.values.Value(key); value != nil {
		return value
	}
	return c.Context.Value(key)
}

// Values returns a context with the values of the record's, if there is one record, and of no call.
func Values(records []*kgo.Record) context.Context {
	if len(records) != 1 || records[0].Context == nil {
		return context.Background()
	}
	if lent, ok := records[0].Context.(*recordContext); ok {
		return lent.values
	}
	return context.WithoutCancel(records[0].Context)
}

// LendWith is Lend for a call that is monitored. It returns ctx with the values, and records for it.
// If there is one record, its context is the same.
func LendWith(ctx, values context.Context, records []*kgo.Record) (context.Context, []*kgo.Record) {
	its := &recordContext{ctx, context.WithoutCancel(values)}
	if len(records) != 1 {
		return its, Lend(ctx, records)
	}
	record := *records[0]
	record.Context = its
	return its, []*kgo.Record{&record}
}

// Lend returns the records for a call with the context ctx. Records that have a context are copied,
// and the context of a copy keeps the values and ends with ctx: hooks of a client, kotel's for one,
// give records a context that never ends, and tracing code works in that.
//
// The records themselves stay as they are, because hooks of the client and what an earlier call left
// running may still read them.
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
		// Without its end, so that context.Cause finds that of the call.
		l.context = recordContext{ctx, context.WithoutCancel(r.Context)}
		l.record = *r
		l.record.Context = &l.context
		lent[i] = &l.record
	}
	return lent
}

// recycleKey is the key by which kgo finds the pool of a record (kgo.WithPools). A copy is of
// none: its Recycle would panic, and with the key hidden does nothing.
var recycleKey = func() any {
	var asked keyRecorder
	(&kgo.Record{Context: &asked}).Recycle()
	return asked.key
}()

// A keyRecorder is a context that records for which key it was asked.
type keyRecorder struct {
	context.Context
	key any
}

// Value implements context.Context.
func (r *keyRecorder) Value(key any) any {
	r.key = key
	return nil
}
