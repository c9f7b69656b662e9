package consume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/groupkit/groupkit/member/internal/blocked"
	"github.com/groupkit/groupkit/member/internal/callstate"
)

// A stage is how far a partition handler has come. It only advances.
type stage int

const (
	stageOpening  stage = iota // the previous handler is closing, or the open function has not succeeded
	stageStarting              // the handler waits for its partition, or Start has not succeeded
	stageRunning               // until Close has returned
)

// A lifecycle is the state of one partition handler, from before the open function until after Close. Health,
// the watchdog, warm-ups and the JoinGroup metadata all read it. Its lock is taken last.
type lifecycle struct {
	mu    sync.Mutex
	state lifeState
	call  *startupCall // nil unless the open function or Start is running

	announced bool // EventStalled was emitted, and EventRecovered was not
}

type lifeState struct {
	stage    stage
	progress time.Time       // when a call last began, or reported progress
	setback  blocked.Setback // why the stage does not advance, which may be a failed commit; At is the first time
	failures int             // consecutive failed calls
	failure  error           // of the last call
	stalled  error           // found by the watchdog
}

// problem returns why the open function or Start does not succeed, or nil.
func (s lifeState) problem() error { return cmp.Or(s.stalled, s.failure) }

// A startupCall is one call of the open function or Start.
type startupCall struct {
	callstate.Call // for member.Progress

	cancel   context.CancelCauseFunc
	seen     int64 // Reports at the last snapshot
	stalled  bool
	canceled bool // by the watchdog
}

// run calls the open function or Start. cancel must cancel ctx.
func (l *lifecycle) run(ctx context.Context, cancel context.CancelCauseFunc, f func(context.Context) error) (err error) {
	c := &startupCall{cancel: cancel}
	l.mu.Lock()
	l.call, l.state.progress = c, time.Now()
	l.mu.Unlock()
	defer func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		switch l.call = nil; {
		case c.canceled || ctx.Err() != nil: // the result says nothing about the handler
		case err == nil:
			l.state.failures, l.state.failure, l.state.stalled = 0, nil, nil
		default:
			l.state.failures, l.state.failure, l.state.stalled = l.state.failures+1, err, nil
		}
	}()
	return f(context.WithValue(ctx, callstate.Key{}, &c.Call))
}

func (l *lifecycle) advance(to stage) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.state.stage, l.state.setback = to, blocked.Setback{}
}

func (l *lifecycle) setBack(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.state.setback = blocked.Setback{Err: err, At: cmp.Or(l.state.setback.At, time.Now())}
}

// snapshot picks up the Progress calls, and returns the state.
func (l *lifecycle) snapshot() lifeState {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c := l.call; c != nil && !c.canceled && c.Reports() != c.seen {
		c.seen, c.stalled = c.Reports(), false
		l.state.progress, l.state.stalled = time.Now(), nil
	}
	return l.state
}

// checkStall returns an error once for a call that has been silent for timeout, and cancels the call if
// cancel is true. It also reports the end of a stall.
func (l *lifecycle) checkStall(timeout time.Duration, cancel bool) (recovered bool, stalled error) {
	l.snapshot()
	l.mu.Lock()
	defer l.mu.Unlock()
	c, silent := l.call, time.Since(l.state.progress)
	if c == nil || c.stalled || silent < timeout {
		if recovered = l.announced && l.state.problem() == nil; recovered {
			l.announced = false
		}
		return recovered, nil
	}
	what := "Start"
	if l.state.stage == stageOpening {
		what = "the open function"
	}
	l.state.stalled = fmt.Errorf("%s has neither returned nor called Progress for %s: %w", what, silent.Round(time.Millisecond), ErrStalled)
	if c.stalled, c.canceled, l.announced = true, cancel, true; cancel {
		c.cancel(l.state.stalled)
	}
	return false, l.state.stalled
}

// wasStalled reports whether the watchdog canceled ctx.
func wasStalled(ctx context.Context) bool { return errors.Is(context.Cause(ctx), ErrStalled) }

// acquire makes o the partition's only live opening, once the previous one is released. It returns false if
// ctx is canceled first.
func (co *Consumer) acquire(ctx context.Context, o *opening) bool {
	for ctx.Err() == nil {
		co.mu.Lock()
		previous := co.live[o.id]
		if previous == nil {
			co.live[o.id] = o
		}
		co.mu.Unlock()
		if previous == nil {
			return true
		}
		select {
		case <-previous.released:
		case <-ctx.Done():
		}
	}
	return false
}

// release must follow acquire, once the handler is closed or the open function has returned none.
func (co *Consumer) release(o *opening) {
	co.mu.Lock()
	defer co.mu.Unlock()
	if err := o.snapshot().problem(); err != nil {
		co.startErr = fmt.Errorf("no partition has started, and %s[%d] has left the member: %w", o.id.Topic, o.id.Partition, err)
	}
	delete(co.live, o.id)
	close(o.released)
}

// markRunning records that Start has returned nil. ctx is that of Start.
func (co *Consumer) markRunning(ctx context.Context, o *opening) {
	co.mu.Lock()
	defer co.mu.Unlock()
	o.advance(stageRunning)
	co.started = co.started || ctx.Err() == nil
}

// isStartingLocked reports whether the partition waits for its own open function or Start.
func (p *partition) isStartingLocked() bool {
	return p.opening != nil && p.waits != errPredecessor && p.opening.snapshot().stage != stageRunning
}
