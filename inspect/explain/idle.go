package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// caughtUpWithin is how soon after a rebalance the new owner of a partition has committed the
// records that had waited in it. Java's client commits every five seconds.
const caughtUpWithin = 15 * time.Second

// whyNotIdle returns why a member that had stopped committing before a round did have something
// to commit, or "" if it may have had nothing. Either it usually commits even without new
// records, or as many records waited in its partitions as usually arrive in that time. Commits
// of previous owners do not count.
func (h *history) whyNotIdle(m watch.Member, r *round, last time.Time, silent time.Duration) string {
	most := 0 // commits of one partition without new records
	since := h.assignedSince(m, r)
	var waited, expected float64
	for _, topic := range m.Assigned {
		for _, p := range topic.Partitions {
			was, before, after, repeated := -1, 0, 0, 0
			all := h.commits[partition{topic.Topic, p}]
			for i := firstFrom(all, since.Add(1)); i < len(all) && all[i].At.Before(r.at); i++ {
				if was < 0 {
					was = i
				} else if all[i].Commit.Offset == all[i-1].Commit.Offset && !h.isForRound(all[i].At) {
					repeated++
				}
				before = i
			}
			most = max(most, repeated)
			if was < 0 {
				continue
			}
			for i := before + 1; i < len(all) && all[i].At.Sub(r.at) <= caughtUpWithin; i++ {
				after = i
			}
			took := all[before].At.Sub(all[was].At).Seconds()
			if after == 0 || took < 1 {
				continue
			}
			rate := float64(all[before].Commit.Offset-all[was].Commit.Offset) / took
			waited += float64(all[after].Commit.Offset - all[before].Commit.Offset)
			// If nothing had arrived until the round, there would only be what arrived since.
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

// assignedSince returns since when a member has the partitions that it had before a round, but
// no earlier than commits count.
func (h *history) assignedSince(m watch.Member, r *round) time.Time {
	since := r.at.Add(-commitsWithin)
	for _, earlier := range h.rounds {
		if earlier == r {
			break
		}
		if !earlier.at.After(since) {
			continue
		}
		if earlier.is(m.ID) != nil && !sameAssignment(earlier, m) {
			since = earlier.at
		}
	}
	return since
}

// isForRound reports whether a commit may be part of a rebalance: just before clients join,
// they commit even what they have committed already.
func (h *history) isForRound(at time.Time) bool {
	i, _ := slices.BinarySearchFunc(h.rounds, at.Add(-time.Second), func(r *round, at time.Time) int { return r.at.Compare(at) })
	if i == len(h.rounds) {
		return false
	}
	r := h.rounds[i] // the first round that it may belong to
	return !at.Before(r.waitedOr(r.at).Add(-h.limits.Slow))
}

// distinct counts times that are not together.
func distinct(times []time.Time) int {
	n := 0
	for i, at := range times {
		if i == 0 || at.Sub(times[i-1]) > 50*time.Millisecond {
			n++
		}
	}
	return n
}
