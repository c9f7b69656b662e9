package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/internal/progress"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// caughtUpWithin is the time allowed after a rebalance for a partition's new
// owner to commit its backlog. The Java client commits every five seconds.
const caughtUpWithin = 15 * time.Second

// minUnchangedCommits is how many commits of the same offset show that a member
// commits while idle. One could be its final commit.
const minUnchangedCommits = 2

// whyNotIdle returns evidence that a member that stopped committing before r
// had work to do, or "" if it may have been idle. Either it usually commits
// even without new records, or its partitions built up a backlog at their usual
// rate. Commits of previous owners are ignored.
func (h *history) whyNotIdle(m watch.Member, r *rebalance, last time.Time, silent time.Duration) string {
	assigned := h.assignedSince(m, r)
	var caughtUp, expected float64 // in offsets
	for _, topic := range m.Assigned {
		for _, p := range topic.Partitions {
			own, successors := splitCommits(h.commits[topicpart.Of(topic.Topic, p)], assigned, r.at)
			if h.countUnchanged(own) >= minUnchangedCommits {
				return "it usually commits even without new records"
			}
			rate, isKnown := commitRate(own)
			if !isKnown || len(successors) == 0 {
				continue
			}
			stopped := own[len(own)-1]
			resumed := successors[len(successors)-1]
			caughtUp += float64(resumed.Commit.Offset - stopped.Commit.Offset)
			// Require about half of the silent period's records: an idle partition
			// would have only those that arrived afterwards.
			expected += rate * (resumed.At.Sub(last) - silent/2).Seconds()
		}
	}
	if expected > 0 && caughtUp >= expected {
		return fmt.Sprintf("%d offsets of its partitions were committed right after that", int64(caughtUp))
	}
	return ""
}

// splitCommits returns the commits of a partition between its assignment to a
// member and that member's departure, and those within caughtUpWithin after it.
func splitCommits(all []Observation, assigned, departed time.Time) (own, successors []Observation) {
	before, after := splitAt(all, departed)
	_, own = splitAt(before, assigned.Add(time.Nanosecond))
	successors, _ = splitAt(after, departed.Add(caughtUpWithin+time.Nanosecond))
	return own, successors
}

// splitAt returns the observations before a time, and the rest.
func splitAt(inOrder []Observation, at time.Time) (before, rest []Observation) {
	i := firstFrom(inOrder, at)
	return inOrder[:i], inOrder[i:]
}

// countUnchanged counts the commits that repeat the previous offset, outside
// rebalances.
func (h *history) countUnchanged(commits []Observation) int {
	n := 0
	for i := 1; i < len(commits); i++ {
		isUnchanged := commits[i].Commit.Offset == commits[i-1].Commit.Offset
		if isUnchanged && !h.isRebalanceCommit(commits[i].At) {
			n++
		}
	}
	return n
}

// commitRate returns the offsets committed per second. It is unknown if the
// commits span less than a second.
func commitRate(commits []Observation) (rate float64, isKnown bool) {
	if len(commits) == 0 {
		return 0, false
	}
	first, last := commits[0], commits[len(commits)-1]
	span := last.At.Sub(first.At)
	if span < time.Second {
		return 0, false
	}
	return float64(last.Commit.Offset-first.Commit.Offset) / span.Seconds(), true
}

// assignedSince returns when a member got the assignment that it had before r,
// at most [progress.CommitsWithin] earlier.
func (h *history) assignedSince(m watch.Member, r *rebalance) time.Time {
	since := r.at.Add(-progress.CommitsWithin)
	for _, earlier := range h.rebalances {
		if earlier == r {
			break
		}
		if !earlier.at.After(since) {
			continue
		}
		if earlier.memberAfter(m.ID) != nil && !sameAssignment(earlier, m) {
			since = earlier.at
		}
	}
	return since
}

// isRebalanceCommit reports whether a commit may belong to a rebalance. Clients
// commit before rejoining even if their offsets are unchanged.
func (h *history) isRebalanceCommit(at time.Time) bool {
	i, _ := slices.BinarySearchFunc(h.rebalances, at.Add(-time.Second), func(r *rebalance, at time.Time) int { return r.at.Compare(at) })
	if i == len(h.rebalances) {
		return false
	}
	r := h.rebalances[i] // the earliest candidate
	return !at.Before(r.waitedOr(r.at).Add(-h.limits.Slow))
}

// countBursts counts sorted times, treating those in quick succession as one.
func countBursts(times []time.Time) int {
	n := 0
	for i, at := range times {
		if i == 0 || at.Sub(times[i-1]) > 50*time.Millisecond {
			n++
		}
	}
	return n
}
