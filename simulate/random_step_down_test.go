//go:build seeded

package simulate

import (
	"context"
	"errors"
	"time"

	"github.com/groupkit/groupkit/member"
)

var errBrokenLead = errors.New("the job of this process is broken")

// addStepDown sets StepDownAfter, and breaks the Lead of half of the candidates while faults are injected. A
// candidate must step down exactly when the godoc of StepDownAfter says so.
func (w *randomRun) addStepDown(p *runProcess, cfg *member.ElectionConfig) {
	limit := 1 + w.roll(3)
	cfg.StepDownAfter = limit
	if w.roll(2) == 0 {
		return
	}
	cfg.Lead = func(ctx context.Context, _ member.Term) error {
		select {
		case <-time.After(w.session / 2 * time.Duration(w.roll(4))):
		case <-ctx.Done():
		}
		if w.calm {
			<-ctx.Done()
		}
		return errBrokenLead
	}

	var began time.Time
	var failures int
	var due bool
	onEvent := cfg.OnEvent
	cfg.OnEvent = func(e member.Event) {
		switch e.Kind {
		case member.EventLeading:
			began = time.Now()
			failures = 0
			due = false
		case member.EventLeadFailed:
			if due {
				w.t.Errorf("%s restarted Lead after %d failures, want it to step down", p.host.Name, failures)
			}
			failures++
			keepsTerm := p.steppedDown.Load() && time.Since(began) < 30*time.Second
			due = failures >= limit && !keepsTerm
			if due {
				p.steppedDown.Store(true)
			}
		case member.EventResigned:
			if errors.Is(e.Err, errBrokenLead) && !due {
				w.t.Errorf("%s stepped down after %d failures in %s, want it to keep its term", p.host.Name, failures, time.Since(began))
			}
		}
		onEvent(e)
	}
}
