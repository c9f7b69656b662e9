package warmup

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

// settleTime is how long a batch stays unready after a later rebalance. That rebalance may have moved other
// partitions, whose new owners cannot commit their fencing tokens, and so cannot start, during the next.
// The delay stops no partition, because the batch's owner keeps consuming.
const settleTime = time.Second

// Config configures a Tracker.
type Config struct {
	Timeout time.Duration // member.Config.WarmUp

	// Prepare starts preparing a partition, and calls done when it is ready. It must not block.
	Prepare func(tp kgox.TopicPartition, done func())
	// Retain cancels the preparation of all other partitions.
	Retain func(keep func(kgox.TopicPartition) bool)
	// Failing returns the partitions whose last attempt at preparation has failed or stalled.
	Failing func() map[kgox.TopicPartition]bool
	// Rejoin triggers a rebalance.
	Rejoin func(reason string)
}

// A Tracker holds one member's warm-ups.
type Tracker struct {
	cfg Config

	mu      sync.Mutex
	batches []*batch // oldest first
}

type batch struct {
	prepared map[kgox.TopicPartition]bool // has an entry for each of its partitions
	since    time.Time
	timer    *time.Timer
	settling *time.Timer // nil unless the batch is waiting for settleTime
	expired  bool
	ready    bool
}

// New returns a tracker without warm-ups.
func New(cfg Config) *Tracker { return &Tracker{cfg: cfg} }

// Assigned applies an assignment: it starts the new warm-ups, and cancels those that the leader no longer
// lists. The preparation of an assigned partition continues, for its worker to pick up.
func (t *Tracker) Assigned(listed []memberbytes.Partitions, assigned []assign.TopicPartitions) {
	wanted := make(map[kgox.TopicPartition]int) // the index in listed
	for i, partitions := range listed {
		for topic, numbers := range partitions {
			for _, n := range numbers {
				if n >= 0 && !groupmeta.Contains(assigned, topic, n) {
					wanted[kgox.TP(topic, n)] = i
				}
			}
		}
	}
	t.cfg.Retain(func(tp kgox.TopicPartition) bool {
		_, keep := wanted[tp]
		return keep || groupmeta.Contains(assigned, tp.Topic, tp.Partition)
	})

	started := t.update(wanted)
	for _, tp := range slices.SortedFunc(maps.Keys(started), kgox.TopicPartition.Compare) {
		t.cfg.Prepare(tp, func() { t.markPrepared(started[tp], tp) })
	}
}

// update makes the batches hold exactly the wanted partitions. It returns the new ones.
func (t *Tracker) update(wanted map[kgox.TopicPartition]int) (started map[kgox.TopicPartition]*batch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	fresh := maps.Clone(wanted)
	t.batches = slices.DeleteFunc(t.batches, func(b *batch) bool {
		maps.DeleteFunc(b.prepared, func(tp kgox.TopicPartition, _ bool) bool {
			_, keep := wanted[tp]
			delete(fresh, tp)
			return !keep
		})
		if len(b.prepared) == 0 {
			b.stop()
			return true
		}
		t.settleLocked(b)
		return false
	})

	started = make(map[kgox.TopicPartition]*batch, len(fresh))
	byOwner := make(map[int]*batch)
	for tp, owner := range fresh {
		b := byOwner[owner]
		if b == nil {
			b = &batch{prepared: make(map[kgox.TopicPartition]bool), since: time.Now()}
			b.timer = time.AfterFunc(t.cfg.Timeout, func() { t.change(b, func() { b.expired = true }) })
			byOwner[owner] = b
			t.batches = append(t.batches, b)
		}
		b.prepared[tp] = false
		started[tp] = b
	}
	return started
}

// settleLocked keeps an unready batch unready for settleTime, unless it expires first.
func (t *Tracker) settleLocked(b *batch) {
	if b.ready {
		return
	}
	if b.settling != nil {
		b.settling.Stop()
	}
	var timer *time.Timer
	timer = time.AfterFunc(settleTime, func() {
		t.change(b, func() {
			if b.settling == timer {
				b.settling = nil
			}
		})
	})
	b.settling = timer
}

const (
	readyReason   = "partitions are warmed up"
	expiredReason = "WarmUp expired before partitions were ready"
)

func (t *Tracker) markPrepared(b *batch, tp kgox.TopicPartition) {
	t.change(b, func() {
		if _, listed := b.prepared[tp]; listed {
			b.prepared[tp] = true
		}
	})
}

// change calls apply with the lock held, and tells the leader if that has made the batch ready.
func (t *Tracker) change(b *batch, apply func()) {
	var failing map[kgox.TopicPartition]bool
	t.mu.Lock()
	apply()
	if b.expired { // failures matter only after expiry
		t.mu.Unlock()
		failing = t.cfg.Failing()
		t.mu.Lock()
	}
	reason := b.finish(failing)
	t.mu.Unlock()
	if reason != "" {
		t.cfg.Rejoin(reason)
	}
}

// finish marks the batch ready if it is fully prepared and settled, or has expired and is not failing. It
// returns the reason to rejoin, or "".
func (b *batch) finish(failing map[kgox.TopicPartition]bool) (reason string) {
	stillSettling := b.settling != nil && !b.expired
	if b.ready || stillSettling || b.fails(failing) {
		return ""
	}
	reason = readyReason
	for _, prepared := range b.prepared {
		if !prepared && !b.expired {
			return ""
		} else if !prepared {
			reason = expiredReason
		}
	}
	b.stop()
	return reason
}

func (b *batch) fails(failing map[kgox.TopicPartition]bool) bool {
	for tp := range failing {
		if prepared, listed := b.prepared[tp]; listed && !prepared {
			return true
		}
	}
	return false
}

// stop ends the batch's wait.
func (b *batch) stop() {
	b.ready = true
	b.timer.Stop()
	if b.settling != nil {
		b.settling.Stop()
	}
}

// Report returns the warm-ups for a JoinGroup request.
func (t *Tracker) Report() []memberbytes.WarmUp {
	failing := t.cfg.Failing()
	t.mu.Lock()
	defer t.mu.Unlock()
	var report []memberbytes.WarmUp
	for _, b := range t.batches {
		partitions := make(memberbytes.Partitions)
		for _, tp := range slices.SortedFunc(maps.Keys(b.prepared), kgox.TopicPartition.Compare) {
			partitions[tp.Topic] = append(partitions[tp.Topic], tp.Partition)
		}
		fails := b.fails(failing)
		b.ready = b.ready && !fails // it may have failed since it expired
		report = append(report, memberbytes.WarmUp{Partitions: partitions, Since: b.since.UnixMilli(), Ready: b.ready, Failing: fails})
	}
	return report
}

// Stop drops all warm-ups without a callback.
func (t *Tracker) Stop() { t.update(nil) }
