package classic

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/planner"
	"github.com/groupkit/groupkit/member/internal/replan"
)

const (
	defaultReplanInterval = 10 * time.Second
	rejoinDelay           = 100 * time.Millisecond
	maxReasons            = 16
)

// A trigger is the next rebalance that this member causes. The Group's lock guards it.
type trigger struct {
	atAttach  bool        // the rebalance was requested before Attach, which must trigger it
	timer     *time.Timer // nil if none is scheduled
	at        time.Time   // when timer fires
	reasons   []string
	recompute bool      // see planner.Input
	byPolicy  bool      // only a load policy, not the user, set recompute; see planner.Input.ForLoad
	replanned time.Time // when Replan last triggered a rebalance

	uncounted      bool  // AutoBalance has requested the next rebalance, and countJoin has not counted it yet
	loadRebalances int32 // see memberbytes.JoinNote
}

// countJoin is called before each JoinGroup, and returns loadRebalances.
func (t *trigger) countJoin() int32 {
	if t.uncounted || slices.Contains(t.reasons, planner.ReasonPostponed) {
		t.uncounted = false
		t.loadRebalances++
	}
	return t.loadRebalances
}

func (t *trigger) addReason(reason string) {
	if reason != "" && len(t.reasons) < maxReasons && !slices.Contains(t.reasons, reason) {
		t.reasons = append(t.reasons, reason)
	}
}

// requestPlan makes the next rebalance compute a new plan. The user's request outranks a load policy's.
func (t *trigger) requestPlan(byPolicy bool) {
	byUser := t.recompute && !t.byPolicy
	t.byPolicy = byPolicy && !byUser
	t.recompute = true
}

// take hands the pending requests to the current rebalance.
func (t *trigger) take() (reasons []string, recompute bool) {
	reasons, recompute = t.reasons, t.recompute
	t.reasons = nil
	t.recompute = false
	t.uncounted = false
	t.byPolicy = false
	return reasons, recompute
}

// restore takes back the requests of a rebalance whose plan was not adopted.
func (t *trigger) restore(r *planner.Rebalance) {
	newer := t.reasons
	reasons, recompute := r.Trigger()
	t.reasons = reasons
	if recompute {
		t.requestPlan(r.IsForLoad())
	}
	for _, reason := range newer {
		t.addReason(reason)
	}
}

// cancel stops the timer, because a rebalance is starting or none is possible.
func (t *trigger) cancel() {
	if t.timer != nil {
		t.timer.Stop()
		t.timer = nil
	}
}

// triggerLocked schedules a rebalance, unless another one comes first. The reason is reported only if
// this call causes it.
func (g *Group) triggerLocked(after time.Duration, reason string) {
	t := &g.trigger
	client := g.client
	if client == nil {
		t.atAttach = true
		t.addReason(reason)
		return
	}
	at := time.Now().Add(after)
	if t.timer != nil && t.at.Before(at) {
		return
	}
	t.cancel()
	t.at = at
	t.timer = time.AfterFunc(after, func() {
		g.mu.Lock()
		t.addReason(reason)
		if t.recompute {
			t.replanned = time.Now()
		}
		g.mu.Unlock()
		client.ForceRebalance()
	})
}

// forceRebalance makes the client rejoin now, if it is attached.
func (g *Group) forceRebalance() {
	if client, _ := g.attached(); client != nil {
		client.ForceRebalance()
	}
}

// Rejoin triggers a rebalance that may complete the current plan. The short delay lets calls that come
// almost together share one rebalance.
func (g *Group) Rejoin(reason string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ctx.Err() == nil {
		g.triggerLocked(rejoinDelay, reason)
	}
}

// Replan implements member.Hooks.Replan.
func (g *Group) Replan(reason string) { g.replan(reason, false) }

// replanForLoad is Replan for AutoBalance and ReplanOnLoad.
func (g *Group) replanForLoad(reason string) { g.replan(reason, true) }

func (g *Group) replan(reason string, byPolicy bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.trigger.addReason(reason)
	g.trigger.requestPlan(byPolicy)
	next := g.trigger.replanned.Add(cmp.Or(g.cfg.ReplanInterval, defaultReplanInterval))
	g.triggerLocked(max(0, time.Until(next)), "")
}

// watchLoad applies ReplanOnLoad until the term ends.
func (g *Group) watchLoad(t *term, s kgox.Settings) {
	policy := g.cfg.ReplanOnLoad
	ctx := t.Context()
	if policy.Every == 0 {
		return
	}
	watch := replan.NewWatch(policy)
	ticker := time.NewTicker(policy.Every)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		r := g.lastAdopted()
		if r == nil || !r.IsComplete() {
			continue // another assignment is about to follow
		}
		load, err := g.planner.CheckLoad(ctx, r, s)
		if err != nil {
			err = fmt.Errorf("cannot determine the load: %w", err)
		}
		g.mu.Lock()
		t.loadErr = err
		g.mu.Unlock()
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			t.Emit(events.Event{Kind: events.LoadUnknown, Err: err})
		case watch.Check(load.Imbalance, r.Sent().Assignment):
			g.replanForLoad(load.Reason)
		}
	}
}

// sampleLag samples end offsets for lagWeights until the term ends, unless the checks are frequent enough.
func (g *Group) sampleLag(t *term) {
	if g.lag == nil || g.cfg.ReplanOnLoad.Every <= replan.SampleInterval {
		return
	}
	for xtime.Sleep(t.Context(), replan.SampleInterval) {
		if r := g.lastAdopted(); r != nil {
			g.lag.Sample(t.Context(), g.channel.Load(), r.Topics())
		}
	}
}

// lagWeights weighs partitions by lag.
func (g *Group) lagWeights(ctx context.Context, topics []assign.Topic) (map[string][]float64, error) {
	return g.lag.Weights(ctx, g.channel.Load(), topics)
}
