package consume

import (
	"context"
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/blocked"
	"github.com/groupkit/groupkit/member/internal/request"
)

// endsTimeout bounds each request for end offsets.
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
func (r *Run) refreshEnds(ctx context.Context, queries []*endQuery) {
	list := func(timestamp int64, isolation kgox.Isolation, include func(*endQuery) bool) map[topicPartition]int64 {
		var parts []topicPartition
		for _, q := range queries {
			if include(q) {
				parts = append(parts, q.partition.id)
			}
		}
		if len(parts) == 0 {
			return nil
		}
		return request.Offsets(ctx, r.cfg.Channel, parts, timestamp, isolation, endsTimeout)
	}
	ends := list(kgox.AtEnd, kgox.ReadUncommitted, func(*endQuery) bool { return true })
	suspect := func(q *endQuery) bool {
		end, answered := ends[q.partition.id]
		return answered && (q.unplaced || q.idle && end != q.next)
	}
	starts := list(kgox.AtStart, kgox.ReadUncommitted, suspect)
	var stable map[topicPartition]int64
	if kgox.IsolationOf(r.cfg.Client) == kgox.ReadCommitted {
		stable = list(kgox.AtEnd, kgox.ReadCommitted, suspect)
	}
	if ctx.Err() != nil {
		return
	}

	unplaced := make(map[topicPartition]kgox.Log)
	for _, q := range queries {
		p := q.partition
		end, answered := ends[p.id]
		result := blocked.Listing{At: q.at, Answered: answered, OpenAt: -1}
		if offset, ok := stable[p.id]; ok && offset < end {
			result.OpenAt = offset
		}
		q.apply(result, end)

		first, ok := starts[p.id]
		switch log := (kgox.Log{Start: first, End: max(first, end)}); {
		case !ok:
		case q.unplaced:
			unplaced[p.id] = log
		default:
			r.checkEmptied(ctx, p, q.next, log)
		}
	}
	if len(unplaced) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, endsTimeout)
	defer cancel()
	estimates := r.cfg.Starts.Estimate(ctx, unplaced, func(topic string) bool { return r.cfg.Retry.Lookup(topic) != nil })
	for _, q := range queries {
		if offset, ok := estimates[q.partition.id]; ok {
			q.partition.mu.Lock()
			q.partition.watched.estimate = &offset
			q.partition.mu.Unlock()
		}
	}
}

// apply stores the result of the query, unless a fetch has returned a newer one.
func (q *endQuery) apply(result blocked.Listing, end int64) {
	p := q.partition
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.fetch.Next() != q.next {
		return
	}
	if p.watched.SetListing(result); result.Answered {
		p.fetch.SetEnd(end)
	}
}
