package handling

import (
	"context"
	"sync/atomic"
)

// A Call is one handler call. The handler updates it through member.Progress.
type Call struct {
	Records int          // the number of records in the call
	Handled atomic.Int64 // the number of leading records that are handled
	Beats   atomic.Int64 // the number of Progress calls
	Halting atomic.Bool  // whether the handler should start no further record
	Single  atomic.Bool  // whether an error concerns one record; read after the call
}

// Progress reports that the first n records are handled. Handled never decreases.
func (c *Call) Progress(n int) {
	c.Beats.Add(1)
	for {
		before := c.Handled.Load()
		if int64(n) <= before || c.Handled.CompareAndSwap(before, int64(min(n, c.Records))) {
			return
		}
	}
}

// Key is the context key of the *Call.
type Key struct{}

// CallKey is the context key of the consumer's own state for the call.
type CallKey struct{}

// Of returns the call that ctx belongs to, or nil outside a handler.
func Of(ctx context.Context) *Call {
	c, _ := ctx.Value(Key{}).(*Call)
	return c
}
