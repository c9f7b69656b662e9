package explain

import (
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// Source is the origin of an observation.
type Source string

const (
	// SourceLog is __consumer_offsets. Times are by the coordinator's clock.
	SourceLog Source = "log"
	// SourcePoll is polling of the coordinator. Times are by the polling host's clock.
	SourcePoll Source = "poll"
	// SourceMember is a member's log. Times are by the member's clock.
	SourceMember Source = "member"
)

// Observation is one observed fact about a group. At and Source say when and where it was observed,
// and exactly one of the other fields is set.
type Observation struct {
	At     time.Time
	Source Source

	// Look is the group as its coordinator described it in one poll ([SourcePoll]).
	Look *watch.Group
	// Absent means that a poll found no such group ([SourcePoll]).
	Absent bool
	// Record is a record of the group in __consumer_offsets, with its generation or group epoch
	// ([SourceLog]).
	Record *watch.GroupRecord
	// Commit is a committed offset. If a poll found it ([SourcePoll]), the commit happened between
	// the previous poll and Observation.At.
	Commit *Commit
	// Topic is the number of partitions of a topic.
	Topic *TopicSize
	// Said is an event that a member logged ([SourceMember]).
	Said *MemberEvent
	// Backlog describes the records that a poll found waiting in a partition ([SourcePoll]).
	Backlog *Backlog
	// Offsets has a partition's offsets up to the end of the polling ([SourcePoll]).
	Offsets *OffsetHistory
	// Lag is a sample of the group's total lag ([SourcePoll]).
	Lag *LagSample
	// Load is a member's measured load ([SourcePoll]).
	Load *Load
	// Check is the result of a health check at the end of the polling ([SourcePoll]).
	Check *Check
}

// Commit is a committed offset.
type Commit struct {
	Topic     string
	Partition int32
	Offset    int64
}

// TopicSize is the number of partitions of a topic.
type TopicSize struct {
	Topic      string
	Partitions int
}

// Limits are the thresholds above which a rebalance counts as slow, and a partition as stalled. The
// zero value is ready to use.
type Limits struct {
	// Slow is how long a rebalance may wait for members to rejoin before it counts as slow. 0 means
	// 5 seconds. Some waiting is normal, because members learn of a rebalance only with their next
	// heartbeat, by default every 3 seconds.
	Slow time.Duration
	// SlowPlan is how long the group leader may take to compute the assignment before that counts
	// as slow. 0 means 3 seconds.
	SlowPlan time.Duration
	// StallAfter is how long a partition may have waiting records but no new commit before it
	// counts as stalled. 0 means one minute, or twice the usual gap between the commits in the
	// partition's [OffsetHistory] if that is longer. If neither __consumer_offsets nor polls show
	// when the group commits, 0 allows six minutes for a wait that only timestamps suggest. 0 also
	// lets a partition wait for as long as its owner is catching up in other partitions.
	StallAfter time.Duration
}

func (l Limits) withDefaults() Limits {
	if l.Slow <= 0 {
		l.Slow = 5 * time.Second
	}
	if l.SlowPlan <= 0 {
		l.SlowPlan = 3 * time.Second
	}
	if l.StallAfter <= 0 {
		l.StallAfter = watch.DefaultStallAfter
	}
	return l
}
