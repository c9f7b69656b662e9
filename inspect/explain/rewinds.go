package explain

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// rewindLoop is a series of commits that each move a partition back over the same offsets.
type rewindLoop struct {
	at []time.Time // latest first
	// Every pass repeats the offsets in [from, to). highest is the furthest that any pass got.
	from, to, highest int64
}

// latestRewinds returns the loop that ends with the last backward commit, if any.
func latestRewinds(commits []Observation) rewindLoop {
	loop := rewindLoop{to: math.MaxInt64}
	for i := len(commits) - 1; i > 0; i-- {
		before, after := commits[i-1].Commit.Offset, commits[i].Commit.Offset
		if after >= before {
			continue
		}
		from, to := max(loop.from, after), min(loop.to, before)
		if from >= to {
			break // it repeated other records
		}
		loop.from, loop.to = from, to
		loop.highest = max(loop.highest, before)
		loop.at = append(loop.at, commits[i].At)
	}
	return loop
}

// detectRewinds finds backlogs whose committed offset keeps changing, but moves in a circle.
func detectRewinds(h *history) []*finding {
	if len(failedChecks(h, CheckAssignment)) > 0 {
		return nil // two owners overwrite each other's commits
	}
	verdict := newFinding(Stalled, Possible, adviceFindSeek)
	verdict.isLocal = true
	owners := map[string]watch.MemberRef{}
	reset := lastReset(h) // an operator may have caused the earlier rewinds
	for _, o := range h.backlogs {
		b := o.Backlog
		_, commits := splitAt(h.commits[topicpart.Of(b.Topic, b.Partition)], reset)
		loop := latestRewinds(commits)
		if len(loop.at) < minRepeats {
			continue
		}
		first, last := loop.at[len(loop.at)-1], loop.at[0]
		hasPassed := commits[len(commits)-1].Commit.Offset > loop.highest
		hasStopped := o.At.Sub(last) > last.Sub(first)
		if hasPassed || hasStopped {
			continue
		}
		if o.At.Sub(first) >= h.limits.StallAfter {
			verdict.Sure = Likely
		}
		if b.Owner != nil {
			owners[b.Owner.ID] = *b.Owner
		}
		verdict.addEvidence(last, h.commitSource(), fmt.Sprintf("%s moved back over offsets %d to %d, %s; its lag is %d", b.name(), loop.from, loop.to-1, frequency(loop.at), b.Lag))
	}
	if len(verdict.Evidence) == 0 {
		return nil
	}
	verdict.Members = sortedRefs(owners)
	verdict.Says = fmt.Sprintf("The group keeps processing the same records in %s: its committed offset repeatedly moves back.", countNoun(len(verdict.Evidence), "partition"))
	return []*finding{verdict}
}

// rewound returns the partitions whose backlog follows a rewind.
func (g groupPace) rewound() []*partitionState {
	return slices.DeleteFunc(slices.Clone(g.partitions), func(s *partitionState) bool {
		return s.Rewind == nil || s.seen.Backlog == nil
	})
}

// nameRewind adds a rewind to a verdict, as long as it accounts for a backlog.
func nameRewind(h *history, verdict *finding) {
	rewound := h.pace.rewound()
	hasOwnAdvice := verdict.Cause == BrokerFault || verdict.Cause == Stalled || verdict.Cause == InvalidAssignment
	if len(rewound) == 0 || hasOwnAdvice {
		return
	}
	first := rewound[0]
	verdict.Says += fmt.Sprintf(" The backlog follows a rewind in %s.", partitionNames(rewound))
	verdict.Do = strings.TrimPrefix(verdict.Do+" "+adviceCheckRewind, doNothing+" ")
	verdict.addEvidence(first.Rewind.At, h.commitSource(), fmt.Sprintf("%s moved back from offset %d to %d", first.seen.Backlog.name(), first.Rewind.From, first.Rewind.To))
}
