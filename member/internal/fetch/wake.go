package fetch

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
	starts map[Partition]kgo.EpochOffset
}

// wakeAssigned serves the calls of Wake.
func (f *Fetcher) wakeAssigned(halted <-chan struct{}) {
	for {
		select {
		case a := <-f.assignments:
			for check := range wakeChecks {
				if !sleep(wakeDelay<<max(check-1, 0), halted) {
					return
				}
				f.restartIfDelayed(&a)
			}
		case <-halted:
			return
		}
	}
}

func (f *Fetcher) restartIfDelayed(a *assignment) {
	if f.delayed(a) == nil { // so that no poll is interrupted in vain
		return
	}
	f.polls.between(func() {
		if ready := f.delayed(a); ready != nil {
			a.at = time.Now() // later fetches have the partitions
			kgox.RestartFetches(f.cfg.Client, ready)
		}
	})
}

// delayed returns the partitions that kgo can fetch at once, or nil if none of them waits for a parked fetch.
func (f *Fetcher) delayed(a *assignment) map[kgox.TopicPartition]kgo.EpochOffset {
	ready := make(map[kgox.TopicPartition]kgo.EpochOffset)
	waits := false
	for p, start := range a.starts {
		tp := p.ID()
		leader, epoch, _ := f.cfg.Client.PartitionLeader(tp.Topic, tp.Partition)
		checksTruncation := start.Epoch >= 0 && start.Epoch != epoch // kgo does, before its first fetch
		if checksTruncation || !awaitsFirstRecord(p, start.Offset) {
			continue
		}
		ready[tp] = start
		waits = waits || f.cfg.Hook.parked.worthCanceling(leader, a.at, f.maxWait)
	}
	if !waits {
		return nil
	}
	return ready
}

// awaitsFirstRecord reports whether kgo is still at the offset where the partition started.
func awaitsFirstRecord(p Partition, offset int64) bool {
	cursor, state := snapshot(p)
	return state.Open && state.AtStart && cursor.IsFollowing() && cursor.Next() == offset
}
