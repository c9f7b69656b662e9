package consume

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
)

func TestRefusals(t *testing.T) {
	returnsAt := func(end int, then stallState) func(int) stallState {
		return func(minute int) stallState {
			if minute < end {
				return stallHanging
			}
			return then
		}
	}
	returned := returnsAt(0, stallReturned)
	// All times are minutes.
	for name, c := range map[string]struct {
		stalls                []int
		state                 func(minute int) stallState
		shrinks               bool
		stays                 bool
		requests, withdrawals []int
	}{
		"outlasts the call":        {stalls: []int{0}, state: returned, requests: []int{0}, withdrawals: []int{5}},
		"reclaims its share":       {stalls: []int{0}, state: returned, shrinks: true, requests: []int{0, 5}, withdrawals: []int{5}},
		"lasts while a call hangs": {stalls: []int{0}, state: returnsAt(31, stallReturned), requests: []int{0}, withdrawals: []int{35}},
		"ends with a start":        {stalls: []int{0}, state: returnsAt(2, stallResolved), requests: []int{0}, withdrawals: []int{2}},
		"is renewed silently":      {stalls: []int{0, 4, 8}, state: returned, stays: true, requests: []int{0}, withdrawals: []int{13}},
		"doubles":                  {stalls: []int{0, 10, 30}, state: returned, requests: []int{0, 10, 30}, withdrawals: []int{5, 20, 50}},
		"is forgotten":             {stalls: []int{0, 66}, state: returned, requests: []int{0, 66}, withdrawals: []int{5, 71}},
		"is repeated with backoff": {stalls: []int{0}, state: returnsAt(100, stallReturned), stays: true, requests: []int{0, 10, 30, 70}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var minute int
				var requests, withdrawals []int
				owned := func() int {
					if c.shrinks && minute > 0 {
						return 1
					}
					return 2
				}
				var rs *refusals
				rs = newRefusals(func(topicPartition) bool { return c.stays }, owned, func(now bool) {
					if now {
						requests = append(requests, minute)
					}
					if len(rs.list()) == 0 {
						withdrawals = append(withdrawals, minute)
					}
				})
				for minute = range 100 {
					if slices.Contains(c.stalls, minute) {
						rs.add(kgox.TP("t", 0), func() stallState { return c.state(minute) })
					}
					rs.update()
					time.Sleep(time.Minute)
				}
				if !slices.Equal(requests, c.requests) || !slices.Equal(withdrawals, c.withdrawals) {
					t.Errorf("got requests at %v and withdrawals at %v, want %v and %v", requests, withdrawals, c.requests, c.withdrawals)
				}
			})
		})
	}
}
