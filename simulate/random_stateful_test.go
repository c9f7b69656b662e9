//go:build seeded

package simulate

import (
	"context"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// joinPartitions starts a member with RunPartitions. While faults are injected, its steps are slow and
// sometimes fail, and some open functions outlast WarmUp.
func (w *randomRun) joinPartitions(p *runProcess, cfg member.Config, handler member.Handler) *Member {
	flaky := func(longest time.Duration) func(context.Context) error {
		return func(ctx context.Context) error {
			if w.calm {
				return nil
			}
			if err := Work(time.Duration(w.roll(int(longest))))(ctx, nil); err != nil || w.roll(10) > 0 {
				return err
			}
			return errFlaky
		}
	}
	return p.host.JoinPartitions(cfg, Steps{Open: flaky(w.session * 5 / 4), Start: flaky(longestWork), Close: flaky(time.Second), Handle: handler})
}

// exchangeData makes a process send its name to the leader, and return each member's as leader. Data in
// assignments would block the conversion to KIP-848.
func (w *randomRun) exchangeData(p *runProcess, cfg *member.HooksConfig) {
	if !w.data {
		return
	}
	cfg.JoinData = func() []byte { return []byte(p.host.Name) }
	if w.mixed {
		return
	}
	cfg.OnPlan = func(_ context.Context, round member.Round) (assign.Plan, error) {
		round.Proposed.Data = map[string][]byte{}
		for _, m := range round.Problem.Members {
			round.Proposed.Data[m.ID] = m.Data
		}
		return round.Proposed, nil
	}
}
