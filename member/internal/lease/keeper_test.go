package lease

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/xtime"
)

// A script returns the result of a heartbeat that is sent the given time after the start.
type script func(ctx context.Context, at time.Duration) error

func always(result error) script {
	return func(context.Context, time.Duration) error { return result }
}

func code(err *kerr.Error) script { return always(heartbeatResult(err.Code, 1)) }

// until follows one script up to and including limit, and another afterwards.
func until(limit time.Duration, before, after script) script {
	return func(ctx context.Context, at time.Duration) error {
		if at <= limit {
			return before(ctx, at)
		}
		return after(ctx, at)
	}
}

func silent(ctx context.Context, _ time.Duration) error {
	<-ctx.Done()
	return ctx.Err()
}

// slow succeeds after a delay.
func slow(delay time.Duration) script {
	return func(ctx context.Context, _ time.Duration) error {
		xtime.Sleep(ctx, delay)
		return ctx.Err()
	}
}

// The session timeout is 45 s, the heartbeat interval 3 s, and the default rebalance timeout a minute.
func TestKeepEndsBeforeTheCoordinatorCanEvictTheMember(t *testing.T) {
	const (
		s       = time.Second
		ms      = time.Millisecond
		forever = 10 * time.Minute // the test then cancels with closed
	)
	ok := always(nil)
	rebalancing := always(ErrRebalancing)
	unreachable := always(errors.New("dial: refused"))
	closed := errors.New("closed")
	for name, c := range map[string]struct {
		rebalance time.Duration
		results   script
		syncs     time.Duration // how often the member completes a rebalance
		ends      time.Duration
		cause     error
	}{
		"stable":                                {results: ok, ends: forever, cause: closed},
		"unreachable":                           {results: unreachable, ends: 40500 * ms, cause: ErrExpired},
		"silent":                                {results: silent, ends: 40500 * ms, cause: ErrExpired},
		"silent after 30 s":                     {results: until(30*s, ok, silent), ends: 70500 * ms, cause: ErrExpired},
		"slow":                                  {results: slow(15 * s), ends: forever, cause: closed},
		"slow response counts from its request": {results: until(3*s, slow(20*s), silent), ends: 43500 * ms, cause: ErrExpired},
		"reachable again in time":               {results: until(35*s, unreachable, ok), ends: forever, cause: closed},

		"rebalance not joined":                 {results: rebalancing, ends: 55500 * ms, cause: ErrExpired},
		"rebalance after 30 s not joined":      {results: until(30*s, ok, rebalancing), ends: 85500 * ms, cause: ErrExpired},
		"rebalance not joined, short timeout":  {rebalance: 10 * s, results: rebalancing, ends: 9 * s, cause: ErrExpired},
		"silence may hide a rebalance":         {rebalance: 10 * s, results: until(30*s, ok, silent), ends: 39 * s, cause: ErrExpired},
		"rebalance timeout below the interval": {rebalance: 2 * s, results: ok, ends: forever, cause: closed},
		"short rebalance":                      {results: until(30*s, rebalancing, ok), ends: forever, cause: closed},
		"consecutive rebalances, each joined":  {results: rebalancing, syncs: 20 * s, ends: forever, cause: closed},
		"rebalance, then silent":               {results: until(30*s, rebalancing, silent), ends: 55500 * ms, cause: ErrExpired},
		"rebalance, then silent, long timeout": {rebalance: 5 * time.Minute, results: until(30*s, rebalancing, silent), ends: 70500 * ms, cause: ErrExpired},

		"UNKNOWN_MEMBER_ID":            {results: until(6*s, ok, code(kerr.UnknownMemberID)), ends: 9 * s, cause: ErrLost},
		"FENCED_INSTANCE_ID":           {results: code(kerr.FencedInstanceID), ends: 3 * s, cause: ErrLost},
		"ILLEGAL_GENERATION":           {results: code(kerr.IllegalGeneration), ends: 40500 * ms, cause: ErrExpired},
		"temporary ILLEGAL_GENERATION": {results: until(30*s, code(kerr.IllegalGeneration), ok), ends: forever, cause: closed},
		"COORDINATOR_NOT_AVAILABLE":    {results: code(kerr.CoordinatorNotAvailable), ends: 40500 * ms, cause: ErrExpired},
		"GROUP_AUTHORIZATION_FAILED":   {results: code(kerr.GroupAuthorizationFailed), ends: 40500 * ms, cause: ErrExpired},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancelCause(t.Context())
				defer time.AfterFunc(forever, func() { cancel(closed) }).Stop()
				began, settings := time.Now(), kgox.Settings{Session: 45 * s, Rebalance: cmp.Or(c.rebalance, time.Minute), Heartbeat: 3 * s}
				l := New(settings, began)
				go func() {
					for c.syncs > 0 && xtime.Sleep(ctx, c.syncs) {
						l.Renew(time.Now(), nil)
					}
				}()
				err := Keep(ctx, l, Pace{Settings: settings}, func(ctx context.Context) (time.Time, error) {
					sent := time.Now()
					return sent, c.results(ctx, time.Since(began))
				})
				if got := time.Since(began); got != c.ends || !errors.Is(err, c.cause) {
					t.Errorf("got %v after %s, want %v after %s", err, got, c.cause, c.ends)
				}
			})
		})
	}
}

// A heartbeat that crosses a JoinGroup response is rejected. On a slow coordinator, the next regular one is too late.
func TestKeepRepeatsALateRejectedHeartbeatBeforeTheLeaseExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		settings := kgox.Settings{Session: 6 * time.Second, Rebalance: time.Minute, Heartbeat: 2 * time.Second}
		heartbeats := 0
		err := Keep(ctx, New(settings, time.Now()), Pace{Settings: settings}, func(ctx context.Context) (time.Time, error) {
			sent := time.Now()
			heartbeats++
			xtime.Sleep(ctx, 1500*time.Millisecond)
			if heartbeats == 1 {
				return sent, kerr.IllegalGeneration
			}
			return sent, nil
		})
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v after %d heartbeats, want the lease to last", err, heartbeats)
		}
	})
}

func TestKeepSendsNoHeartbeatForAnExpiredLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(tenSeconds, time.Now().Add(-time.Hour))
		err := Keep(t.Context(), l, Pace{Settings: tenSeconds}, func(context.Context) (time.Time, error) {
			t.Error("got a heartbeat, want none")
			return time.Now(), nil
		})
		if left := l.Left(time.Now()); !errors.Is(err, ErrExpired) || left > 0 {
			t.Errorf("got %v with %s left, want ErrExpired", err, left)
		}
	})
}

// idleKeeper returns a keeper that the test drives instead of Run.
func idleKeeper() *Keeper { return NewKeeper(nil, func(error) {}, func(bool) {}) }

func admit(k *Keeper, classic bool) *Lease {
	k.Admit(Admission{Settings: tenSeconds, Sent: time.Now(), Classic: classic})
	l, _ := k.Current()
	return l
}

func wantSuspended(t *testing.T, k *Keeper, want error) {
	t.Helper()
	if _, got := k.Current(); !errors.Is(got, want) {
		t.Errorf("got suspension %v, want %v", got, want)
	}
}

// A SyncGroup need not renew the session, and a KIP-848 assignment may follow a rejected heartbeat.
func TestAnAssignmentDoesNotExtendALease(t *testing.T) {
	for name, classic := range map[string]bool{"classic": true, "KIP-848": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := idleKeeper()
				k.resume(admit(k, classic), time.Now(), nil)
				time.Sleep(time.Second)
				wantLeft(t, admit(k, classic), time.Now(), 8*time.Second)
				wantSuspended(t, k, nil)
			})
		})
	}
}

// The rebalance may complete without a member whose lease had ended.
func TestOnlyANewLeaseIsConfirmedDuringARebalance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := idleKeeper()
		l := admit(k, true)
		wantSuspended(t, k, ErrUnconfirmed)
		time.Sleep(time.Second)
		k.resume(l, time.Now(), ErrRebalancing)
		wantSuspended(t, k, nil)
		wantLeft(t, l, time.Now(), 9*time.Second)

		k.Suspend(l, ErrExpired)
		k.resume(l, time.Now(), ErrRebalancing)
		wantSuspended(t, k, ErrExpired)
	})
}

// Heartbeats succeed up to 3 s and again after 40 s.
func TestAKeeperSuspendsNineTenthsIntoTheSessionAndResumes(t *testing.T) {
	for name, outage := range map[string]script{
		"refused":              always(errors.New("refused")),
		"silent":               silent,
		"ignores cancellation": func(context.Context, time.Duration) error { time.Sleep(time.Minute); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began, results := time.Now(), until(3*time.Second, always(nil), until(40*time.Second, outage, always(nil)))
				calls := make(chan string, 100)
				k := NewKeeper(func(ctx context.Context, _ error) (time.Time, error) {
					sent := time.Now()
					return sent, results(ctx, sent.Sub(began))
				},
					func(cause error) { calls <- fmt.Sprintf("suspend at %s: %v", time.Since(began), cause) },
					func(first bool) { calls <- fmt.Sprintf("resume, first: %t", first) })
				l := admit(k, true)
				ctx, cancel := context.WithCancel(t.Context())
				var running sync.WaitGroup
				running.Go(func() { k.Run(ctx, Pace{Settings: tenSeconds}) })

				time.Sleep(39 * time.Second)
				if err := k.Check(l); !errors.Is(err, ErrExpired) {
					t.Errorf("got %v from Check during the outage, want ErrExpired", err)
				}
				time.Sleep(23 * time.Second) // a heartbeat in flight times out after two sessions
				wantSuspended(t, k, nil)
				cancel()
				running.Wait()

				close(calls)
				var got []string
				for call := range calls {
					got = append(got, call)
				}
				if want := []string{"resume, first: true", "suspend at 12s: " + ErrExpired.Error(), "resume, first: false"}; !slices.Equal(got, want) {
					t.Errorf("got callbacks %q, want %q", got, want)
				}
				time.Sleep(time.Minute) // until all heartbeats have returned
			})
		})
	}
}

func TestASuspendedLeaseResumesOnlyWithProof(t *testing.T) {
	readmitted := fmt.Errorf("%w: %w", ErrLost, ErrReadmitted)
	for name, c := range map[string]struct {
		causes []error
		age    time.Duration // of the successful heartbeat
		want   error
	}{
		"expired":                  {[]error{ErrExpired}, time.Second, nil},
		"lost":                     {[]error{ErrLost}, time.Second, nil},
		"heartbeat too old":        {[]error{ErrExpired}, 9 * time.Second, ErrExpired},
		"readmitted":               {[]error{readmitted}, 0, ErrReadmitted},
		"expired, then readmitted": {[]error{ErrExpired, readmitted}, 0, ErrReadmitted},
		"readmitted, then expired": {[]error{readmitted, ErrExpired}, 0, ErrReadmitted},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var calls []error // nil for onResume
				k := NewKeeper(nil, func(cause error) { calls = append(calls, cause) }, func(bool) { calls = append(calls, nil) })
				old := admit(k, false)
				for _, cause := range c.causes {
					k.Suspend(old, cause)
				}
				k.resume(old, time.Now().Add(-c.age), nil)
				wantSuspended(t, k, c.want)
				want := []error{c.causes[0]}
				if l, _ := k.Current(); c.want == nil {
					want = append(want, nil)
					wantLeft(t, l, time.Now(), 9*time.Second-c.age)
				}
				if !slices.Equal(calls, want) || k.Check(old) == nil {
					t.Errorf("got callbacks %v and %v for the old lease, want %v and an error", calls, k.Check(old), want)
				}
			})
		})
	}
}

func TestResultsForAnEarlierLeaseDoNotApplyToTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := idleKeeper()
		old := admit(k, true)
		k.Reset()
		l := admit(k, true)
		k.resume(old, time.Now(), nil)
		wantSuspended(t, k, ErrUnconfirmed)
		k.resume(l, time.Now(), nil)
		k.Suspend(old, ErrLost)
		if current, earlier := k.Check(l), k.Check(old); current != nil || !errors.Is(earlier, ErrLost) {
			t.Errorf("got %v for the current lease and %v for the earlier, want nil and ErrLost", current, earlier)
		}
	})
}

func TestTheRebalanceTimeoutCountsFromTheLastStableState(t *testing.T) {
	for name, c := range map[string]struct {
		classic bool
		result  error         // of the first heartbeat, after 1 s
		synced  time.Duration // when a second assignment arrives, if at all
		ends    time.Duration
	}{
		"first heartbeat stable":      {true, nil, 0, 10 * time.Second},
		"first heartbeat rebalancing": {true, ErrRebalancing, 0, 9 * time.Second},
		"SyncGroup":                   {true, ErrRebalancing, 5 * time.Second, 14 * time.Second},
		"SyncGroup after the expiry":  {true, ErrRebalancing, 9 * time.Second, 9 * time.Second},
		"KIP-848 assignment":          {false, ErrRebalancing, 5 * time.Second, 9 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k, began := idleKeeper(), time.Now()
				a := Admission{Settings: kgox.Settings{Session: time.Minute, Rebalance: 10 * time.Second}, Sent: began, Classic: c.classic}
				k.Admit(a)
				l, _ := k.Current()
				k.resume(l, began.Add(time.Second), c.result)
				time.Sleep(c.synced)
				if c.synced > 0 {
					a.Sent = time.Now()
					k.Admit(a)
				}
				wantLeft(t, l, began, c.ends)
			})
		})
	}
}

// With KIP-848, the brokers set the session timeout.
func TestAShorterSessionAppliesToTheCurrentAndLaterLeases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := idleKeeper()
		k.SetSession(time.Hour) // without a lease
		l := admit(k, false)
		k.SetSession(5 * time.Second)
		wantLeft(t, l, time.Now(), 5*time.Second-l.Margin())
		k.Suspend(l, ErrExpired)
		k.resume(l, time.Now(), nil)
		l, _ = k.Current()
		wantLeft(t, l, time.Now(), 4500*time.Millisecond)
	})
}

func TestWhenHeartbeatsAreSentAndWhichNeedProof(t *testing.T) {
	for name, c := range map[string]struct {
		admission Admission
		results   script
		again     time.Duration // when a second assignment arrives, if at all
		want      string        // in the first 2.5 s; "!" marks a request for proof
	}{
		"KIP-848":                       {Admission{}, always(nil), 0, "[1s 2s]"},
		"three per lease":               {Admission{Settings: kgox.Settings{Session: 2 * time.Second, Rebalance: time.Minute}}, always(nil), 0, "[600ms 1.2s 1.8s 2.4s]"},
		"an assignment postpones none":  {Admission{}, always(nil), 900 * time.Millisecond, "[1s 2s]"},
		"classic":                       {Admission{Classic: true}, always(nil), 0, "[0s! 1s 2s]"},
		"unconfirmed":                   {Admission{Classic: true}, code(kerr.IllegalGeneration), 0, "[0s! 1s! 2s!]"},
		"lost":                          {Admission{}, always(ErrLost), 0, "[1s 2s!]"},
		"a second rebalance may follow": {Admission{Classic: true, Cooperative: true}, always(nil), 0, "[0s! 25ms 50ms 100ms 200ms 400ms 800ms 1.6s]"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began, sent := time.Now(), make(chan string, 20)
				k := NewKeeper(func(ctx context.Context, suspended error) (time.Time, error) {
					sent <- time.Since(began).String() + map[bool]string{true: "!"}[suspended != nil]
					return time.Now(), c.results(ctx, 0)
				}, func(error) {}, func(bool) {})
				c.admission.Settings, c.admission.Sent = cmp.Or(c.admission.Settings, tenSeconds), began
				k.Admit(c.admission)
				if c.again > 0 {
					time.AfterFunc(c.again, func() { k.Admit(c.admission) })
				}
				ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond)
				defer cancel()
				k.Run(ctx, Pace{Settings: tenSeconds})
				var got []string
				for len(sent) > 0 {
					got = append(got, <-sent)
				}
				if fmt.Sprint(got) != c.want {
					t.Errorf("got heartbeats at %v, want %s", got, c.want)
				}
			})
		})
	}
}

// The lease is 9 s. With the interval of 3 s after each response, it would expire once responses take 3 s.
func TestASlowCoordinatorGetsItsHeartbeatsEarlier(t *testing.T) {
	for took, want := range map[time.Duration]error{4400 * time.Millisecond: context.DeadlineExceeded, 4600 * time.Millisecond: ErrExpired} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			s := kgox.Settings{Session: 10 * time.Second, Rebalance: time.Minute, Heartbeat: 3 * time.Second}
			err := Keep(ctx, New(s, time.Now().Add(-took)), Pace{Settings: s}, func(ctx context.Context) (time.Time, error) {
				sent := time.Now()
				xtime.Sleep(ctx, took)
				return sent, ctx.Err()
			})
			if !errors.Is(err, want) {
				t.Errorf("with responses after %s, Keep returned %v, want %v", took, err, want)
			}
		})
	}
}
