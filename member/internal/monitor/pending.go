package monitor

import (
	"sync"

	"github.com/groupkit/groupkit/member/internal/callstate"
)

// A Pending delays the report of a call that returned nil, until the work that it deferred has settled. Each
// piece of work calls Settle or Resume, once. A nil *Pending does nothing.
type Pending struct {
	set *Set

	mu      sync.Mutex
	open    int
	outcome Outcome
	call    report // not open while the handler runs, or if it has failed
}

// Defer counts a piece of work for the call that is being reported. It returns nil if there is none.
func (s *Span) Defer(call *callstate.Call) (p *Pending) {
	if s == nil {
		return nil
	}
	s.during(call, func() {
		if !s.open {
			return
		}
		if s.pending == nil {
			s.pending = &Pending{set: s.set, open: 1, outcome: Handled} // 1 for the handler
		}
		p = s.pending
		p.mu.Lock()
		defer p.mu.Unlock()
		p.open++
	})
	return p
}

// adopt takes over the report of a call that returned nil.
func (p *Pending) adopt(s *Span) {
	p.mu.Lock()
	p.call = s.report
	p.mu.Unlock()
	s.report = report{epoch: s.epoch}
	p.Settle(Handled)
}

// Settle ends a piece of work. The last one reports the call, as Handled only if all were.
func (p *Pending) Settle(outcome Outcome) {
	if p == nil {
		return
	}
	p.mu.Lock()
	p.open--
	if outcome != Handled {
		p.outcome = outcome
	}
	last := p.open == 0
	p.mu.Unlock()
	if !last || !p.call.open {
		return
	}
	if p.outcome != Handled {
		p.call.unhandle()
	}
	p.call.send(p.set, p.outcome, false)
}

// Resume makes the call the last one of s, as if the handler had returned err after that many records.
func (p *Pending) Resume(s *Span, handled int, err error) {
	if p == nil {
		return
	}
	p.mu.Lock()
	call := p.call
	p.mu.Unlock()
	if !call.open {
		return
	}
	s.end(Retried, false)
	s.report = call
	s.unhandle()
	s.call.Err = err
	if !s.each { // otherwise the call is only the failed record
		s.call.Handled = handled
		s.call.Left -= handled
	}
}
