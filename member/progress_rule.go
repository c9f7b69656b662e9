package member

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A Blocker is the reason why a partition makes no progress, see [PartitionStatus]. Future versions
// may add reasons.
//
// A paused partition, a retry that is not due and a batch that waits for Config.BatchWait are not
// blocked.
type Blocker string

const (
	// BlockedByFailure means that the handler failed on a record and is retrying it. A retry that calls
	// [Progress] is not blocked, unless the handler has kept failing for a minute, or for
	// Config.StallTimeout if that is shorter.
	BlockedByFailure Blocker = "handler-failing"
	// BlockedByStall means that a handler has not returned or called [Progress] for
	// Config.StallTimeout, or for a minute if that is not set; or that it cannot be called because of
	// such a handler.
	BlockedByStall Blocker = "handler-stalled"
	// BlockedByStop means that the partition was stopped, see PartitionStatus.Stopped.
	BlockedByStop Blocker = "stopped"
	// BlockedByWrite means that the brokers reject or do not acknowledge the handler's results, a
	// dead-letter record or a record for a retry topic.
	BlockedByWrite Blocker = "write"
	// BlockedByStart means that the partition's start offset is unknown: the coordinator withholds
	// the committed offset, or kgo.AdjustFetchOffsetsFn has not returned.
	BlockedByStart Blocker = "start"
	// BlockedByFetch means that fetches fail or do not return the records that the leader has, or that
	// the leader is unavailable.
	BlockedByFetch Blocker = "fetch"
	// BlockedByTransaction means that an open transaction holds back records from a member with
	// kgo.ReadCommitted.
	BlockedByTransaction Blocker = "transaction"
	// BlockedByCommit means that the offset of handled records cannot be committed.
	BlockedByCommit Blocker = "commit"
)

const (
	// progressPatience is how long a partition may wait for a broker before it counts as blocked.
	progressPatience = 10 * time.Second
	// handlerPatience is how long a handler may be silent if StallTimeout does not say.
	handlerPatience = time.Minute
	// endMaxAge is how long an end offset is used before it is requested again.
	endMaxAge = 10 * time.Second
	// announceAfter is how long a partition is blocked before EventBlocked, unless StallTimeout is
	// shorter. It keeps single retries and ordinary transactions out of the log.
	announceAfter = time.Minute
)

// A startStage is how far a newly assigned partition is from being fetched.
type startStage int

const (
	awaitingOffset  startStage = iota // kgo requests the committed offset
	adjustingOffset                   // in kgo.AdjustFetchOffsetsFn
	started
)

// A setback is an error and its time. The zero value means that there is none.
type setback struct {
	err error
	at  time.Time
}

// A callState changes whenever a handler call makes progress. The zero value means that there is no call.
type callState struct {
	began   time.Time
	reports int64 // by Progress
}

// progressFacts is a snapshot of a partition, and the only input of the progress rule.
type progressFacts struct {
	// Conditions that have their own events, and make the member unready at once.
	stopped    error
	refused    error   // a broker rejected a dead-letter or retry record
	stalled    setback // found by the watchdog; at is the last progress
	stallWrite bool    // the stalled lane waits for a write, not for a handler
	fetchErr   error   // a fetch error that keeps recurring

	active bool // Run is in progress, and the partition is not being revoked
	paused bool
	stage  startStage

	next   int64 // the offset to fetch next; -1 if unknown
	end    int64 // the high watermark; -1 if unknown
	queued bool  // fetched records wait for the handler or their time

	call callState // of the oldest call, or of the wait for an abandoned one

	handler setback // at is the first failure on the oldest record that is being retried
	commit  setback // at is the first failure since the last successful commit
	write   setback // a write in flight; at only identifies it

	lastFailure   time.Time // of the handler, while handler is set
	retryAdvances bool      // the call that retries that record has called Progress

	lastFetch setback   // the last fetch error of the partition
	lastWire  setback   // the last fetch request that got no response, from any broker
	saturated time.Time // when a fetch response last came near kgo.FetchMaxBytes
}

// progressLimits is the part of the configuration that the rule depends on.
type progressLimits struct {
	stallTimeout time.Duration // 0 if it is not set
	fetchWait    time.Duration // kgo.FetchMaxWait
}

// A diagnosis says why a partition makes no progress. The zero value means that it does, or that it has
// nothing to do.
type diagnosis struct {
	blocker  Blocker
	since    time.Time
	err      error
	unready  bool // the member is not ready
	reported bool // by an event other than EventBlocked
}

// A streak measures how long a condition has held for the same key.
type streak[K comparable] struct {
	key   K
	since time.Time // zero while the condition does not hold
}

// observe adds a sample and returns the streak's length.
func (s *streak[K]) observe(now time.Time, holds bool, key K) time.Duration {
	switch {
	case !holds:
		*s = streak[K]{}
		return 0
	case s.since.IsZero() || s.key != key:
		*s = streak[K]{key, now}
	}
	return now.Sub(s.since)
}

// A listing is the result of requesting a partition's end offset from its leader.
type listing struct {
	at       time.Time // of the request
	answered bool
	openAt   int64 // the first offset of an open transaction that holds back records; -1 if none does
}

// A tracker applies the progress rule to one partition: if there is work, and the partition does not
// advance, it is blocked. The tracker does no I/O and reads no clock. It learns from samples, so that
// fetching and handling records cost nothing extra.
type tracker struct {
	fetched  streak[int64] // since the fetch position last moved
	starved  streak[int64] // since the leader has records, or is unavailable, and none arrive
	starting streak[struct{}]
	writing  streak[time.Time]
	calling  streak[callState]
	halted   streak[Blocker]

	listed    listing
	announced Blocker
}

// needsEnd reports whether the end offset has to be requested: recent fetches and requests have
// not supplied it.
func (t *tracker) needsEnd(now time.Time) bool {
	return now.Sub(t.fetched.since) >= endMaxAge && (now.Sub(t.listed.at) >= endMaxAge || !t.listed.answered)
}

// judge adds a sample and returns the diagnosis.
func (t *tracker) judge(now time.Time, f progressFacts, limits progressLimits) diagnosis {
	t.fetched.observe(now, true, f.next)
	if t.listed.at.Before(t.fetched.since) {
		t.listed = listing{} // it describes an earlier position
	}
	due := f.active && !f.paused
	behind := f.next >= 0 && f.end > f.next
	unavailable := !t.listed.at.IsZero() && !t.listed.answered
	starting := t.starting.observe(now, due && f.stage != started, struct{}{})
	starved := t.starved.observe(now, due && !f.queued && (behind || unavailable), f.next)
	writing := t.writing.observe(now, f.active && f.write.err != nil, f.write.at)
	calling := t.calling.observe(now, f.active && !f.call.began.IsZero(), f.call)

	v := f.halt()
	if t.halted.observe(now, v.blocker != "", v.blocker); v.blocker != "" {
		if v.since.IsZero() {
			v.since = t.halted.since
		}
		v.unready, v.reported = true, true
		return v
	}
	tooLarge, abandoned := errors.AsType[*kgo.ErrDecompressTooLarge](f.lastFetch.err)
	switch {
	case writing >= progressPatience:
		v = diagnosis{blocker: BlockedByWrite, since: t.writing.since, err: fmt.Errorf("%w; check the destination topic's brokers", f.write.err)}
	case due && f.isFailing(limits):
		v = diagnosis{blocker: BlockedByFailure, since: f.handler.at, err: f.handler.err}
	case calling >= handlerPatience && limits.stallTimeout == 0: // otherwise the watchdog decides
		v = diagnosis{blocker: BlockedByStall, since: t.calling.since, err: errors.New("a handler call has neither returned nor called Progress; set Config.StallTimeout to allow for slow calls, or to act on hung ones")}
	case f.active && f.commit.err != nil:
		v = diagnosis{blocker: BlockedByCommit, since: f.commit.at, err: f.commit.err}
	case starting >= progressPatience:
		v = diagnosis{blocker: BlockedByStart, since: t.starting.since, err: f.stage.problem()}
	case due && abandoned && f.next < tooLarge.NextOffset:
		v = diagnosis{blocker: BlockedByFetch, since: f.lastFetch.at,
			err: fmt.Errorf("kgo stopped fetching; raise kgo.MaxDecompressBatchBytes, or Seek to offset %d: %w", tooLarge.NextOffset, tooLarge)}
	case starved >= progressPatience+2*limits.fetchWait && !t.listed.at.IsZero():
		v = t.explainStarved(now, f, progressPatience+2*limits.fetchWait)
	}
	v.unready = v.blocker != "" && limits.stallTimeout > 0 && now.Sub(v.since) >= limits.stallTimeout
	return v
}

// isFailing reports whether handler failures block the partition. A retry that calls Progress makes progress.
// That stops counting once the failures span long enough to be announced, or a handler that calls Progress
// before each failure would be reported only during its backoff.
func (f *progressFacts) isFailing(limits progressLimits) bool {
	patience := min(announceAfter, cmp.Or(limits.stallTimeout, announceAfter))
	return f.handler.err != nil && (!f.retryAdvances || f.lastFailure.Sub(f.handler.at) >= patience)
}

// halt returns the diagnosis for the conditions that make the member unready at once.
func (f *progressFacts) halt() diagnosis {
	switch {
	case f.stopped != nil:
		return diagnosis{blocker: BlockedByStop, err: f.stopped}
	case f.stalled.err != nil && f.stallWrite:
		return diagnosis{blocker: BlockedByWrite, since: f.stalled.at, err: f.stalled.err}
	case f.stalled.err != nil:
		return diagnosis{blocker: BlockedByStall, since: f.stalled.at, err: f.stalled.err}
	case f.refused != nil:
		return diagnosis{blocker: BlockedByWrite, err: f.refused}
	case f.fetchErr != nil:
		return diagnosis{blocker: BlockedByFetch, err: f.fetchErr}
	}
	return diagnosis{}
}

func (s startStage) problem() error {
	if s == adjustingOffset {
		return errors.New("kgo.AdjustFetchOffsetsFn has not returned")
	}
	return errors.New("the coordinator has not returned the committed offset; look for an open transaction that commits offsets for this group, or a rebalance that does not finish")
}

// explainStarved returns why no records have arrived for longer than patience.
func (t *tracker) explainStarved(now time.Time, f progressFacts, patience time.Duration) diagnosis {
	v := diagnosis{blocker: BlockedByFetch, since: t.starved.since}
	missing := fmt.Sprintf("the log ends at offset %d, but fetches from offset %d", f.end, f.next)
	// An error may precede the sample that found the partition behind, and a fetch that times out
	// fails only once in each timeout.
	recent := func(s setback) bool { return s.err != nil && now.Sub(s.at) < 3*patience }
	switch open := t.listed.openAt; {
	case !t.listed.answered:
		v.err = errors.New("the partition's leader does not return its end offset, so the lag is unknown; check that the leader is up and reachable")
	case open >= 0 && (f.next >= open || !recent(f.lastFetch) && !recent(f.lastWire)):
		// next may be below open, because kgo drops aborted records without reporting their offsets.
		v.blocker = BlockedByTransaction
		v.err = fmt.Errorf("a transaction that is open since offset %d holds back %d offsets; if it hangs, find it with kafka-transactions.sh find-hanging", open, f.end-open)
	case recent(f.lastFetch):
		v.err = fmt.Errorf("%s fail: %w", missing, f.lastFetch.err)
	case recent(f.lastWire):
		v.err = fmt.Errorf("%s get no response; on a slow network, lower kgo.FetchMaxBytes or raise kgo.RequestTimeoutOverhead: %w", missing, f.lastWire.err)
	case now.Sub(f.saturated) < patience:
		return diagnosis{} // responses are full of other partitions' records, and kgo rotates through them
	default:
		v.err = fmt.Errorf("%s return no records; check the leader's log, and kgo's with kgo.WithLogger", missing)
		if f.saturated.After(v.since) {
			v.since = f.saturated
		}
	}
	return v
}

// announce returns the kind of event that a diagnosis calls for, or "".
func (t *tracker) announce(now time.Time, v diagnosis) EventKind {
	switch was := t.announced; {
	case v.reported:
		t.announced = "" // that condition also reports its end
	case v.blocker == "" && was != "":
		t.announced = ""
		return EventRecovered
	case v.blocker != was && (v.unready || now.Sub(v.since) >= announceAfter):
		t.announced = v.blocker
		return EventBlocked
	}
	return ""
}
