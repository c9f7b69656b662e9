package explain

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/pace"
	"github.com/groupkit/groupkit/internal/median"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// OffsetHistory has the offsets of one partition over time. Each list is in time order. Together with
// the partition's [Backlog], it shows whether the group keeps up there.
type OffsetHistory struct {
	Topic     string
	Partition int32
	// Committed is the current committed offset, or the log start offset if the group has none.
	Committed int64
	// Commits are the commits that took effect. They may repeat an offset.
	Commits []TimedOffset
	// Ends are the log end offsets that polls found.
	Ends []TimedOffset
	// EarlierEnds are log end offsets before the first poll, at the times of some of the commits.
	// They come from the records' timestamps, so omit them if offsets contradict those.
	EarlierEnds []TimedOffset
	// LagUnknown means that the lag could not be read, or that the partition has records but no
	// committed offset. Otherwise a partition without a [Backlog] has no waiting records.
	LagUnknown bool
	// Quiet qualifies LagUnknown: the partition has no committed offset, and has received no record since it
	// was first seen with an owner. That is normal for a consumer that starts at the latest offset.
	Quiet bool
	// CommittedAtFirstPoll is the committed offset at the time of the first of Ends, or nil if it is unknown.
	CommittedAtFirstPoll *int64
}

func (o *OffsetHistory) name() string { return fmt.Sprintf("%s-%d", o.Topic, o.Partition) }

// TimedOffset is an offset at one time.
type TimedOffset struct {
	At     time.Time
	Offset int64
}

// LagSample is a group's position at one time. All samples must cover the same partitions, and should
// omit a [Backlog] in [Check.Partitions]. Without any [OffsetHistory], the group is judged by these totals.
type LagSample struct {
	// Committed is the sum of the committed offsets, and Lag is the total lag in offsets.
	Committed, Lag int64
}

// partitionState is the measured state of one partition.
type partitionState struct {
	pace.Result
	input pace.Partition
	// seen has the partition's Backlog, which is nil if no record is known to wait.
	seen         Observation
	isLagUnknown bool
	// isExcused means that a failed check explains the backlog.
	isExcused bool
}

func (s *partitionState) isSampled() bool { return len(s.input.Ends) > 0 }

// groupPace is the input of all verdicts on progress.
type groupPace struct {
	// partitions are those with a known lag, or with records that are known to wait.
	partitions []*partitionState
	// excused have a backlog that a failed check explains. They count in the figures, but no member is blamed for them.
	excused []*partitionState
	// leftovers have records but no subscriber, and may or may not be abandoned.
	leftovers []*partitionState
	// total is the state of the sum of all partitions. It decides only if none of them is sampled.
	total     pace.Result
	isSampled bool
	// quiet and unread name the partitions whose lag is unknown, with and without [OffsetHistory.Quiet].
	quiet, unread []string
}

// isLagUnknown reports whether sums over the partitions may be too low.
func (g groupPace) isLagUnknown() bool { return len(g.quiet)+len(g.unread) > 0 }

// in returns the partitions that are in a state and have waiting records.
func (g groupPace) in(state pace.State) []*partitionState {
	return slices.DeleteFunc(slices.Clone(g.partitions), func(s *partitionState) bool {
		return s.State != state || s.seen.Backlog == nil
	})
}

// measureGroup gives a state to each partition that the group consumes, or has abandoned.
func measureGroup(h *history) groupPace {
	g := groupPace{total: pace.Measure(totalOf(h.lags))}
	for _, s := range partitionsOf(h) {
		if s.isExcused {
			s.Result = pace.Measure(s.input)
			g.excused = append(g.excused, s)
		} else {
			g.partitions = append(g.partitions, s)
		}
	}
	for _, o := range h.offsets {
		switch {
		case !o.Offsets.LagUnknown:
		case o.Offsets.Quiet:
			g.quiet = append(g.quiet, o.Offsets.name())
		default:
			g.unread = append(g.unread, o.Offsets.name())
		}
	}
	setGaps(g.partitions)
	for _, s := range g.partitions {
		s.input.StallAfter = stallLimit(h, s)
		s.Result = pace.Measure(s.input)
		if s.seen.Backlog == nil {
			s.State = pace.Current
		}
		if mayBeAbandoned(h, s) {
			g.leftovers = append(g.leftovers, s)
		}
	}
	g.partitions = slices.DeleteFunc(g.partitions, func(s *partitionState) bool {
		isDropped := s.input.Unsubscribed && s.State != pace.Abandoned
		hasNoFigures := s.isLagUnknown && s.seen.Backlog == nil
		return isDropped || hasNoFigures
	})
	g.isSampled = slices.ContainsFunc(g.partitions, (*partitionState).isSampled)
	measureTurns(h, g.partitions)
	return g
}

// mayBeAbandoned reports whether a partition without a subscriber or a verdict may have been consumed recently.
func mayBeAbandoned(h *history, s *partitionState) bool {
	if !s.input.Unsubscribed || s.State == pace.Abandoned {
		return false
	}
	return len(s.input.Commits) >= 2 || h.isInconclusive(CheckHistory) || hadSubscriber(h, s.seen.Backlog.Topic)
}

// hadSubscriber reports whether a member subscribed to a topic before one of the observed rebalances.
func hadSubscriber(h *history, topic string) bool {
	for _, r := range h.changes {
		for _, m := range r.before.Members {
			if slices.Contains(m.Topics, topic) {
				return true
			}
		}
	}
	return false
}

// partitionsOf joins backlogs and offset histories.
func partitionsOf(h *history) []*partitionState {
	byID := map[topicpart.ID]*partitionState{}
	for _, o := range h.offsets {
		offsets := o.Offsets
		byID[topicpart.Of(offsets.Topic, offsets.Partition)] = &partitionState{isLagUnknown: offsets.LagUnknown, input: pace.Partition{
			Committed: offsets.Committed, CommittedAtFirstPoll: offsets.CommittedAtFirstPoll, Commits: seriesOf(offsets.Commits),
			Ends: seriesOf(offsets.Ends), EarlierEnds: seriesOf(offsets.EarlierEnds),
		}}
	}
	for _, o := range slices.Concat(h.backlogs, h.unsubscribed) {
		id := topicpart.Of(o.Backlog.Topic, o.Backlog.Partition)
		s := cmp.Or(byID[id], &partitionState{})
		s.seen = o
		s.isExcused = h.isExplainedByCheck(o)
		s.input.Waited, s.input.Unsubscribed = o.Backlog.Waited, o.Backlog.Unsubscribed
		byID[id] = s
	}
	var all []*partitionState
	for _, id := range slices.SortedFunc(maps.Keys(byID), topicpart.ID.Compare) {
		all = append(all, byID[id])
	}
	return all
}

func seriesOf(offsets []TimedOffset) pace.Series {
	series := make(pace.Series, len(offsets))
	for i, o := range offsets {
		series[i] = pace.Point(o)
	}
	slices.SortStableFunc(series, func(a, b pace.Point) int { return a.At.Compare(b.At) })
	return series
}

// totalOf treats the samples of the total lag as one partition, which never stalls.
func totalOf(lags []Observation) pace.Partition {
	total := pace.Partition{StallAfter: math.MaxInt64}
	for i, o := range lags {
		if i > 0 && o.Lag.Committed != total.Committed {
			total.Commits = append(total.Commits, pace.Point{At: o.At, Offset: o.Lag.Committed})
		}
		total.Committed = o.Lag.Committed
		total.Ends = append(total.Ends, pace.Point{At: o.At, Offset: o.Lag.Committed + o.Lag.Lag})
	}
	return total
}

// setGaps sets the usual gap between commits. A partition with few commits gets at least the group's.
func setGaps(partitions []*partitionState) {
	const enoughGaps = 5
	var known []time.Duration
	var sparse []*partitionState
	for _, s := range partitions {
		gap, count := s.input.UsualGap()
		s.input.Gap = gap
		if count > 0 && s.seen.Backlog != nil { // elsewhere, the gaps may be the producer's
			known = append(known, gap)
		}
		if count < enoughGaps {
			sparse = append(sparse, s)
		}
	}
	groupGap := median.Upper(known, 0)
	for _, s := range sparse {
		s.input.Gap = max(s.input.Gap, groupGap)
	}
}

// rarestCommits exceeds the commit interval of nearly all consumers.
const rarestCommits = 6 * time.Minute

// stallLimit returns how long a partition's records may wait.
func stallLimit(h *history, s *partitionState) time.Duration {
	b := s.seen.Backlog
	if b == nil || b.Unsubscribed {
		return h.limits.StallAfter
	}
	adapts := mayAwaitCommit(h, s)
	seesNoCommits := !h.isRead && len(h.commits) == 0
	switch {
	case adapts && hasJustStarted(h, s.seen):
		return math.MaxInt64
	case adapts && s.input.Gap > 0:
		return max(h.limits.StallAfter, 2*s.input.Gap)
	case adapts && seesNoCommits && (b.Unconfirmed || b.Undated):
		return rarestCommits // a stall looks like a commit that is not due yet
	case b.Undated && !h.isEmpty():
		return 0 // the wait may have any length
	}
	return h.limits.StallAfter
}

// hasJustStarted reports whether the log shows that a backlog got its first owner too recently for a stall.
func hasJustStarted(h *history, o Observation) bool {
	b := o.Backlog
	knowsOwners := h.isLogged && !h.isInconclusive(CheckHistory) && !b.Undated
	return knowsOwners && b.Owner != nil && !b.Stalled && ownersGone(h, b, o.At) == 0
}

// mayAwaitCommit reports whether the group's way of committing may excuse a backlog's wait: the user
// has set no limit, and nothing else points to a fault.
func mayAwaitCommit(h *history, s *partitionState) bool {
	b := s.seen.Backlog
	isBlocked := b.Transaction != nil || reportOn(h, b) != nil
	return h.hasDefaultStall && s.isSampled() && !isBlocked
}

// measureTurns measures each member's backlogs together, except for stalls that nothing may excuse.
func measureTurns(h *history, partitions []*partitionState) {
	byOwner := map[string][]*partitionState{}
	for _, s := range partitions {
		b := s.seen.Backlog
		if b == nil || b.Owner == nil || s.State == pace.Current {
			continue
		}
		if s.State != pace.Stalled || mayAwaitCommit(h, s) {
			byOwner[b.Owner.ID] = append(byOwner[b.Owner.ID], s)
		}
	}
	for _, owned := range byOwner {
		var inputs []pace.Partition
		for _, s := range owned {
			inputs = append(inputs, s.input)
		}
		for i, result := range pace.MeasureTogether(inputs) {
			owned[i].Result = result
		}
	}
}
