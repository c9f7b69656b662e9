package consume

import (
	"fmt"
	"time"

	"github.com/groupkit/groupkit/member/internal/lifecycle"
)

// ErrStalled is member.ErrStalled.
var ErrStalled = lifecycle.ErrStalled

// These are reported like ErrStalled, but Config.OnStall does not apply: there is no handler to cancel.
var (
	errPredecessor = fmt.Errorf("an abandoned handler of the partition has not returned: %w", ErrStalled)
	errNoSlot      = fmt.Errorf("all Concurrency slots are in use: %w", ErrStalled)
)

// watchStalls detects stalled handlers until the run ends.
func (r *Run) watchStalls() {
	ticker := time.NewTicker(max(r.cfg.StallTimeout/8, time.Millisecond))
	defer ticker.Stop()
	var latest time.Time // the last progress of any handler
	for {
		select {
		case <-ticker.C:
		case <-r.halted:
			return
		}
		var executors []*executor
		for _, p := range r.consumer.sorted() {
			executors = p.appendExecutors(executors)
		}
		_, suspended := r.cfg.Session.Lease()
		now := time.Now()
		for _, ex := range executors {
			if at := ex.lastProgress(now, suspended != nil); at.After(latest) {
				latest = at
			}
		}
		for _, ex := range executors {
			e, hangs := ex.checkStall(now, r.cfg.StallTimeout, latest)
			if e.Kind != "" {
				r.consumer.emit(e)
			}
			if hangs {
				r.stalled(ex, e.Err)
			}
		}
		r.consumer.refusals.update()
	}
}

// watchStarts applies Config.OnStall to stalled calls of the open function and Start, until the run ends.
func (r *Run) watchStarts() {
	ticker := time.NewTicker(max(r.cfg.StartTimeout/8, time.Millisecond))
	defer ticker.Stop()
	co := r.consumer
	for {
		select {
		case <-ticker.C:
		case <-r.halted:
			return
		}
		co.handlers.CheckStalls(r.cfg.StartTimeout, r.cfg.OnStall != StallReport, func(tp topicPartition, cause error) {
			switch r.cfg.OnStall {
			case StallLeave:
				r.cfg.Leave(cause)
			case StallRelease:
				co.refusals.add(tp, func() stallState { return startStallState(co.handlers.State(tp)) })
			}
		})
		co.refusals.update()
	}
}

// startStallState returns the state of a partition whose open function or Start has stalled.
func startStallState(s lifecycle.State) stallState {
	switch {
	case s.Stalled != nil:
		return stallHanging
	case s.Stage == lifecycle.Running:
		return stallResolved
	}
	return stallReturned
}

// stalled applies Config.OnStall.
func (r *Run) stalled(ex *executor, cause error) {
	switch r.cfg.OnStall {
	case StallRelease:
		if c, first := ex.evict(); first {
			c.end(cause)
			r.consumer.refusals.add(ex.partition.id, ex.partition.handlerStallState)
		}
	case StallLeave:
		c, _ := ex.evict()
		r.cfg.Leave(cause) // first, so that the handler is not called again
		if c != nil {
			c.end(cause)
		}
	}
}
