package fetch

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/xsync"
)

// toleratedWait is how long a resumed partition may wait for a parked fetch. It is the member's default
// kgo.FetchMaxWait, at which a full queue therefore causes no reconnects.
const toleratedWait = 500 * time.Millisecond

// resumptions tracks the partitions that were resumed while their leader held a fetch without them.
type resumptions struct {
	client  *kgo.Client
	hook    *Hook
	pending chan struct{} // capacity 1: starved has partitions to check

	mu    sync.Mutex
	since map[Partition]time.Time
}

func newResumptions(client *kgo.Client, hook *Hook) *resumptions {
	return &resumptions{client: client, hook: hook, pending: make(chan struct{}, 1), since: make(map[Partition]time.Time)}
}

func (r *resumptions) add(parts []Partition) {
	if r.hook.maxWait <= toleratedWait {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range parts {
		r.since[p] = time.Now()
		xsync.Signal(r.pending)
	}
}

func (r *resumptions) clear() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.since)
}

// starved returns the partitions that have run out of records and still wait for a parked fetch, and the leader
// of one of them. It forgets the partitions that no longer wait.
func (r *resumptions) starved() (parts []Partition, leader broker) {
	brokers := r.hook.snapshot()
	r.mu.Lock()
	defer r.mu.Unlock()
	for p, resumed := range r.since {
		cursor, state := snapshot(p)
		node, epoch, _ := r.client.PartitionLeader(p.ID().Topic, p.ID().Partition)
		left := r.hook.maxWait - time.Since(brokers[node].sent)
		parked := left > toleratedWait && worthCanceling(brokers, node, resumed, r.hook.maxWait)
		switch {
		case !state.Open || !cursor.IsFollowing() || cursor.mayAwaitCheck(epoch) || !parked:
			delete(r.since, p)
		case state.Queued:
			xsync.Signal(r.pending)
		default:
			parts = append(parts, p)
			leader = brokers[node]
		}
	}
	return parts, leader
}
