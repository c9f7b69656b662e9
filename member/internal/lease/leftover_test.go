package lease

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
)

// The last stable heartbeat is at 10 s, and the rebalance ends at 14.5 s. So a timer may fire from 40 s to 44.5 s.
func TestLeftoverTimersInterruptTheLeaseOnce(t *testing.T) {
	for _, eager := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			const ms = time.Millisecond
			s := kgox.Settings{Session: 10 * time.Second, Rebalance: 30 * time.Second, Heartbeat: time.Second}
			results := until(10_000*ms, always(nil), until(14_000*ms, always(ErrRebalancing), always(nil)))
			began := time.Now()
			k := NewKeeper(func(ctx context.Context, _ error) (time.Time, error) {
				return time.Now(), results(ctx, time.Since(began))
			}, func(error) {}, func(bool) {})
			go k.Run(t.Context(), Pace{Settings: s})
			k.Admit(Admission{Settings: s, Sent: time.Now(), Classic: true})

			time.Sleep(14_500 * ms)
			if eager {
				k.Reset()
			}
			k.AvoidLeftoverTimers()
			k.Admit(Admission{Settings: s, Sent: time.Now(), Classic: true})
			for _, c := range []struct {
				at   time.Duration
				want error
			}{{38_900 * ms, nil}, {39_100 * ms, errLeftoverTimer}, {44_500 * ms, ErrExpired}, {45_600 * ms, nil}, {5 * time.Minute, nil}} {
				time.Sleep(time.Until(began.Add(c.at)))
				if _, got := k.Current(); !errors.Is(got, c.want) {
					t.Errorf("eager %t: got the suspension %v at %s, want %v", eager, got, c.at, c.want)
				}
			}
		})
	}
}
