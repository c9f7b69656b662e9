package fetch

import (
	"context"
	"sync"

	"github.com/groupkit/groupkit/member/internal/xsync"
)

// A pollGate lets a goroutine ensure that all polled records are queued, and that no poll is in flight.
// kgo.BlockRebalanceOnPoll cannot do this, because draining one partition would stop the polling of all.
type pollGate struct {
	polling xsync.Mutex // held from before a poll until its records are queued

	mu      sync.Mutex
	ctx     context.Context // of the poll in flight
	cancel  context.CancelFunc
	waiting int // goroutines that wait in between
}

// next returns the context for the next poll. queued must follow.
func (g *pollGate) next(parent context.Context) context.Context {
	g.polling.Lock()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ctx == nil || g.ctx.Err() != nil {
		g.ctx, g.cancel = context.WithCancel(parent)
	}
	if g.waiting > 0 {
		g.cancel()
	}
	return g.ctx
}

// queued is called when the records of the last poll are queued.
func (g *pollGate) queued() { g.polling.Unlock() }

// interrupt cancels the poll in flight. It is also called after the last poll, so that next uses its new parent.
func (g *pollGate) interrupt() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.cancel != nil {
		g.cancel()
	}
}

// between calls f while no poll is in flight and all polled records are queued.
func (g *pollGate) between(f func()) {
	g.mu.Lock()
	g.waiting++
	if g.cancel != nil {
		g.cancel()
	}
	g.mu.Unlock()
	g.polling.Lock()
	defer g.polling.Unlock()
	g.mu.Lock()
	g.waiting--
	g.mu.Unlock()
	f()
}
