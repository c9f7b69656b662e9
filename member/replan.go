package member

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/assign"
)

// defaultReplanInterval is the default of HooksConfig.ReplanInterval.
const defaultReplanInterval = 10 * time.Second

// maxReasons bounds how many reasons are kept for a round that is due.
const maxReasons = 16

// Replan triggers a rebalance that recomputes the assignment, even if the next
// rebalance would otherwise only complete the previous plan. Call it on the
// leader when an input to its assignor or hooks has changed. reason is a short
// description that appears among the causes of the rebalance.
//
// Replan triggers at most one rebalance per ReplanInterval. Further calls
// within the interval are coalesced into one rebalance at its end, unless
// another rebalance happens first.
//
// On a follower, Replan also triggers a rebalance. The leader does not learn
// the reason, however, and if its previous plan is still incomplete, it only
// completes that plan.
func (h *Hooks) Replan(reason string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.reasonLocked(reason)
	h.due.anew = true
	h.callRoundLocked(max(0, time.Until(h.due.replanned.Add(h.replanInterval()))), "")
}

// reasonLocked takes note of why a round is brought about.
func (h *Hooks) reasonLocked(reason string) {
	if reason != "" && len(h.due.reasons) < maxReasons && !slices.Contains(h.due.reasons, reason) {
		h.due.reasons = append(h.due.reasons, reason)
	}
}

// dueAgainLocked: what r was for is due again, because its plan was not adopted.
func (h *Hooks) dueAgainLocked(r *round) {
	since := h.due.reasons
	h.due.reasons, h.due.anew = r.forced, h.due.anew || r.anew
	for _, reason := range since {
		h.reasonLocked(reason)
	}
}

func (h *Hooks) replanInterval() time.Duration {
	if h.cfg.ReplanInterval > 0 {
		return h.cfg.ReplanInterval
	}
	return defaultReplanInterval
}

// callRoundLocked brings about a round after the time given, or earlier if one is
// called already, or happens by itself. The reason is only that of a round that this
// brings about.
func (h *Hooks) callRoundLocked(after time.Duration, reason string) {
	if h.client == nil {
		h.due.atAttach = true
		h.reasonLocked(reason)
		return
	}
	at := time.Now().Add(after)
	if h.due.timer != nil {
		if h.due.at.Before(at) {
			return
		}
		h.due.timer.Stop()
	}
	client := h.client
	h.due.at = at
	h.due.timer = time.AfterFunc(after, func() {
		h.mu.Lock()
		h.reasonLocked(reason)
		if h.due.anew {
			h.due.replanned = time.Now()
		}
		h.mu.Unlock()
		client.ForceRebalance()
	})
}

// cancelCallLocked: a round begins, or none can any more.
func (h *Hooks) cancelCallLocked() {
	if h.due.timer != nil {
		h.due.timer.Stop()
		h.due.timer = nil
	}
}

// LoadPolicy makes the leader check the load periodically, and trigger a
// rebalance if it stays uneven. Without it, an assignment reflects the load at
// the time of the last rebalance, and lasts until the group changes. If the
// load cannot be determined, the leader emits EventLoadUnknown and tries again
// at the next check.
//
// The load comes from [HooksConfig].Weights. If Weights is not set, both checks
// and assignments use consumer lag. A partition's weight is then the sum of:
//
//   - its backlog: the number of unconsumed records that are more than 30 s
//     old. Age counts from the record's timestamp, or from its due time in a
//     retry topic (Config.RetryDelays);
//   - a baseline that is equal for all partitions: the average number of
//     records that a partition received in the last 30 s, but at least 10.
//
// While the group keeps up, there is no backlog and all partitions weigh the
// same. The baseline keeps a small backlog from moving partitions.
type LoadPolicy struct {
	// Every is the interval between checks. The default, 0, disables them.
	Every time.Duration

	// Imbalance is the threshold above which the load counts as uneven. It
	// applies to the highest member load divided by the lower bound for any
	// plan (MaxLoad / LowerBound in assign.Stats), so 1 is perfectly even. The
	// default is 1.25.
	Imbalance float64

	// Looks is how many consecutive checks must find the load uneven. The
	// default is 3. Each time that the resulting rebalance changes nothing, the
	// number doubles, up to 32 × Looks.
	Looks int
}

const (
	defaultImbalance = 1.25
	defaultLooks     = 3
	maxPatience      = 32
)

func (p LoadPolicy) check() error {
	if p.Every < 0 || p.Looks < 0 || p.Imbalance != 0 && !(p.Imbalance >= 1) {
		return fmt.Errorf("invalid ReplanOnLoad %+v: Every and Looks must not be negative, and Imbalance must be at least 1, or 0 for the default", p)
	}
	return nil
}

// A loadWatch decides when the load asks for a new plan.
type loadWatch struct {
	policy   LoadPolicy
	uneven   int // looks in a row
	patience int // how many times the policy's looks it takes
	asked    assign.Assignment
}

func newLoadWatch(p LoadPolicy) *loadWatch {
	if p.Imbalance == 0 {
		p.Imbalance = defaultImbalance
	}
	if p.Looks == 0 {
		p.Looks = defaultLooks
	}
	return &loadWatch{policy: p, patience: 1}
}

// look takes note of one look at what members have, and reports whether a new plan is due.
func (w *loadWatch) look(imbalance float64, now assign.Assignment) bool {
	if imbalance <= w.policy.Imbalance {
		w.uneven, w.patience, w.asked = 0, 1, nil
		return false
	}
	w.uneven++
	if w.uneven < w.policy.Looks*w.patience {
		return false
	}
	if w.asked != nil && w.asked.Equal(now) {
		w.patience = min(2*w.patience, maxPatience)
	} else {
		w.patience = 1
	}
	w.uneven, w.asked = 0, now
	return true
}

// imbalance returns the load of the most loaded member over what any plan could reach.
func imbalance(g assign.Group, plan assign.Plan) float64 {
	stats := assign.Measure(g, plan)
	if stats.LowerBound == 0 {
		return 1
	}
	return stats.MaxLoad / stats.LowerBound
}

// watchLoad follows ReplanOnLoad until the term ends.
func (h *Hooks) watchLoad(t *term) {
	policy := h.cfg.ReplanOnLoad
	if policy.Every == 0 {
		return
	}
	watch := newLoadWatch(policy)
	ticks := time.NewTicker(policy.Every)
	defer ticks.Stop()
	for {
		select {
		case <-t.ctx.Done():
			return
		case <-ticks.C:
		}
		h.mu.Lock()
		adopted := h.adopted
		h.mu.Unlock()
		if adopted == nil || len(adopted.sent.Withheld) > 0 {
			continue // it is on its way to another plan
		}
		group, err := h.weighed(t.ctx, adopted)
		if t.ctx.Err() != nil {
			return
		}
		if err != nil {
			h.emit(Event{Kind: EventLoadUnknown, Member: t.Member, Protocol: t.Protocol, Err: fmt.Errorf("cannot determine the load: %w", err)})
			continue
		}
		if is := imbalance(group, adopted.sent); watch.look(is, adopted.sent.Assignment) {
			h.Replan(fmt.Sprintf("the highest member load is %.2f times the lower bound", is))
		}
	}
}

// weighed returns the group of an adopted plan with the weights of now.
func (h *Hooks) weighed(ctx context.Context, r *round) (assign.Group, error) {
	group := r.present().Clone()
	for i := range group.Topics {
		group.Topics[i].Weights = nil
	}
	topics := group.Clone().Topics // what lingers may go on reading them
	weights, err := guardedIn(ctx, &h.loadGuard, h.planTimeout(), func(limited context.Context) (map[string][]float64, error) {
		return h.weights(limited, topics)
	})
	if err != nil {
		return group, err
	}
	return weigh(group, weights)
}

// weigh returns the group with these weights.
func weigh(g assign.Group, weights map[string][]float64) (assign.Group, error) {
	topics := append([]assign.Topic(nil), g.Topics...)
	for i := range topics {
		topics[i].Weights = append([]float64(nil), weights[topics[i].Name]...)
	}
	g.Topics = topics
	return g, g.Check()
}
