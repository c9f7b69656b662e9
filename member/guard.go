package member

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"
)

// A PanicError is a panic recovered from a user-supplied function.
type PanicError struct {
	In    string // the function that panicked, such as "OnPlan", "Backoff", "the assignor" or "the handler"
	Value any    // the value passed to panic
	Stack []byte
}

// Error describes the panic without the stack trace, which is meant for logs.
func (e *PanicError) Error() string { return fmt.Sprintf("%s panicked: %v", e.In, e.Value) }

// A guard calls one piece of the user's code, in one call at a time.
type guard struct {
	what string // for errors: "OnPlan"
	busy atomic.Bool
}

// guarded calls f on a goroutine of its own and returns its result, or an error when
// it panics or is not back within the limit. Then ctx is cancelled and the call
// lingers until it returns by itself, for Go cannot end it; its result is dropped,
// and until then further calls fail at once.
func guarded[T any](g *guard, limit time.Duration, f func(context.Context) (T, error)) (T, error) {
	return guardedIn(context.Background(), g, limit, f)
}

// guardedIn is guarded, and waits no longer than parent goes on either.
func guardedIn[T any](parent context.Context, g *guard, limit time.Duration, f func(context.Context) (T, error)) (T, error) {
	var zero T
	if limit <= 0 {
		return zero, fmt.Errorf("%s was skipped because no time was left in this rebalance; speed up the earlier steps or raise PlanTimeout", g.what)
	}
	if !g.busy.CompareAndSwap(false, true) {
		return zero, fmt.Errorf("%s has not returned from an earlier rebalance; it cannot be interrupted, so make sure that it returns", g.what)
	}
	ctx, cancel := context.WithTimeout(parent, limit)
	defer cancel()
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	go func() {
		r := result{err: fmt.Errorf("%s did not return: %w", g.what, errGoexit)}
		defer func() {
			if p := recover(); p != nil {
				r = result{zero, &PanicError{g.what, p, debug.Stack()}}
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
		return zero, fmt.Errorf("%s did not return in time: %w", g.what, context.Cause(parent))
	case <-ctx.Done():
		return zero, fmt.Errorf("%s did not return within %s; make it faster or raise PlanTimeout", g.what, limit.Round(time.Millisecond))
	}
}

// How long work that failed waits before it is called again: twice as long after each
// failure, and as at first once it has run for longer than the longest wait.
const (
	firstRestart = time.Second
	lastRestart  = 30 * time.Second
)

var errGoexit = errors.New("the call exited its goroutine instead of returning; do not call runtime.Goexit or testing's FailNow")

// restarting calls work until it returns nil or ctx ends. It reports each failure
// while ctx lasts, and how long it waits before the next call.
func restarting(ctx context.Context, what string, work func() error, failed func(err error, wait time.Duration)) {
	wait := firstRestart
	for ctx.Err() == nil {
		began := time.Now()
		err := contained(what, work)
		if err == nil || ctx.Err() != nil {
			return
		}
		if time.Since(began) > lastRestart {
			wait = firstRestart
		}
		failed(err, wait)
		sleep(ctx, wait)
		wait = min(2*wait, lastRestart)
	}
}

// sleep waits for a time, and returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// contained calls f on a goroutine of its own, waits for it, and returns a panic or the
// end of the goroutine as an error.
func contained(what string, f func() error) error {
	err := errGoexit
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() {
			if p := recover(); p != nil {
				err = &PanicError{what, p, debug.Stack()}
			}
		}()
		err = f()
	}()
	<-done
	return err
}
