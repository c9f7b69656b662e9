package planner

import (
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

// Balance implements kgo.GroupMemberBalancer; kgo calls BalanceOrError instead.
func (r *Rebalance) Balance(partitions map[string]int32) kgo.IntoSyncAssignment {
	into, _ := r.BalanceOrError(partitions)
	return into
}

// BalanceOrError implements kgo.GroupMemberBalancerOrError. It never fails.
func (r *Rebalance) BalanceOrError(partitions map[string]int32) (kgo.IntoSyncAssignment, error) {
	began := time.Now()
	previous := r.in.Previous

	// Describe the group, and what has changed.
	r.describeTopics(r.currentCounts(partitions))
	r.checkRacks()
	r.causes = r.findCauses(previous)
	r.in.Unrevoked = r.in.Unrevoked || r.missedPlan(previous)

	// Choose the target, which may take several rebalances to reach.
	movesOwned := r.mayOwn() && !r.resumesFrom(previous)
	if r.completes(previous) {
		r.keepTarget(previous)
		movesOwned = len(previous.warm.keeping) > 0 // the other owners have revoked
	} else {
		r.computeTarget(previous)
	}
	r.violations = r.findViolations(previous, time.Now())
	r.reportUnowned(previous)

	// Send the part of it that members can take now.
	r.sent = r.target
	r.sent.Assignment = maps.Clone(r.target.Assignment)
	if movesOwned {
		r.withholdMoving()
	}
	r.withholdForIsolated(previous)
	stats := r.measureSent() // a pause or a Hold would distort them
	r.withholdForPause()
	r.withholdHeld()

	r.in.Previous, r.review = nil, nil // or they would stay in memory with r
	r.planned = true
	r.report(stats, began)
	return r.encode(), nil
}

// keepTarget takes over the previous target, and the work that remains once the group has reached it.
func (r *Rebalance) keepTarget(previous *Rebalance) {
	r.target = previous.target
	r.rule = previous.rule
	r.group.Topics = previous.group.Topics // with the weights that it was made for
	r.unweighted = previous.unweighted
	r.failure = previous.failure
	r.retryDelay = previous.retryDelay
	r.convergence = previous.convergence
}

// computeTarget calls user code for a new target, and notes the work that remains once the group has reached it.
func (r *Rebalance) computeTarget(previous *Rebalance) {
	r.restoreAfterPause(previous)
	r.target = r.decideAroundWarmUps()
	r.convergence = r.converge(previous)
	if r.convergence.endedSplit() {
		r.planner.cfg.Events.Warn("the leader stopped making postponed moves", slog.String("group", r.info.Group), slog.Any("err", errSplit))
	}
	r.retryDelay = r.planner.retries.next(r.failure, time.Now())
}

// withholdMoving withholds the partitions that their owners have yet to revoke. Those whose next owner is still
// warming up stay where they are.
func (r *Rebalance) withholdMoving() {
	r.sent = r.reviewOfPresent().Withhold(r.delayForWarmUps(r.target))
	lacksCause := len(r.causes) == 1 && r.causes[0].Kind == events.CauseUnknown
	if r.warm.released && lacksCause {
		r.causes[0].Kind = events.CauseWarmedUp
	}
}

// measureSent returns the statistics of the Planned event, or nil if nobody would see them.
func (r *Rebalance) measureSent() *assign.Stats {
	if !r.planner.cfg.Events.Enabled() {
		return nil
	}
	return new(r.measure(r.sent))
}

func (r *Rebalance) report(stats *assign.Stats, began time.Time) {
	e := events.Event{Kind: events.Planned, Reason: r.Reason(), Causes: slices.Clone(r.causes), Stats: stats}
	if stats != nil {
		stats.Withheld = len(r.sent.Withheld)
	}
	if r.planner.cfg.Events.HasCallback() {
		e.Plan = new(r.sent.Clone()) // OnEvent may keep or modify it
	}
	e.Took = time.Since(began)
	r.emit(e)
}

func (r *Rebalance) encode() intoSync {
	members := make([]string, 0, len(r.group.Members)+len(r.isolated))
	for i := range r.group.Members {
		if id := r.group.Members[i].ID; !r.isHeld(id) {
			members = append(members, id)
		}
	}
	for _, m := range r.isolated {
		members = append(members, m.id)
	}
	if r.in.TokenBase != nil {
		r.tokenBase = r.in.TokenBase(r)
	}
	r.sentAt = time.Now()
	r.encoded = groupmeta.EncodeAssignments(members, r.sent.Assignment, r.userData(len(members)))
	all := append(slices.Clip(r.encoded.Members), r.pauseResponses()...)
	r.size.addAssignments(all)
	return all
}

// intoSync implements kgo.IntoSyncAssignment.
type intoSync []kmsg.SyncGroupRequestGroupAssignment

// IntoSyncAssignment implements kgo.IntoSyncAssignment.
func (s intoSync) IntoSyncAssignment() []kmsg.SyncGroupRequestGroupAssignment { return s }
