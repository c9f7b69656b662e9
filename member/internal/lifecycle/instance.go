package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/blocked"
	"github.com/groupkit/groupkit/member/internal/callstate"
)

// A Stage is how far a partition handler has come. It only advances.
type Stage int

// The stages.
const (
	Opening  Stage = iota // the previous handler is closing, or the open function has not succeeded
	Starting              // the handler waits for its partition, or Start has not succeeded
	Running               // until Close has returned
)

// An Instance is one partition handler, from before the open function until after Close. Health, the
// watchdog, warm-ups and the JoinGroup metadata all read its state.
type Instance struct {
	id       kgox.TopicPartition
	warmedUp func()             // called once the handler exists; nil unless this is a warm-up
	proven   bool               // the member had started another partition when it got this one
	cancel   context.CancelFunc // nil until a run has launched it; set with the Manager's lock held
	opened   chan Handler       // unbuffered
	released chan struct{}      // closed when the partition may be opened again

	mu        sync.Mutex
	state     State
	call      *startupCall // nil unless the open function or Start is running
	announced bool         // EventStalled was emitted, and EventRecovered was not
}

func newInstance(tp kgox.TopicPartition, warmedUp func()) *Instance {
	return &Instance{id: tp, warmedUp: warmedUp, opened: make(chan Handler), released: make(chan struct{})}
}

// A State is a snapshot of an Instance.
type State struct {
	Stage    Stage
	Progress time.Time          // when a call last began, or reported progress
	Failure  blocked.TimedError // why the stage does not advance, which may be a failed commit; At is the first time
	Stalled  error              // found by CheckStalls

	failures int   // consecutive failed calls
	failure  error // of the last call
}

// problem returns why the open function or Start does not succeed, or nil.
func (s State) problem() error { return cmp.Or(s.Stalled, s.failure) }

// A startupCall is one call of the open function or Start.
type startupCall struct {
	callstate.Call // for member.Progress

	cancel   context.CancelCauseFunc
	seen     int64 // Reports at the last snapshot
	stalled  bool
	canceled bool // by the watchdog
}

// run calls the open function or Start. cancel must cancel ctx.
func (in *Instance) run(ctx context.Context, cancel context.CancelCauseFunc, f func(context.Context) error) (err error) {
	c := &startupCall{cancel: cancel}
	in.mu.Lock()
	in.call = c
	in.state.Progress = time.Now()
	in.mu.Unlock()
	defer func() {
		in.mu.Lock()
		defer in.mu.Unlock()
		in.call = nil
		if c.canceled || ctx.Err() != nil { // the result says nothing about the handler
			return
		}
		in.state.Stalled = nil
		in.state.failure = err
		if err == nil {
			in.state.failures = 0
		} else {
			in.state.failures++
		}
	}()
	return f(context.WithValue(ctx, callstate.Key{}, &c.Call))
}

func (in *Instance) advance(to Stage) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.state.Stage = to
	in.state.Failure = blocked.TimedError{}
}

func (in *Instance) noteFailure(err error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.state.Failure = blocked.TimedError{Err: err, At: cmp.Or(in.state.Failure.At, time.Now())}
}

// State picks up the Progress calls, and returns the state.
func (in *Instance) State() State {
	in.mu.Lock()
	defer in.mu.Unlock()
	if c := in.call; c != nil && !c.canceled && c.Reports() != c.seen {
		c.seen = c.Reports()
		c.stalled = false
		in.state.Progress = time.Now()
		in.state.Stalled = nil
	}
	return in.state
}

// IsUnstarted reports whether moving the partition would lose no started handler. It is false for a warm-up
// that has not failed, which is about to start, sooner than it could on another member. After the member's cold start
// it is true only for a handler that fails, because the next owner may be a broken release.
func (in *Instance) IsUnstarted() bool {
	s := in.State()
	if s.Stage == Running {
		return false
	}
	loading := s.Stage == Opening || in.warmedUp == nil
	return (loading && !in.proven) || s.problem() != nil
}

// checkStall returns an error once for a call that has been silent for timeout, and cancels the call if
// cancel is true. It also reports the end of a stall.
func (in *Instance) checkStall(timeout time.Duration, cancel bool) (recovered bool, stalled error) {
	in.State()
	in.mu.Lock()
	defer in.mu.Unlock()
	c := in.call
	silent := time.Since(in.state.Progress)
	if c == nil || c.stalled || silent < timeout {
		recovered = in.announced && in.state.problem() == nil
		if recovered {
			in.announced = false
		}
		return recovered, nil
	}
	what := "Start"
	if in.state.Stage == Opening {
		what = "the open function"
	}
	in.state.Stalled = fmt.Errorf("%s has neither returned nor called Progress for %s: %w", what, silent.Round(time.Millisecond), ErrStalled)
	in.announced = true
	c.stalled = true
	if cancel {
		c.canceled = true
		c.cancel(in.state.Stalled)
	}
	return false, in.state.Stalled
}

// wasStalled reports whether the watchdog canceled ctx.
func wasStalled(ctx context.Context) bool { return errors.Is(context.Cause(ctx), ErrStalled) }
