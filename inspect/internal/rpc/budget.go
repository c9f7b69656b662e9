package rpc

import (
	"context"
	"sync"
	"time"
)

// MaxStep bounds every step, including those of a context without a deadline.
const MaxStep = 30 * time.Second

// Shares of the remaining time, for [Step] and [Share].
const (
	// Third is for a step whose result is optional, or that has several fallbacks.
	Third = 1.0 / 3
	// Half is for a step that is followed by work of similar size.
	Half = 0.5
	// Most is for the main step. It leaves time to return a partial result.
	Most = 0.9
)

// Bounded returns a context with all of ctx's remaining time, up to MaxStep.
func Bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	return Step(ctx, 1)
}

// Step returns a context with the given share of ctx's remaining time, which leaves time for later
// steps.
func Step(ctx context.Context, share float64) (context.Context, context.CancelFunc) {
	limit := MaxStep
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Duration(float64(time.Until(deadline))*share))
	}
	return context.WithTimeout(ctx, limit)
}

// Share is like Step without the limit of MaxStep, for work whose duration depends on the amount of data.
func Share(ctx context.Context, share float64) (context.Context, context.CancelFunc) {
	deadline, ok := ctx.Deadline()
	if !ok {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Duration(float64(time.Until(deadline))*share))
}

// EachNode calls each for all brokers concurrently, so that a hung broker does not delay the
// others.
func EachNode(nodes []int32, each func(node int32)) {
	var all sync.WaitGroup
	slots := make(chan struct{}, MaxConcurrentBrokers)
	for _, node := range nodes {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			each(node)
		})
	}
	all.Wait()
}
