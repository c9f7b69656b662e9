package sink

import (
	"cmp"
	"slices"
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/retry"
)

// maxPassedOver lets one record use the default five attempts before older retries get their turn.
const maxPassedOver = 4

// A lane holds records that never share a write with those of the other.
type lane int

const (
	fresh   lane = iota
	retried      // from a retry topic, so they are likely to fail again
	lanes
)

func laneOf(source kgox.TopicPartition) lane {
	if retry.IsRetried(source.Partition) {
		return retried
	}
	return fresh
}

// queues decides which records of a lane share a write, and whose write is next. The backlog's lock guards it.
type queues struct {
	main      queue
	apart     []*queue // one for each call that follows a failed write, oldest first
	mainsTurn bool
}

// of returns the queue for the records of a call.
func (qs *queues) of(call *callstate.Call) *queue {
	if !call.Apart {
		return &qs.main
	}
	for _, q := range qs.apart {
		if q.call == call {
			return q
		}
	}
	q := &queue{limits: qs.main.limits, call: call}
	qs.apart = append(qs.apart, q)
	return q
}

// dropEnded is like that of a queue.
func (qs *queues) dropEnded() bool {
	qs.apart = slices.DeleteFunc(qs.apart, func(q *queue) bool { return !q.dropEnded() })
	return qs.main.dropEnded() || len(qs.apart) > 0
}

// hasPart reports whether a part is left. It removes no queue, so it may be called during a write: the write's
// queue can be empty, and gets the batch back after a failure.
func (qs *queues) hasPart() bool {
	return qs.main.dropEnded() || slices.ContainsFunc(qs.apart, (*queue).dropEnded)
}

// dropLeading is like dropEnded, but stops at the first queue with a part.
func (qs *queues) dropLeading() bool {
	for len(qs.apart) > 0 && !qs.apart[0].dropEnded() {
		qs.apart[0] = nil
		qs.apart = qs.apart[1:]
	}
	return qs.main.dropEnded() || len(qs.apart) > 0
}

// next returns the queue of the next write, or nil and how long to wait for one. Some queue must have a part.
func (qs *queues) next() (due *queue, wait time.Duration) {
	wait = qs.main.untilDue()
	if wait <= 0 && (qs.mainsTurn || len(qs.apart) == 0) {
		qs.mainsTurn = false
		return &qs.main, 0
	}
	if len(qs.apart) == 0 {
		return nil, wait
	}
	qs.mainsTurn = true
	return qs.nextApart(), 0
}

// nextApart prefers the call with the most attempts. If the few writes of an outage were spread evenly, no
// record would reach OnFailure.
func (qs *queues) nextApart() *queue {
	if oldest := qs.apart[0]; oldest.passedOver >= maxPassedOver {
		return oldest
	}
	chosen := slices.MaxFunc(qs.apart, func(a, b *queue) int { return cmp.Compare(a.call.Attempts, b.call.Attempts) })
	for _, q := range qs.apart[:slices.Index(qs.apart, chosen)] {
		q.passedOver++
	}
	return chosen
}

// watched is like that of a queue.
func (qs *queues) watched() []*part {
	parts := qs.main.watched()
	for _, q := range qs.apart {
		parts = append(parts, q.watched()...)
	}
	return parts
}

// waiting returns the parts that wait for room.
func (qs *queues) waiting() []*part {
	parts := qs.main.waiting.items()
	for _, q := range qs.apart {
		parts = append(parts, q.waiting.items()...)
	}
	return parts
}
