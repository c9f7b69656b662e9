package handling

import (
	"context"
	"sync/atomic"
)

// A Call is one call of a handler. The handler changes it by member.Progress.
type Call struct {
	Records int          // how many it was called with
	Handled atomic.Int64 // how many of them are handled
	Beats   atomic.Int64 // how often it reported progress
	Halting atomic.Bool  // whether it should begin no further record
	Single  atomic.Bool  // whether an error concerns one record; read after the call
}

// Progress reports that the first n records are handled. Handled never goes back.
func (c *Call) Progress(n int) {
	c.Beats.Add(1)
	for {
		before := c.Handled.Load()
		if int64(n) <= before || c.Handled.CompareAndSwap(before, int64(min(n, c.Records))) {
			return
		}
	}
}

// Key is the key by which a context holds its *Call.
type Key struct{}

// CallKey is the key by which package member finds its own part of the call.
type CallKey struct{}

// Of returns the call that ctx belongs to, nil outside of a handler.
func Of(ctx context.Context) *Call {
	c, _ := ctx.Value(Key{}).(*Call)
	return c
}
