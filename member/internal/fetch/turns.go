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
	"github.com/groupkit/groupkit/member/internal/xsync"
)

const (
	// pollAllowance is how long a response may wait to be polled. A rewind would discard it.
	pollAllowance = rewindInterval / 2

	// turnFactor scales the duration of a dial or fetch that brought nothing, to the time that the next dial
	// gets, or to the time for which rewinds do not wait for the broker.
	turnFactor = 4
)

// fetchTurns is the kgo hook that lets each broker complete a fetch between two rewinds. A rewind cancels the
// dials and fetches of all brokers, so a broker that needs longer than rewindInterval would never deliver.
type fetchTurns struct {
	mu      sync.Mutex
	maxWait time.Duration // kgo.FetchMaxWait
	timeout time.Duration // a little after kgo's for a fetch, so that the hook sees the failure
	brokers map[int32]fetchTurn
	changed chan struct{} // capacity 1
}

// A fetchTurn is the progress of one broker since the last rewind.
type fetchTurn struct {
	until     time.Time // rewinds wait until then, unless the broker makes progress
	dialing   bool      // the rewind canceled a dial, and no fetch was sent since
	responded bool
	skipUntil time.Time // rewinds do not wait before then, because the last wait was in vain
}

// fail ends a turn in which a dial or fetch failed after the given time.
func (turn *fetchTurn) fail(now time.Time, took time.Duration) {
	skip := max(turnFactor*took, turn.skipUntil.Sub(now))
	*turn = fetchTurn{skipUntil: now.Add(skip)}
}

// attach reads the timeouts of the client that has the hook.
func (t *fetchTurns) attach(client *kgo.Client) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.maxWait = kgox.Value[time.Duration](client, kgo.FetchMaxWait)
	t.timeout = t.maxWait + kgox.Value[time.Duration](client, kgo.RequestTimeoutOverhead) + pollAllowance
	t.brokers, t.changed = make(map[int32]fetchTurn), make(chan struct{}, 1)
}

func (t *fetchTurns) update(broker kgo.BrokerMetadata, change func(turn *fetchTurn, now time.Time)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.brokers == nil { // not attached yet
		return
	}
	turn := t.brokers[broker.NodeID]
	change(&turn, time.Now())
	t.brokers[broker.NodeID] = turn
	xsync.Signal(t.changed)
}

// OnBrokerConnect implements kgo.HookBrokerConnect. No hook reports a dial in flight, so a slow dial shows
// only when a rewind has canceled it.
func (t *fetchTurns) OnBrokerConnect(broker kgo.BrokerMetadata, took time.Duration, _ net.Conn, err error) {
	t.update(broker, func(turn *fetchTurn, now time.Time) {
		switch {
		case errors.Is(err, context.Canceled) && turn.until.IsZero():
			turn.until, turn.dialing = now.Add(turnFactor*took), true
		case err != nil && turn.dialing:
			turn.fail(now, took)
		}
	})
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (t *fetchTurns) OnBrokerWrite(broker kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key != int16(kmsg.Fetch) || err != nil {
		return
	}
	t.update(broker, func(turn *fetchTurn, now time.Time) {
		turn.until, turn.dialing = now.Add(t.timeout), false
		if turn.responded { // kgo sends the next fetch once the response was polled
			turn.until = time.Time{}
		}
	})
}

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (t *fetchTurns) OnBrokerE2E(broker kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	if key != int16(kmsg.Fetch) {
		return
	}
	t.update(broker, func(turn *fetchTurn, now time.Time) {
		switch err, took := e2e.Err(), e2e.DurationE2E(); {
		case turn.responded:
		case errors.Is(err, context.Canceled):
			turn.until = time.Time{}
		case err != nil:
			turn.fail(now, took)
		case t.isIdle(took):
			*turn = fetchTurn{until: now.Add(pollAllowance), responded: true, skipUntil: now.Add(turnFactor * took)}
		default:
			*turn = fetchTurn{until: now.Add(pollAllowance), responded: true}
		}
	})
}

// isIdle reports whether a fetch outlasted rewindInterval only because the user raised kgo.FetchMaxWait.
func (t *fetchTurns) isIdle(took time.Duration) bool {
	return t.maxWait >= rewindInterval && took >= t.maxWait && took < t.maxWait+rewindInterval/2
}

// await returns once every broker has had its turn, or after two fetch timeouts. It returns false if halted
// is closed first.
func (t *fetchTurns) await(halted <-chan struct{}) bool {
	limit := time.After(2 * t.timeout)
	for left := t.left(); left > 0; left = t.left() {
		select {
		case <-t.changed:
		case <-time.After(left):
		case <-limit:
			return true
		case <-halted:
			return false
		}
	}
	return true
}

// left returns how long the longest turn may still take.
func (t *fetchTurns) left() (longest time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	for _, turn := range t.brokers {
		if turn.responded || !now.Before(turn.skipUntil) {
			longest = max(longest, turn.until.Sub(now))
		}
	}
	return longest
}

// restart gives every broker a new turn. It is called just before a rewind.
func (t *fetchTurns) restart() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for node, turn := range t.brokers {
		t.brokers[node] = fetchTurn{skipUntil: turn.skipUntil}
	}
}
