package classic

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/autobalance"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/faults"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
	"github.com/groupkit/groupkit/member/internal/replan"
	"github.com/groupkit/groupkit/member/internal/request"
)

const (
	// readChunk is the number of partitions in one request, so that heartbeats do not wait behind it.
	readChunk = 10_000
	// readTimeout is generous, because a request that times out closes the connection of heartbeats.
	readTimeout = 10 * time.Second
	// proposalInterval is the least time between two proposals, which repeat because nothing moves.
	proposalInterval = 5 * time.Minute
)

// autoBalance applies Owner.AutoBalance until the term ends.
func (g *Group) autoBalance(t *term, s kgox.Settings) {
	if g.cfg.Owner == nil || g.cfg.Owner.AutoBalance == nil {
		return
	}
	defer g.cfg.Owner.AutoBalance.Forget()
	defer g.cfg.Owner.Scaler.Resign()
	board := g.events.Faults()
	defer board.Set(faults.AutoBalance, nil)
	ctx := t.Context()
	var failures int
	var proposed time.Time
	for interval := autobalance.Interval(0); xtime.Sleep(ctx, interval); {
		r := g.lastAdopted()
		if r == nil {
			continue
		}
		interval = readInterval(r.Topics())
		err := g.readLoad(ctx, r.Topics(), readTimeout)
		if err == nil {
			err = g.checkLoad(t, s, &proposed)
		}
		if err == nil {
			board.Set(faults.AutoBalance, nil)
			failures = 0
			continue
		}
		err = fmt.Errorf("cannot determine the load: %w", err)
		board.Set(faults.AutoBalance, err)
		failures++
		isPowerOfTwo := failures&(failures-1) == 0 // report ever less often
		if ctx.Err() == nil && isPowerOfTwo {
			t.Emit(events.Event{Kind: events.LoadUnknown, Err: err})
		}
	}
}

// checkLoad triggers a rebalance if the policy finds that it would help. With ObserveOnly it only reports
// that, and sets proposed to the time.
func (g *Group) checkLoad(t *term, s kgox.Settings, proposed *time.Time) error {
	policy := g.cfg.Owner.AutoBalance
	r := g.lastAdopted()
	g.mu.Lock()
	pending := g.trigger.recompute
	g.mu.Unlock()
	if r == nil || pending || g.events.Rebalancing() {
		return nil
	}
	group, settled := r.Settled()
	if !settled {
		return nil
	}
	g.cfg.Owner.Scaler.Update(time.Now(), policy, group)
	if silent := policy.Silent(group); len(silent) > 0 {
		t.Emit(events.Event{Kind: events.LoadUnknown, Subject: silent[0],
			Err: fmt.Errorf("%d of %d members send no load measurements, such as %s: set Config.AutoBalance on every member", len(silent), len(group.Members), silent[0])})
	}
	proposal, oversized := policy.Check(group)
	for _, p := range oversized {
		t.Emit(events.Event{Kind: events.HotPartition, Topic: p.Topic, Partition: p.Partition,
			Reason: "records arrive faster than its owner can handle them; spread the keys, speed up the handler, or use ByKey"})
	}
	if proposal == nil {
		return nil
	}
	if g.cfg.Owner.ObserveOnly() && time.Since(*proposed) < proposalInterval {
		return nil
	}
	// The rebalance itself may have used Owner.Unmeasured.
	protocol := slices.IndexFunc(g.cfg.Protocols, func(p groupmeta.Protocol) bool { return p.Name == r.Protocol().Name })
	run, err := g.planner.DryRun(t.Context(), g.cfg.Protocols[protocol].Assignor, s, proposal)
	if g.lastAdopted() != r {
		return nil
	}
	if run.Decision == nil {
		policy.Decide(nil)
		return err
	}
	e := events.Event{Kind: events.LoadRebalance, Reason: run.Decision.Reason, Loads: run.Decision.Changes, Subject: run.Busiest, Moves: run.Moves}
	if g.cfg.Owner.ObserveOnly() { // without Decide, which would start a cooldown for a rebalance that never happens
		e.Kind = events.LoadProposal
		e.Reason = "nothing moves, because ObserveOnly is set: " + e.Reason
		*proposed = time.Now()
		t.Emit(e)
		return nil
	}
	policy.Decide(run.Decision)
	t.Emit(e)
	g.mu.Lock()
	g.trigger.uncounted = true
	g.mu.Unlock()
	g.replanForLoad(e.Reason)
	return nil
}

// measuredWeights implements planner.Config.Measured. A new leader has to read the load first.
func (g *Group) measuredWeights(ctx context.Context, group assign.Group, a assign.Assignor) (assign.Group, assign.Assignor, error) {
	policy := g.cfg.Owner.AutoBalance
	if policy.Observed().IsZero() {
		if err := g.readLoad(ctx, group.Topics, request.ListTimeout); err != nil {
			return group, a, err
		}
	}
	group, a = policy.Weigh(group, a)
	return group, a, nil
}

func readInterval(topics []assign.Topic) time.Duration {
	partitions := 0
	for _, t := range topics {
		partitions += int(t.Partitions)
	}
	return autobalance.Interval(partitions)
}

// readLoad passes the end offsets and commits of the topics to the policy.
func (g *Group) readLoad(ctx context.Context, topics []assign.Topic, timeout time.Duration) error {
	reading := make(autobalance.Reading, len(topics))
	parts := replan.PartitionsOf(topics)
	for _, t := range topics {
		delayed := g.cfg.Owner.RetryDelay != nil && g.cfg.Owner.RetryDelay(t.Name) > 0
		reading[t.Name] = slices.Repeat([]autobalance.Sample{{End: -1, Committed: -1, Delayed: delayed}}, int(max(t.Partitions, 0)))
	}
	sample := func(tp kgox.TopicPartition) *autobalance.Sample {
		if samples := reading[tp.Topic]; tp.Partition >= 0 && int(tp.Partition) < len(samples) {
			return &samples[tp.Partition]
		}
		return new(autobalance.Sample) // it was not requested
	}
	for chunk := range slices.Chunk(parts, readChunk) {
		ctx, cancel := context.WithTimeout(ctx, readTimeout)
		commits, err := request.Commits(ctx, g.channel.Load(), chunk)
		cancel()
		if err != nil {
			return fmt.Errorf("cannot fetch the offsets of group %q: %w", g.channel.Load().Settings().Group, err)
		}
		for _, c := range commits {
			if to := sample(c.TopicPartition); c.Err == nil {
				to.Committed, to.Metadata = c.Offset, c.Metadata
				g.cfg.Owner.Scaler.Inherit(time.Now(), c.Metadata)
			}
		}
	}
	at := time.Now()
	if deadline, ok := ctx.Deadline(); ok { // the loads are useful even if a broker does not respond
		timeout = min(timeout, deadline.Sub(at)/2)
	}
	for tp, end := range request.Offsets(ctx, g.channel.Load(), parts, kgox.AtEnd, kgox.ReadUncommitted, timeout) {
		sample(tp).End = end
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	g.cfg.Owner.AutoBalance.Observe(at, reading)
	return nil
}
