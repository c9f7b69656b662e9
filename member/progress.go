package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// progressInterval is how often the progress of all partitions is sampled.
const progressInterval = 5 * time.Second

// partitionProgress is what the progress rule keeps for one partition. The partition's lock guards it.
type partitionProgress struct {
	tracker
	stage    startStage
	estimate *int64 // where the partition will probably start, for its lag while the position is unknown

	failure       handlerFailure
	commitFailure setback
	committedThen kgo.EpochOffset // the committed offset at the time of commitFailure
}

// A handlerFailure is the oldest record of a partition that the handler is retrying.
type handlerFailure struct {
	setback
	offset int64
	number int64 // in the window, with ByKey
	seeks  int
	last   time.Time // the partition's latest failure, also of another key
}

// watchProgress keeps end offsets current and reports blocked partitions, until the run ends.
func (r *run) watchProgress() {
	m := r.m
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	r.helpers.Go(func() {
		<-r.halted
		cancel()
	})
	ticker := time.NewTicker(progressInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-r.halted:
			return
		}
		m.mu.Lock()
		parts := m.list()
		m.mu.Unlock()
		sortPartitions(parts)
		var stale []*endQuery
		for _, p := range parts {
			e, query := m.sample(p)
			if e.Kind != "" {
				m.emit(e)
			}
			if query != nil {
				stale = append(stale, query)
			}
		}
		if len(stale) > 0 {
			r.refreshEnds(ctx, stale)
		}
	}
}

// sample applies the rule to a partition. It returns the event that is due, if any, and a query if
// the end offset has to be requested.
func (m *Member) sample(p *partition) (e Event, query *endQuery) {
	facts := m.fetchFacts(p, true)
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	v := p.judgeLocked(now, facts, m.limits)
	if p.phase != open {
		return Event{}, nil
	}
	if p.watched.needsEnd(now) {
		query = &endQuery{partition: p, at: now, next: p.expected, idle: p.isIdleLocked(), unplaced: p.handledUpToLocked() < 0}
	}
	return Event{Kind: p.watched.announce(now, v), Topic: p.topic, Partition: p.partition, Reason: string(v.blocker), Err: v.err}, query
}

// fetchFacts returns the facts about a partition that its own lock does not guard.
func (m *Member) fetchFacts(p *partition, running bool) progressFacts {
	f := progressFacts{active: running, fetchErr: m.fetching.err(p.topicPartition), lastFetch: m.fetching.last(p.topicPartition)}
	if failed := m.responses.failed.Load(); failed != nil {
		f.lastWire = *failed
	}
	if at := m.responses.saturated.Load(); at != nil {
		f.saturated = *at
	}
	return f
}

// judgeLocked completes the facts and applies the rule.
func (p *partition) judgeLocked(now time.Time, f progressFacts, limits progressLimits) diagnosis {
	w := &p.watched
	if p.suspended || !f.active || !p.isFailingLocked() {
		w.failure = handlerFailure{}
	}
	if !p.isUncommittedLocked() || p.committed != w.committedThen {
		w.commitFailure = setback{}
	}
	f.active = f.active && p.phase == open
	f.paused, f.stopped, f.stage = p.suspended, cmp.Or(p.stopped, p.outOfRange), w.stage
	f.next, f.end, f.queued = p.expected, p.highest, len(p.queue) > 0 || !p.keys.isEmpty()
	f.handler, f.commit = w.failure.setback, w.commitFailure
	f.lastFailure = w.failure.last
	for l := range p.lanesLocked() {
		if l.stalled != nil && f.stalled.err == nil {
			f.stalled, f.stallWrite = setback{l.stalled, l.progress}, !errors.Is(l.stalled, ErrStalled)
		}
		if c := l.call; c != nil && (f.call.began.IsZero() || c.began.Before(f.call.began)) {
			f.call = callState{c.began, c.Handled.Load() + c.Beats.Load()}
		} else if l.waits == errBehind {
			f.call = callState{began: l.progress}
		}
		if c := l.call; c != nil && l.number == w.failure.number && c.Beats.Load() > 0 {
			f.retryAdvances = true
		}
		switch {
		case l.unwritten == nil:
		case !isInFlight(l.unwritten):
			f.refused = l.unwritten
		case f.write.err == nil || l.progress.Before(f.write.at):
			f.write = setback{l.unwritten, l.progress} // which does not change during a write
		}
	}
	v := w.judge(now, f, limits)
	if v.err != nil && !v.reported {
		v.err = fmt.Errorf("%s[%d] is blocked: %w", p.topic, p.partition, v.err)
	}
	return v
}

// isInFlight reports whether a lane's write is only waiting for its first response. After a
// rejection the lane's error wraps one of these.
func isInFlight(unwritten error) bool {
	return unwritten == errUnacknowledged || unwritten == errNotWritten || unwritten == errNotPostponed
}

// handledUpToLocked returns the offset from which lag is counted, or -1 if it is unknown.
func (p *partition) handledUpToLocked() int64 {
	switch position := p.positionLocked().Offset; {
	case position >= 0:
		return position
	case !p.keys.isEmpty() && p.keys.entries[0].record != nil:
		return p.keys.entries[0].record[0].Offset
	case len(p.queue) > 0:
		return p.queue[0].records[0].Offset
	}
	return p.expected
}

// noteRetry records that the lane is about to retry the records of a failure.
func (l *lane) noteRetry(f *Failure) {
	p := l.of
	p.mu.Lock()
	defer p.mu.Unlock()
	offset, known := f.Records[0].Offset, &p.watched.failure
	if !p.isFailingLocked() || offset < known.offset {
		*known = handlerFailure{setback: setback{at: time.Now()}, offset: offset, number: l.number, seeks: l.taken}
	}
	known.last = time.Now()
	if offset == known.offset {
		known.err = fmt.Errorf("the handler fails at offset %d: %w", offset, f.Err)
	}
}

// isFailingLocked reports whether the record of the last noted failure is still unhandled.
func (p *partition) isFailingLocked() bool {
	switch f := &p.watched.failure; {
	case f.err == nil || f.seeks != p.seeks:
		return false
	case p.keys != nil:
		return f.number >= p.keys.first && p.keys.at(f.number).record != nil
	default:
		return p.positionLocked().Offset <= f.offset
	}
}

// noteCommitFailure records that a commit of the partitions failed.
func noteCommitFailure(parts []*partition, err error) {
	now := time.Now()
	for _, p := range parts {
		p.mu.Lock()
		if w := &p.watched; p.isUncommittedLocked() {
			if w.commitFailure.err == nil || w.committedThen != p.committed {
				w.commitFailure.at, w.committedThen = now, p.committed
			}
			w.commitFailure.err = err
		}
		p.mu.Unlock()
	}
}

func (p *partition) isUncommittedLocked() bool {
	position := p.positionLocked().Offset
	return position >= 0 && position != p.committed.Offset && !p.forgotten && !p.deleted
}

// trackStart wraps the member's kgo.AdjustFetchOffsetsFn, and records which partitions wait for it.
func (m *Member) trackStart(ctx context.Context, offsets map[string]map[int32]kgo.Offset, adjust offsetsFn) (map[string]map[int32]kgo.Offset, error) {
	parts := m.ofPartitions(offsets)
	reach := func(stage startStage) {
		for p := range parts {
			p.mu.Lock()
			if p.watched.stage != started {
				p.watched.stage = stage
			}
			p.mu.Unlock()
		}
	}
	reach(adjustingOffset)
	offsets, err := adjust(ctx, offsets)
	if err != nil {
		reach(awaitingOffset) // kgo starts over
	} else {
		reach(started)
	}
	return offsets, err
}

// fetchResponses observes fetch requests, because kgo retries those that get no response without
// reporting them.
type fetchResponses struct {
	maxBytes  atomic.Int32 // kgo.FetchMaxBytes
	failed    atomic.Pointer[setback]
	saturated atomic.Pointer[time.Time]
}

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (f *fetchResponses) OnBrokerE2E(broker kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	switch err := e2e.Err(); {
	case key != int16(kmsg.Fetch) || errors.Is(err, context.Canceled):
	case err != nil:
		f.failed.Store(&setback{fmt.Errorf("broker %d: %w", broker.NodeID, err), time.Now()})
	case e2e.BytesRead >= int(f.maxBytes.Load())/2:
		f.saturated.Store(new(time.Now()))
	}
}
