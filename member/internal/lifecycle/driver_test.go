package lifecycle

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lease"
)

func TestFailuresAreReportedWithTheirAttempts(t *testing.T) {
	for name, c := range map[string]struct {
		script script
		want   []int
	}{
		"open":           {script{open: fail}, []int{1, 2, 3}},
		"Start":          {script{start: fail}, []int{1, 2, 3}},
		"Close":          {script{close: fail}, []int{1}},
		"canceled Close": {script{close: func(context.Context) error { return context.Canceled }}, []int{1}}, // its context is live
		"none":           {script{}, nil},
	} {
		withScripts(t, c.script, script{}, func(t *testing.T, f *fixture) {
			time.Sleep(2500 * time.Millisecond)
			f.revoke()
			synctest.Wait()
			var got []int
			for _, e := range f.eventsOf(events.HandlerFailed) {
				got = append(got, e.Attempt)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%s: got failures in the attempts %v, want %v", name, got, c.want)
			}
		})
	}
}

func TestStartFromAGuessUsesTheOffsetThatReplacedIt(t *testing.T) {
	for _, replaceErr := range []error{nil, errBroken} {
		withScripts(t, script{}, script{}, func(t *testing.T, f *fixture) {
			second := sibling{&fixture{lease: f.lease, claim: Claim{Guessed: true}, replaceErr: replaceErr}}
			go f.run.NewDriver(second).Serve()
			synctest.Wait()
			if started, want := len(second.calls) > 0, replaceErr == nil; started != want {
				t.Errorf("ReplaceGuess returns %v: got started %t, want %t", replaceErr, started, want)
			}
			if replaceErr == nil && second.startedFrom != -1 {
				t.Errorf("got the offset %d after a guess, want -1", second.startedFrom)
			}
			if f.startedFrom != storedOffset {
				t.Errorf("got the offset %d without a guess, want %d", f.startedFrom, storedOffset)
			}
		})
	}
}

func TestCloseOfAnUnstartedHandlerIsCanceledOnlyIfThePartitionIsLost(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(*fixture)
		want error
	}{
		"revoked": {(*fixture).revoke, nil},
		"lost":    {(*fixture).lose, context.Canceled},
	} {
		closed := make(chan error, 1)
		report := func(ctx context.Context) error {
			closed <- ctx.Err()
			return nil
		}
		withScripts(t, script{start: fail, close: report}, script{}, func(t *testing.T, f *fixture) {
			c.end(f)
			synctest.Wait()
			if got := <-closed; got != c.want {
				t.Errorf("%s: got %v from the context of Close, want %v", name, got, c.want)
			}
		})
	}
}

func TestCloseCauseSaysWhetherThePartitionWasLost(t *testing.T) {
	f := &fixture{revoked: make(chan struct{})}
	d := &Driver{partition: f}
	for _, c := range []struct {
		live        bool
		ended, want error
	}{
		{true, nil, ErrShutDown},
		{false, nil, lease.ErrLost},
		{false, lease.ErrExpired, lease.ErrLost},
		{false, lease.ErrLost, lease.ErrLost},
		{false, ErrStalled, ErrRevoked},
		{false, ErrStalled, ErrStalled},
		{false, context.Canceled, ErrShutDown},
	} {
		if got := d.closeCause(c.live, c.ended); !errors.Is(got, c.want) {
			t.Errorf("live %t, ended with %v: got %v, want %v", c.live, c.ended, got, c.want)
		}
	}

	f.revoke()
	if got := d.closeCause(true, nil); got != ErrRevoked {
		t.Errorf("got %v for a revoked partition, want only ErrRevoked", got)
	}
}
