package consume

import (
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
)

// kgo adds a new partition only to its next fetch, and the broker may hold the current one for kgo.FetchMaxWait.
// The member cancels such a fetch, if reconnecting is clearly faster.

// wakeDelay lets kgo start the new partitions, and a busy broker respond by itself.
const wakeDelay = 10 * time.Millisecond

// parkedFetches is the kgo hook that follows the fetches in flight. Its maps are by broker.
type parkedFetches struct {
	mu        sync.Mutex
	sent      map[int32]time.Time
	validated map[int32]time.Time     // kgo's last truncation check, which precedes a partition's first fetch
	connect   map[int32]time.Duration // the last dial and handshake
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (f *parkedFetches) OnBrokerConnect(broker kgo.BrokerMetadata, took time.Duration, _ net.Conn, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.connect == nil {
		f.sent, f.validated, f.connect = make(map[int32]time.Time), make(map[int32]time.Time), make(map[int32]time.Duration)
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
	}
}

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (f *parkedFetches) OnBrokerE2E(broker kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	switch kmsg.Key(key) {
	case kmsg.Fetch:
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.sent, broker.NodeID)
	case kmsg.OffsetForLeaderEpoch:
		f.mu.Lock()
		defer f.mu.Unlock()
		f.validated[broker.NodeID] = time.Now()
	}
}

// worthCanceling reports whether the leader's fetch may lack a partition that was assigned at the given time, and
// may be held for much longer than reconnecting takes. kgo cancels all fetches, so none in flight may be slow.
func (f *parkedFetches) worthCanceling(leader int32, assigned time.Time, maxWait time.Duration) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	sent, inFlight := f.sent[leader]
	if !inFlight || sent.After(assigned) && sent.After(f.validated[leader]) {
		return false
	}
	left := maxWait - time.Since(sent)
	for broker, sent := range f.sent {
		if time.Since(sent) > maxWait || turnFactor*f.connect[broker] > left {
			return false
		}
	}
	return true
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
			select {
			case <-time.After(wakeDelay):
			case <-r.halted:
				return
			}
			if co.heldUp(a) != nil { // only then is a poll interrupted
				co.polls.between(func() { kgox.RestartFetches(co.client, co.heldUp(a)) })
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
