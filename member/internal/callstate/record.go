package callstate

import (
	"context"
	"reflect"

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
	case Key{}, CallKey{}, OwnerKey{}, passKey{}:
		return c.Context.Value(key) // c.values may come from an earlier call
	case recycleKey:
		return nil
	}
	if value := c.values.Value(key); value != nil {
		return value
	}
	return c.Context.Value(key)
}

// WithValues returns a context that is canceled with ctx, and also has the values of another. It does not
// belong to that one's call.
func WithValues(ctx, values context.Context) context.Context {
	return &recordContext{ctx, context.WithoutCancel(values)}
}

// SameContext reports whether a and b are the same pointer. Comparing a user's context of another kind could panic.
func SameContext(a, b context.Context) bool {
	return reflect.TypeOf(a).Kind() == reflect.Pointer && a == b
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

// A Loan is copies of records for user code, which may change or keep them. They share only the bytes of
// keys, values and header values with the originals.
type Loan []kgo.Record

// Records returns a new slice of the copies.
func (l Loan) Records() []*kgo.Record {
	records := make([]*kgo.Record, len(l))
	for i := range l {
		records[i] = &l[i]
	}
	return records
}

// Lend copies records for a call with the context ctx. If a record has a context, that of its copy keeps the
// values but is canceled with ctx. Hooks such as kotel's give records a context that is never canceled, and
// tracing code does its work under that context.
func Lend(ctx context.Context, records []*kgo.Record) Loan {
	loan := make(Loan, len(records))
	var headers, contexts int
	for i, r := range records {
		loan[i] = *r
		if len(r.Headers) == 0 {
			loan[i].Headers = nil // it may have room to append
		}
		headers += len(r.Headers)
		if r.Context != nil {
			contexts++
		}
	}
	if headers+contexts == 0 {
		return loan
	}
	spareHeaders, spareContexts := make([]kgo.RecordHeader, headers), make([]recordContext, contexts)
	for i := range loan {
		r := &loan[i]
		if r.Headers != nil {
			n := copy(spareHeaders, r.Headers)
			r.Headers, spareHeaders = spareHeaders[:n:n], spareHeaders[n:]
		}
		spareContexts = bindContext(ctx, r, spareContexts)
	}
	return loan
}

// bindContext replaces a record's context, if it has one, with the first of spare. It returns the unused ones.
func bindContext(ctx context.Context, r *kgo.Record, spare []recordContext) []recordContext {
	if r.Context == nil {
		return spare
	}
	spare[0] = recordContext{ctx, context.WithoutCancel(r.Context)} // so that context.Cause finds the call's cause
	r.Context = &spare[0]
	return spare[1:]
}

// LendWith is Lend for a monitored call. It also returns ctx with the given values added. A single record
// gets that same context.
func LendWith(ctx, values context.Context, records []*kgo.Record) (context.Context, Loan) {
	merged := WithValues(ctx, values)
	loan := Lend(ctx, records)
	if len(loan) == 1 {
		loan[0].Context = merged
	}
	return merged, loan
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
