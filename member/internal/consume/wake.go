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

// parkedFetches is the kgo hook that follows the fetches in flight.
type parkedFetches struct {
	mu      sync.Mutex
	sent    map[int32]time.Time     // by broker
	connect map[int32]time.Duration // the last dial and handshake
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (f *parkedFetches) OnBrokerConnect(broker kgo.BrokerMetadata, took time.Duration, _ net.Conn, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.connect == nil {
		f.sent, f.connect = make(map[int32]time.Time), make(map[int32]time.Duration)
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
	if key == int16(kmsg.Fetch) {
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.sent, broker.NodeID)
	}
}

// worthCanceling reports whether the leader may hold its fetch for much longer than reconnecting takes. kgo
// cancels the fetches of all brokers, so none may be slow.
func (f *parkedFetches) worthCanceling(leader int32, maxWait time.Duration) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	sent, inFlight := f.sent[leader]
	if !inFlight || time.Since(sent) < wakeDelay/2 { // a recent fetch has the new partitions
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

// wakeArrivals has kgo fetch newly assigned partitions at once.
func (r *Run) wakeArrivals() {
	for {
		select {
		case arrived := <-r.consumer.arrivals:
			select {
			case <-time.After(wakeDelay):
				r.consumer.wake(arrived)
			case <-r.halted:
			}
		case <-r.halted:
			return
		}
	}
}

// wake cancels kgo's fetches if one holds up a partition, which starts at the given offset.
func (co *Consumer) wake(arrived map[*partition]kgo.EpochOffset) {
	for p, at := range arrived {
		worthwhile := func() bool {
			leader, epoch, _ := co.client.PartitionLeader(p.id.Topic, p.id.Partition)
			// With an older epoch, kgo has to check for truncation first.
			return (at.Epoch < 0 || at.Epoch == epoch) && p.awaitsFirstRecord(at.Offset) &&
				co.cfg.Hooks.parked.worthCanceling(leader, co.limits.FetchWait)
		}
		woke := false
		if worthwhile() {
			co.polls.between(func() {
				if woke = worthwhile(); woke {
					kgox.RestartFetches(co.client, p.id, at)
				}
			})
		}
		if woke {
			return
		}
	}
}

// awaitsFirstRecord reports whether kgo is still at the offset where the partition started.
func (p *partition) awaitsFirstRecord(offset int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.phase == open && p.polled == 0 && p.seeks.count == 0 && p.gate.outOfRange == nil && p.fetch.isFollowing() && p.fetch.expected == offset
}
