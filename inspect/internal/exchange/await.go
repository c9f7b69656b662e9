// Package exchange waits for broker responses and classifies their failures, for inspect and its
// subpackages.
package exchange

import (
	"context"
	"time"
)

// grace is how long a canceled request may take to return its own, more specific error.
const grace = 50 * time.Millisecond

// Await returns the result of send, or ctx's error shortly after ctx is done. kgo ignores the
// context in some phases, such as the connection handshake. send then runs on until kgo's own
// timeout, and its result is discarded.
func Await[T any](ctx context.Context, send func() (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	results := make(chan result, 1)
	go func() {
		value, err := send()
		results <- result{value, err}
	}()
	select {
	case r := <-results:
		return r.value, r.err
	case <-ctx.Done():
	}
	timer := time.NewTimer(grace)
	defer timer.Stop()
	select {
	case r := <-results:
		return r.value, r.err
	case <-timer.C:
		var zero T
		return zero, ctx.Err()
	}
}
