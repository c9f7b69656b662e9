package consume

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
)

// kgo adds a new partition only to its next fetch, and the broker may hold the current one for kgo.FetchMaxWait.
// The member cancels such a fetch, if reconnecting is clearly faster.

const (
	// wakeDelay lets kgo start the new partitions, and a busy broker respond by itself.
	wakeDelay = 10 * time.Millisecond
	// wakeChecks are made 1, 2, 4 and 8 wakeDelays after the assignment. kgo may start a partition late, or send
	// the next fetch on the connection that it is closing, and then back off.
	wakeChecks = 4
)

// parkedFetches is the kgo hook that follows the fetches in flight. Its maps are by broker.
type parkedFetches struct {
	mu        sync.Mutex
	sent      map[int32]time.Time
	validated map[int32]time.Time     // kgo's last truncation check, which precedes a partition's first fetch
	failed    map[int32]time.Time     // the last fetch, unless it succeeded or was canceled
	connect   map[int32]time.Duration // the last dial and handshake
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (f *parkedFetches) OnBrokerConnect(broker kgo.BrokerMetadata, took time.Duration, _ net.Conn, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.connect == nil {
		f.sent, f.validated = make(map[int32]time.Time), make(map[int32]time.Time)
		f.failed, f.connect = make(map[int32]time.Time), make(map[int32]time.Duration)
	}
	if err == nil {
		f.connect[broker.NodeID] = took
	}
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (f *parkedFetches) OnBrokerWrite(broker kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key == int16(kmsg.Fetch) && err == nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.sent[broker.NodeID] = time.Now()
		delete(f.failed, broker.NodeID)
	}
}

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (f *parkedFetches) OnBrokerE2E(broker kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	switch kmsg.Key(key) {
	case kmsg.Fetch:
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.sent, broker.NodeID)
		if err := e2e.Err(); err != nil && !errors.Is(err, context.Canceled) {
			f.failed[broker.NodeID] = time.Now()
		}
	case kmsg.OffsetForLeaderEpoch:
		f.mu.Lock()
		defer f.mu.Unlock()
		f.validated[broker.NodeID] = time.Now()
	}
}

// worthCanceling reports whether the leader's fetch has failed since a partition was assigned, or may lack the
// partition and be held much longer than reconnecting takes. kgo cancels all fetches, so none in flight may be slow.
func (f *parkedFetches) worthCanceling(leader int32, assigned time.Time, maxWait time.Duration) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	sent, inFlight := f.sent[leader]
	if failed := f.failed[leader]; !failed.Before(assigned) {
		sent = failed
	} else if !inFlight || sent.After(assigned) && sent.After(f.validated[leader]) {
		return false
	}
	left := maxWait - time.Since(sent)
	for broker, sent := range f.sent {
		if time.Since(sent) > maxWait || turnFactor*f.connect[broker] > left {
			return false
		}
	}
	return turnFactor*f.connect[leader] <= left // after a failure, it has no fetch in flight
}

// An assignment is the new partitions of a rebalance whose start is known to be in the log.
type assignment struct {
	at     time.Time
	starts map[*partition]kgo.EpochOffset
}

// wakeAssigned has kgo fetch newly assigned partitions at once.
func (r *Run) wakeAssigned() {
	co := r.consumer
	for {
		select {
		case a := <-co.assignments:
			for check := range wakeChecks {
				select {
				case <-time.After(wakeDelay << max(check-1, 0)):
				case <-r.halted:
					return
				}
				if co.heldUp(a) != nil { // only then is a poll interrupted
					co.polls.between(func() {
						if ready := co.heldUp(a); ready != nil {
							a.at = time.Now() // later fetches have the partitions
							kgox.RestartFetches(co.client, ready)
						}
					})
				}
			}
		case <-r.halted:
			return
		}
	}
}

// heldUp returns the partitions that kgo can fetch at once, or nil if none of them waits for a parked fetch.
func (co *Consumer) heldUp(a assignment) map[topicPartition]kgo.EpochOffset {
	ready, waits := make(map[topicPartition]kgo.EpochOffset), false
	for p, start := range a.starts {
		// With an older epoch, kgo has to check for truncation first.
		if leader, epoch, _ := co.client.PartitionLeader(p.id.Topic, p.id.Partition); (start.Epoch < 0 || start.Epoch == epoch) && p.awaitsFirstRecord(start.Offset) {
			ready[p.id] = start
			waits = waits || co.cfg.Hooks.parked.worthCanceling(leader, a.at, co.limits.FetchWait)
		}
	}
	if !waits {
		return nil
	}
	return ready
}

// awaitsFirstRecord reports whether kgo is still at the offset where the partition started.
func (p *partition) awaitsFirstRecord(offset int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.phase == open && p.polled == 0 && p.seeks.count == 0 && p.gate.outOfRange == nil && p.fetch.isFollowing() && p.fetch.expected == offset
}
