package rpc

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Urgent requests must not starve the others: no wait is much longer than serving everyone once.
func TestLimiterDoesNotStarveRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const senders, rate = 6, 2
		p := NewLimiter(rate)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		longest := make([]time.Duration, senders)
		var wg sync.WaitGroup
		for i := range senders {
			wg.Go(func() {
				for began := time.Now(); p.Wait(ctx, 1, i%2 == 0); began = time.Now() {
					longest[i] = max(longest[i], time.Since(began))
				}
			})
		}
		wg.Wait()
		if limit := maxYield + 2*senders*time.Second/rate; slices.Min(longest) == 0 || slices.Max(longest) > limit {
			t.Errorf("the longest waits are %v, want at most %v", longest, limit)
		}
	})
}

func TestLimiterDoesNotPreferABrokerThatWasOnlyCharged(t *testing.T) {
	p := NewLimiter(1)
	p.charge([]int32{1})
	if node, known := p.soonest(); known {
		t.Errorf("got broker %d, want none", node)
	}
}
