package lease

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/clocktest"
)

// tenSeconds gives a lease of 9 s.
var tenSeconds = kgox.Settings{Session: 10 * time.Second, Rebalance: time.Minute, Heartbeat: time.Second}

func wantLeft(t *testing.T, l *Lease, now time.Time, want time.Duration) {
	t.Helper()
	if got := l.Left(now); got != want {
		t.Errorf("got %s left of the lease, want %s", got, want)
	}
}

func TestReorderedResponsesDoNotShortenALease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now()
		l := New(tenSeconds, now)
		l.Renew(now.Add(5*time.Second), nil)
		l.Renew(now.Add(2*time.Second), nil)
		l.Renew(now.Add(3*time.Second), ErrRebalancing)
		wantLeft(t, l, now, 14*time.Second)
	})
}

// A process that was suspended may get a response before anything has checked the lease.
func TestALeaseThatExpiredUnnoticedIsNotRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(tenSeconds, time.Now())
		time.Sleep(9 * time.Second)
		l.Renew(time.Now(), nil)
		if left := l.Left(time.Now()); left > 0 || !l.Expired(time.Now()) {
			t.Errorf("got %s left of the lease, want it expired", left)
		}
	})
}

// The monotonic clock stops while a machine is suspended, and the wall clock can be set.
func TestALeaseExpiresByTheEarlierOfTwoClocks(t *testing.T) {
	now := time.Now()
	l := New(tenSeconds, now)
	for name, c := range map[string]struct {
		at   time.Time
		want time.Duration
	}{
		"both clocks advance":    {now.Add(3 * time.Second), 6 * time.Second},
		"machine suspended":      {clocktest.Step(t, now.Add(time.Second), 20*time.Second), -12 * time.Second},
		"wall clock set back":    {clocktest.Step(t, now.Add(3*time.Second), -time.Hour), 6 * time.Second},
		"wall clock set forward": {clocktest.Step(t, now, time.Hour), 9*time.Second - time.Hour},
	} {
		t.Run(name, func(t *testing.T) { wantLeft(t, l, c.at, c.want) })
	}
	if forward, back := l.Expired(clocktest.Step(t, now, time.Minute)), l.Expired(now); !forward || !back {
		t.Errorf("got Expired %t after setting the clock forward, and %t after setting it back; want true for both", forward, back)
	}
}

func TestALeaseThatWasFoundValidStillExpiresEarly(t *testing.T) {
	now := time.Now()
	later := now.Add(5 * time.Second)
	for name, c := range map[string]struct {
		change func(*Lease)
		at     time.Time
	}{
		"shorter session":   {func(l *Lease) { l.setSession(time.Second) }, later},
		"limit":             {func(l *Lease) { l.setLimit(now.Add(2 * time.Second)) }, later},
		"earlier start":     {func(l *Lease) { l.restart(now.Add(-8*time.Second), nil) }, later},
		"machine suspended": {func(*Lease) {}, clocktest.Step(t, later, time.Minute)},
		"clock set back, renewed, and machine suspended": {
			func(l *Lease) { l.Renew(clocktest.Step(t, now.Add(time.Second), -time.Hour), nil) },
			clocktest.Step(t, later, -30*time.Minute),
		},
		"found expired": {func(l *Lease) { l.Expired(now.Add(time.Minute)) }, later},
	} {
		l := New(tenSeconds, now)
		before := l.Expired(later)
		c.change(l)
		if after := l.Expired(c.at); before || !after {
			t.Errorf("%s: got Expired %t and then %t, want false and then true", name, before, after)
		}
	}
}

func TestContextReportsTheExpiryWithoutAKeeper(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(tenSeconds, time.Now())
		ctx := l.Context(t.Context())
		if err := ctx.Err(); err != nil {
			t.Fatalf("got %v from a new lease, want nil", err)
		}
		time.Sleep(9 * time.Second)
		expired := ctx.Err()
		l.Renew(time.Now(), nil)
		if renewed := ctx.Err(); !errors.Is(expired, context.DeadlineExceeded) || !errors.Is(renewed, context.DeadlineExceeded) {
			t.Errorf("got %v after the expiry and %v after a late response, want DeadlineExceeded for both", expired, renewed)
		}
	})
}

func TestEachGenerationRestartsTheRebalanceTimeout(t *testing.T) {
	for name, c := range map[string]struct {
		generations []int32 // of the heartbeats, one per second
		restart     time.Duration
	}{
		"one rebalance":           {[]int32{4, 4, 4, 4}, 0},
		"one new generation":      {[]int32{4, 4, 5, 5}, 2 * time.Second},
		"two new generations":     {[]int32{4, 5, 5, 6}, 3 * time.Second},
		"a failover rolls back":   {[]int32{5, 5, 4, 4}, 0},
		"rollback, then progress": {[]int32{5, 4, 4, 5}, 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				l := New(kgox.Settings{Session: time.Hour, Rebalance: 10 * time.Minute}, began)
				for i, generation := range c.generations {
					l.Renew(began.Add(time.Duration(i+1)*time.Second), RebalancingIn(generation))
				}
				wantLeft(t, l, began, c.restart+9*time.Minute)
			})
		})
	}
}

func TestATrailExtendsOnlyALeaseThatNeverExpired(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		beats  [][2]time.Duration // sent and received
		member string
		want   time.Duration
	}{
		"in time":          {[][2]time.Duration{{2 * s, 8 * s}, {8 * s, 10 * s}}, "m", 8 * s},
		"too late":         {[][2]time.Duration{{2 * s, 9 * s}, {9 * s, 10 * s}}, "m", 0},
		"sent before":      {[][2]time.Duration{{-s, s}}, "m", 0},
		"another identity": {[][2]time.Duration{{2 * s, 8 * s}}, "previous", 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var recent RecentHeartbeats
			confirmed := time.Now()
			for _, b := range c.beats {
				time.Sleep(time.Until(confirmed.Add(b[1])))
				recent.Add(c.member, confirmed.Add(b[0]))
			}
			if got := recent.Extend(tenSeconds, "m", confirmed).Sub(confirmed); got != c.want {
				t.Errorf("%s: the lease counts from %s, want %s", name, got, c.want)
			}
		})
	}
}

func TestAClockStepIsNotBlamedOnTheCoordinator(t *testing.T) {
	for name, c := range map[string]struct {
		passed, step time.Duration
		want         error
	}{
		"small step forward":      {time.Second, time.Second, nil},
		"large step forward":      {time.Second, time.Minute, errClockStep},
		"no heartbeat":            {9 * time.Second, 0, ErrExpired},
		"no heartbeat, and drift": {9*time.Second - time.Millisecond, time.Millisecond, ErrExpired},
		"no heartbeat, step back": {9 * time.Second, -time.Hour, ErrExpired},
	} {
		now := time.Now()
		got := New(tenSeconds, now).Err(clocktest.Step(t, now.Add(c.passed), c.step))
		wrongKind := got != nil && !errors.Is(got, ErrExpired)
		if got != c.want || wrongKind {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
