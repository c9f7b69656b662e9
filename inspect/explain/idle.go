package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// caughtUpWithin is the time allowed after a rebalance for a partition's new
// owner to commit its backlog. The Java client commits every five seconds.
const caughtUpWithin = 15 * time.Second

// whyNotIdle returns evidence that a member that stopped committing before r
// had work to do, or "" if it may have been idle. Either it usually commits
// even without new records, or its partitions built up a backlog at their usual
// rate. Commits of previous owners are ignored.
func (h *history) whyNotIdle(m watch.Member, r *rebalance, last time.Time, silent time.Duration) string {
	most := 0 // highest count of unchanged commits in one partition
	since := h.assignedSince(m, r)
	var waited, expected float64
	for _, topic := range m.Assigned {
		for _, p := range topic.Partitions {
			previous := -1
			before := 0
			after := 0
			repeated := 0
			all := h.commits[topicpart.Of(topic.Topic, p)]
			for i := firstFrom(all, since.Add(1)); i < len(all) && all[i].At.Before(r.at); i++ {
				if previous < 0 {
					previous = i
				} else if all[i].Commit.Offset == all[i-1].Commit.Offset && !h.isRebalanceCommit(all[i].At) {
					repeated++
				}
				before = i
			}
			most = max(most, repeated)
			if previous < 0 {
				continue
			}
			for i := before + 1; i < len(all) && all[i].At.Sub(r.at) <= caughtUpWithin; i++ {
				after = i
			}
			took := all[before].At.Sub(all[previous].At).Seconds()
			if after == 0 || took < 1 {
				continue
			}
			rate := float64(all[before].Commit.Offset-all[previous].Commit.Offset) / took
			waited += float64(all[after].Commit.Offset - all[before].Commit.Offset)
			// Require about half of the silent period's records: an idle partition
			// would have only those that arrived afterwards.
			expected += rate * (all[after].At.Sub(last) - silent/2).Seconds()
		}
	}
	switch {
	case most >= 2:
		return "it usually commits even without new records"
	case expected > 0 && waited >= expected:
		return fmt.Sprintf("%d offsets of its partitions were committed right after that", int64(waited))
	}
	return ""
}

// assignedSince returns when a member got the assignment that it had before r,
// at most commitsWithin earlier.
func (h *history) assignedSince(m watch.Member, r *rebalance) time.Time {
	since := r.at.Add(-commitsWithin)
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
