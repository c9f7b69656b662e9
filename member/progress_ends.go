package member

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// endsTimeout bounds each request for end offsets. It is generous, because a request that times out
// closes the connection that heartbeats and commits use.
const endsTimeout = 10 * time.Second

// An endQuery is a partition whose end offset is requested, with its state at that time.
type endQuery struct {
	partition *partition
	at        time.Time
	next      int64 // the offset to fetch next; -1 if unknown
	idle      bool  // it is being fetched, and nothing is queued
	unplaced  bool  // its position is unknown
}

// refreshEnds updates the end offsets of partitions that have not been fetched recently, with one
// ListOffsets request to each leader. Only partitions that should have received records cost more: a
// request for their log start, and with kgo.ReadCommitted one for their last stable offset.
func (r *run) refreshEnds(ctx context.Context, queries []*endQuery) {
	m := r.m
	list := func(timestamp int64, isolation int8, include func(*endQuery) bool) map[topicPartition]int64 {
		var parts []topicPartition
		for _, q := range queries {
			if include(q) {
				parts = append(parts, q.partition.topicPartition)
			}
		}
		if len(parts) == 0 {
			return nil
		}
		ctx, cancel := context.WithTimeout(ctx, endsTimeout)
		defer cancel()
		return requestOffsets(ctx, m.client, parts, timestamp, isolation)
	}
	ends := list(atEnd, readUncommitted, func(*endQuery) bool { return true })
	suspect := func(q *endQuery) bool {
		end, answered := ends[q.partition.topicPartition]
		return answered && (q.unplaced || q.idle && end != q.next)
	}
	starts := list(atStart, readUncommitted, suspect)
	var stable map[topicPartition]int64
	if m.isolation() == readCommitted {
		stable = list(atEnd, readCommitted, suspect)
	}
	if ctx.Err() != nil {
		return
	}
	unplaced := make(map[*partition]logEnds)
	for _, q := range queries {
		p := q.partition
		end, answered := ends[p.topicPartition]
		result := listing{at: q.at, answered: answered, openAt: -1}
		if offset, ok := stable[p.topicPartition]; ok && offset < end {
			result.openAt = offset
		}
		q.apply(result, end)
		start, ok := starts[p.topicPartition]
		switch log := (logEnds{start, max(start, end)}); {
		case !ok:
		case q.unplaced:
			unplaced[p] = log
		default:
			r.checkEmptied(ctx, p, q.next, log)
		}
	}
	if len(unplaced) > 0 {
		m.estimateStarts(ctx, unplaced)
	}
}

// apply stores the result of the query, unless a fetch has returned a newer one.
func (q *endQuery) apply(result listing, end int64) {
	p := q.partition
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.expected != q.next {
		return
	}
	if p.watched.listed = result; result.answered {
		p.highest = end
	}
}

// estimateStarts finds out where partitions will probably start, so that they have a lag. Unlike kgo,
// it does not wait for open transactions to commit their offsets.
func (m *Member) estimateStarts(ctx context.Context, logs map[*partition]logEnds) {
	ctx, cancel := context.WithTimeout(ctx, endsTimeout)
	defer cancel()
	commits, err := kadm.NewClient(m.client).FetchOffsets(ctx, m.cfg.Group)
	if err != nil {
		return
	}
	for p, log := range logs {
		origin := originOf(m.startOffset)
		if commit, ok := commits.Lookup(p.topic, p.partition); ok && commit.Err == nil && commit.At >= 0 {
			origin = originOf(kgo.NewOffset().At(commit.At))
		} else if p.retries != nil {
			origin = originOf(kgo.NewOffset().AtStart())
		}
		if offset, known := origin.in(log, -1); known {
			p.mu.Lock()
			p.watched.estimate = &offset
			p.mu.Unlock()
		}
	}
}
