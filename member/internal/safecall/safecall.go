package safecall

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/groupkit/groupkit/internal/xtime"
)

// A PanicFunc converts a recovered value into an error. in names the function that panicked. It is
// called by the deferred function, so it can capture the stack.
type PanicFunc func(in string, value any) error

// ErrGoexit means that a function called runtime.Goexit.
var ErrGoexit = errors.New("the call exited its goroutine instead of returning; do not call runtime.Goexit or testing's FailNow")

// A Guard allows one call of a user's function at a time.
type Guard struct {
	name     string
	panicked PanicFunc
	busy     atomic.Bool
}

// NewGuard returns a guard for the function that errors refer to as name, such as "OnPlan".
func NewGuard(name string, panicked PanicFunc) *Guard { return &Guard{name: name, panicked: panicked} }

// Call calls f and returns its result. It returns an error if f panics, if it does not return within
// limit or before parent is canceled, or if an earlier call is still running. A late result is dropped.
func Call[T any](parent context.Context, g *Guard, limit time.Duration, f func(context.Context) (T, error)) (T, error) {
	var zero T
	if limit <= 0 {
		return zero, fmt.Errorf("%s was skipped because no time was left in this rebalance; speed up the earlier steps or raise PlanTimeout", g.name)
	}
	if !g.busy.CompareAndSwap(false, true) {
		return zero, fmt.Errorf("%s has not returned from an earlier rebalance; it cannot be interrupted, so make sure that it returns", g.name)
	}
	ctx, cancel := context.WithTimeout(parent, limit)
	defer cancel()

	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	go func() {
		r := result{err: fmt.Errorf("%s did not return: %w", g.name, ErrGoexit)}
		defer func() {
			if p := recover(); p != nil {
				r = result{zero, g.panicked(g.name, p)}
			}
			g.busy.Store(false)
			done <- r
		}()
		r.value, r.err = f(ctx)
	}()

	select {
	case r := <-done:
		return r.value, r.err
	case <-parent.Done():
		return zero, fmt.Errorf("%s did not return in time: %w", g.name, context.Cause(parent))
	case <-ctx.Done():
		return zero, fmt.Errorf("%s did not return within %s; make it faster or raise PlanTimeout", g.name, limit.Round(time.Millisecond))
	}
}

// The delay before a restart doubles after each failure. A run longer than the maximum resets it.
const (
	minRestartDelay = time.Second
	maxRestartDelay = 30 * time.Second
)

// Restart calls work until it returns nil or ctx is canceled. It passes each failure to failed,
// with the delay before the next call.
func Restart(ctx context.Context, name string, panicked PanicFunc, work func() error, failed func(err error, delay time.Duration)) {
	delay := minRestartDelay
	for ctx.Err() == nil {
		began := time.Now()
		err := Run(name, panicked, work)
		if err == nil || ctx.Err() != nil {
			return
		}
		if time.Since(began) > maxRestartDelay {
			delay = minRestartDelay
		}
		failed(err, delay)
		xtime.Sleep(ctx, delay)
		delay = min(2*delay, maxRestartDelay)
	}
}

// Run calls f, waits for it, and returns a panic or runtime.Goexit as an error.
func Run(name string, panicked PanicFunc, f func() error) error {
	err := ErrGoexit
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() {
			if p := recover(); p != nil {
				err = panicked(name, p)
			}
		}()
		err = f()
	}()
	<-done
	return err
}
