//go:build seeded

package simulate

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// A reaction is what the handler of a process does when its context is canceled.
type reaction int

const (
	returnsError reaction = iota
	returnsNil
	continues         // it logs the error, fails on each remaining record, and returns nil
	ignores           // it finishes its work
	checksInterrupted // it returns ctx.Err() if Interrupted is true, and that is nil during a drain
	reactions
)

func (w *randomRun) drawReaction(config processConfig) reaction {
	if config.stateful { // its OnStall may cancel a call, whose nil then counts
		return returnsError
	}
	return reaction(w.reactions.IntN(int(reactions)))
}

// workContext returns the context that ends the work of a call.
func (p *runProcess) workContext(call context.Context) context.Context {
	if p.onCancel == ignores {
		return p.host.alive
	}
	return call
}

// stopsEarly reports whether a call leaves its records unhandled because of Interrupted. It does not in the cases
// where nil would commit them: after a pause, and in a wrapped Each.
func (w *randomRun) stopsEarly(ctx context.Context, p *runProcess) bool {
	isUnwrapped := p.tuning.Style == Batch || p.tuning.Style == Each
	return p.onCancel == checksInterrupted && isUnwrapped && !w.pauses && member.Interrupted(ctx)
}

// swallows reports whether a call that has failed returns nil. The member knows nothing of a kill.
func (p *runProcess) swallows(ctx context.Context, records []*kgo.Record) bool {
	if ctx.Err() == nil || p.host.killed() {
		return false
	}
	if p.onCancel == continues {
		time.Sleep(time.Duration(len(records)) * time.Millisecond)
	}
	return p.onCancel == returnsNil || p.onCancel == continues
}
