package incidents

import (
	"math"
	"math/rand/v2"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
)

// A condition is the truth about a group, from scenario.Onset on.
type condition string

const (
	keepsUp    condition = "keeps up"
	delayed    condition = "steady delay" // from the start
	recovered  condition = "outage is over"
	rewound    condition = "rewind"
	deployed   condition = "deploy"
	autoscaled condition = "autoscaling"
	scheduled  condition = "scheduled job"
	backlogged condition = "start with a backlog"

	slow      condition = "too slow"
	surge     condition = "traffic surge"
	stopped   condition = "stopped"
	abandoned condition = "abandoned topic"
	churning  condition = "churn"

	// These four stop at the first record that partition 0 receives after the onset.
	badRecord     condition = "bad record" // its thread stops
	hungPartition condition = "hung partition"
	crashLoop     condition = "crash loop"
	slowRecord    condition = "slow record" // it outlasts max.poll.interval.ms, which evicts each owner

	neverCommits condition = "no commits" // from the start
	// The consumer starts at the earliest offset of partitions with old records, and hangs on the first.
	hangsAtStart condition = "hangs before its first commit"
)

// faults has the correct cause for each condition that is not healthy.
var faults = map[condition]explain.Cause{
	slow: explain.FallingBehind, surge: explain.FallingBehind, stopped: explain.Stalled,
	abandoned: explain.AbandonedTopic, churning: explain.LeavesRepeatedly,
	badRecord: explain.Stalled, hungPartition: explain.Stalled, crashLoop: explain.Stalled, neverCommits: explain.Stalled,
	hangsAtStart: explain.Stalled, slowRecord: explain.Stalled,
}

type traffic string

const (
	steady traffic = "steady"
	bursty traffic = "bursty"
	idle   traffic = "idle"
	// The records of a batch arrive at once, every scenario.BurstEvery or at random times with that mean.
	batches       traffic = "batches"
	randomBatches traffic = "random batches"
)

// A past is an event before the onset that is still in the group's commit history.
type past string

const (
	uneventful   past = "uneventful"
	wasReset     past = "offset reset"
	wasRecreated past = "recreated topic" // just before time 0
)

type timestamps string

const (
	accurate timestamps = "accurate"
	skewed   timestamps = "skewed"
	shuffled timestamps = "shuffled" // event times from the past day
)

// A scenario has the parameters of one group. Times count from the group's creation.
type scenario struct {
	Condition           condition
	Past                past
	Onset, Asked, For   time.Duration
	Members, Partitions int
	OneMember           bool // only the first member slows down or stops

	Client    client
	FetchSize int64 // records per fetch and partition
	PollSize  int64 // max.poll.records
	Manual    bool  // the consumers assign partitions themselves, and are no members
	NewGroup  bool  // it starts without committed offsets
	// Quiet gives the group partitions with old records, but neither new records nor a commit. Unless the
	// condition is hangsAtStart, nothing waits there, because the consumer starts at the latest offset.
	Quiet bool

	CommitEvery      time.Duration
	CommitCount      int64         // if set, a thread commits after this many records, on average every CommitEvery
	CommitsEach      bool          // a thread commits after each record
	CommitsUnchanged bool          // as the Java client does
	Speed, SlowSpeed float64       // relative to the mean traffic
	Delay            time.Duration // also the length of an outage

	Traffic           traffic
	Rate              float64 // mean records per second and partition
	BurstEvery, Burst time.Duration
	Markers           bool
	Timestamps        timestamps
	Skew              time.Duration

	KIP848, DroppedTopic bool

	// These apply only in the views timeouts and shortHistory.
	Overload overload
	History  time.Duration
}

func newScenario(r *rand.Rand) scenario {
	s := scenario{
		Condition: oneOf(r, keepsUp, keepsUp, delayed, recovered, rewound, deployed, autoscaled, scheduled, backlogged,
			slow, slow, surge, stopped, stopped, abandoned, churning, badRecord, hungPartition, crashLoop, slowRecord, neverCommits, hangsAtStart),
		For:              oneOf(r, defaultFor, defaultFor, defaultFor, defaultFor, 30*time.Second),
		Members:          1 + r.IntN(3),
		OneMember:        r.IntN(2) == 0,
		CommitEvery:      between(r, 100*time.Millisecond, 5*time.Minute),
		CommitsUnchanged: r.IntN(2) == 0,
		Speed:            1.1 + 0.9*r.Float64(),
		SlowSpeed:        0.05 + 0.85*r.Float64(),
		Delay:            between(r, 20*time.Second, 3*time.Minute),
		Traffic:          oneOf(r, steady, steady, bursty, idle),
		Rate:             math.Pow(50, r.Float64()),
		BurstEvery:       between(r, 10*time.Second, 2*time.Minute),
		Markers:          r.IntN(4) == 0,
		Timestamps:       accurate,
		Skew:             oneOf[time.Duration](r, -1, 1) * between(r, 2*time.Second, 2*time.Hour),
		KIP848:           r.IntN(2) == 0,
		History:          between(r, 10*time.Second, 5*time.Minute),
		DroppedTopic:     r.IntN(5) == 0,
	}
	s.Partitions = s.Members + r.IntN(3)
	s.Burst = between(r, time.Second, s.BurstEvery/3)
	if r.IntN(6) == 0 {
		s.Timestamps = oneOf(r, skewed, skewed, shuffled)
	}
	needsLoad := s.Condition == slow || s.Condition == surge || s.Condition == delayed || s.Condition == slowRecord
	if s.Traffic == idle && needsLoad {
		s.Traffic = steady
	}
	if s.Traffic == idle {
		s.Rate = 1 / between(r, 10*time.Second, 5*time.Minute).Seconds()
	}
	s.Onset = between(r, 5*time.Minute, 10*time.Minute) + 4*s.CommitEvery
	s.Asked = s.Onset + time.Duration(r.Int64N(int64(8*time.Minute+10*s.CommitEvery)))
	s.Overload = newOverload(r, s.For)
	s.chooseClient(r)
	s.chooseQuiet(r)
	s.chooseUnevenness(r)
	s.choosePast(r)
	return s
}

func (s *scenario) chooseUnevenness(r *rand.Rand) {
	if s.Traffic != idle && r.IntN(4) == 0 {
		s.Traffic = oneOf(r, batches, randomBatches)
		s.BurstEvery = between(r, 2*time.Second, 30*time.Second)
	}
	if r.IntN(4) == 0 {
		s.CommitsEach = true
		s.CommitEvery, s.CommitCount = tick, 0
		s.Rate = min(s.Rate, 4) // keeps the offsets log small
		s.PollSize = min(s.PollSize, s.recordsIn(30*time.Second))
		s.Asked = min(s.Asked, s.Onset+8*time.Minute)
	}
	// A barely sufficient consumer really falls behind when random batches come in a row.
	isFast := s.Traffic == randomBatches || (s.CommitsEach && r.IntN(4) > 0)
	if isFast && s.Condition != surge {
		s.Speed *= 50
	}
}

func (s *scenario) choosePast(r *rand.Rand) {
	s.Past = oneOf(r, uneventful, uneventful, uneventful, uneventful, wasReset, wasRecreated)
	if s.NewGroup {
		s.Past = uneventful
	}
}

// rewindAt returns the share of its position that the group keeps in an offset reset at a time, if there is one.
func (s *scenario) rewindAt(at time.Duration) (kept float64, isRewind bool) {
	switch {
	case s.Condition == rewound && at == s.Onset:
		return 0.25, true
	case s.Past == wasReset && at == (s.Onset/3).Round(tick):
		return 0.8, true
	}
	return 1, false
}

func (s *scenario) losesOwners() bool { return s.Condition == crashLoop || s.Condition == slowRecord }

func (s *scenario) chooseClient(r *rand.Rand) {
	s.Client = oneOf(r, concurrent, librdkafka, java)
	s.FetchSize = oneOf[int64](r, 100, 1000, 5000) // 1 MiB of records of 10 kB, 1 kB or 200 bytes
	if s.Client != concurrent {
		s.Partitions *= 1 + r.IntN(2)
		s.CommitsUnchanged = s.Client == java
	}
	// Users lower max.poll.records for slow handlers.
	s.PollSize = min(s.recordsIn(between(r, time.Second, 30*time.Second)), 500)
	if r.IntN(8) == 0 {
		s.CommitCount = s.recordsIn(s.CommitEvery)
	}
	switch s.Condition {
	case neverCommits, hangsAtStart:
		s.NewGroup = true
	case backlogged:
		s.NewGroup = r.IntN(2) == 0
	case keepsUp, recovered, slow, stopped, hungPartition:
		s.Manual = r.IntN(6) == 0
	}
	if s.Manual {
		s.KIP848, s.DroppedTopic = false, false
	}
}

func (s *scenario) chooseQuiet(r *rand.Rand) {
	switch {
	case s.Condition == hangsAtStart:
		s.Quiet = r.IntN(3) > 0
	case !s.CommitsUnchanged && s.Partitions > 1: // the Java client also commits its start position
		s.Quiet = r.IntN(3) == 0
	}
}

func (s *scenario) isQuiet(p *partition) bool {
	if s.Condition == hangsAtStart {
		return s.Quiet && s.hangsIn(p)
	}
	return s.Quiet && p.topic == mainTopic && int(p.number) == s.Partitions-1
}

func (s *scenario) hangsIn(p *partition) bool {
	return s.Condition == hangsAtStart && p.topic == mainTopic && s.isAffected(p.number)
}

func (s *scenario) isAffected(partition int32) bool {
	return !s.OneMember || int(partition)%s.Members == 0
}

// recordsIn returns how many records a thread receives in d on average, and at least one.
func (s *scenario) recordsIn(d time.Duration) int64 {
	rate := s.Rate
	if s.Client != concurrent {
		rate *= float64(s.Partitions) / float64(s.Members)
	}
	return max(int64(rate*d.Seconds()), 1)
}

// commitGap returns the time between the commits of a thread that has a backlog.
func (s *scenario) commitGap() time.Duration {
	if s.Condition != slow {
		return s.CommitEvery
	}
	records := s.CommitCount
	if s.Client == java {
		records = max(records, s.PollSize)
	}
	perMinute := s.SlowSpeed * float64(s.recordsIn(time.Minute))
	return max(s.CommitEvery, time.Duration(float64(records)/perMinute*float64(time.Minute)))
}

// isStuckAt reports whether no member can handle a record.
func (s *scenario) isStuckAt(partition int32, r record) bool {
	hasBadRecord := s.Condition == badRecord || s.Condition == hungPartition || s.losesOwners()
	return hasBadRecord && partition == 0 && r.arrived >= s.Onset
}

// end is a time after Explain has returned.
func (s *scenario) end() time.Duration { return s.Asked + s.For + 20*time.Second }

// arrivalRate returns the records per second that a partition receives at a time.
func (s *scenario) arrivalRate(r *rand.Rand, at time.Duration) float64 {
	rate := s.Rate
	if s.Condition == surge && at >= s.Onset {
		rate *= s.Speed / max(s.SlowSpeed, 0.3)
	}
	switch {
	case s.Traffic == steady, s.Traffic == idle:
		return rate
	case s.Traffic == batches && at%s.BurstEvery == 0, s.Traffic == randomBatches && r.Int64N(int64(s.BurstEvery/tick)) == 0:
		return rate * float64(s.BurstEvery/tick)
	case s.Traffic == bursty && at%s.BurstEvery < s.Burst:
		return rate * float64(s.BurstEvery) / float64(s.Burst)
	}
	return 0
}

// capacity returns the records per second that the owner of a partition can handle at a time.
func (s *scenario) capacity(partition int32, at time.Duration) float64 {
	switch {
	case !s.isAffected(partition):
	case s.Condition == hangsAtStart:
		return 0
	case s.Condition == recovered && at >= s.Onset-s.Delay && at < s.Onset:
		return 0
	case s.Condition == stopped && at >= s.Onset:
		return 0
	case s.Condition == slow && at >= s.Onset:
		return s.SlowSpeed * s.Rate
	}
	return s.Speed * max(s.Rate, 1)
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// between returns a whole number of ticks, distributed evenly on a logarithmic scale.
func between(r *rand.Rand, least, most time.Duration) time.Duration {
	factor := math.Pow(float64(most)/float64(least), r.Float64())
	return time.Duration(float64(least) * factor).Round(tick)
}
