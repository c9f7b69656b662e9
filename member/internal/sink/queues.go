package sink

import (
	"cmp"
	"slices"
	"time"

	"github.com/groupkit/groupkit/member/internal/callstate"
)

// queues decides which records share a write, and whose write is next. The sink's lock guards it.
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
	// If the few writes of an outage were spread evenly, no record would reach OnFailure.
	return slices.MaxFunc(qs.apart, func(a, b *queue) int { return cmp.Compare(a.call.Attempts, b.call.Attempts) }), 0
}

// parts returns all parts, some of them repeatedly.
func (qs *queues) parts() []*part {
	all := qs.main.parts()
	for _, q := range qs.apart {
		all = append(all, q.parts()...)
	}
	return all
}
