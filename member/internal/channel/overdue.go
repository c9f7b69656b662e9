package channel

import (
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
)

// A JoinGroup or SyncGroup on a silently dropped connection looks like one that waits for other members.
// Without heartbeats the member's session would expire, but ours make the group wait for the whole rebalance
// timeout. So while the coordinator responds to them, an overdue request is repeated on a new connection.
// The coordinator treats that as a retry.

// A joinWatch finds the connection of kgo's JoinGroup and SyncGroup requests. The groupWatch's lock guards it.
type joinWatch struct {
	unused map[int32]net.Conn // by broker: a new connection, which kgo has opened for its next request
	conns  map[int32]net.Conn // by broker: the connection of those requests

	broker  int32
	written time.Time // of the request in flight; zero if there is none
	repeats int
}

func isJoinOrSync(key kmsg.Key) bool { return key == kmsg.JoinGroup || key == kmsg.SyncGroup }

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (c *Channel) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	w := &c.watched
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.joins.unused == nil {
		w.joins.unused, w.joins.conns = make(map[int32]net.Conn), make(map[int32]net.Conn)
	}
	if err == nil {
		w.joins.unused[broker.NodeID] = conn
	}
}

func (w *groupWatch) written(broker int32, key kmsg.Key) {
	w.mu.Lock()
	defer w.mu.Unlock()
	j := &w.joins
	if isJoinOrSync(key) {
		if conn := j.unused[broker]; conn != nil {
			j.conns[broker] = conn
		}
		j.broker, j.written = broker, time.Now()
	}
	delete(j.unused, broker)
}

func (w *groupWatch) finished(key kmsg.Key) {
	if isJoinOrSync(key) {
		w.mu.Lock()
		defer w.mu.Unlock()
		if !w.joins.written.IsZero() { // it was not interrupted
			w.joins.written, w.joins.repeats = time.Time{}, 0
		}
	}
}

// repeatOverdueJoin interrupts an overdue request, if kgo will retry it. Otherwise the member would lose its
// partitions, although the request may only be waiting.
func (c *Channel) repeatOverdueJoin(co coordinator) {
	w := &c.watched
	w.mu.Lock()
	defer w.mu.Unlock()
	j := &w.joins
	// A slow coordinator needs time for the other members' requests, and for a new handshake.
	patience := c.settings.Session/3 + 4*co.heartbeat.took
	if j.written.IsZero() || time.Since(j.written) < patience || co.heartbeat.sent.Sub(j.written) < patience/2 || j.conns[j.broker] == nil {
		return
	}
	tries := j.repeats + 2 // allows for one failure of another kind
	backoff := kgox.Value[func(int) time.Duration](c.client, kgo.RetryBackoffFn)(tries)
	if c.cfg.Settings.Group != "" || kgox.WouldRetry(c.client, int16(kmsg.JoinGroup), tries, time.Since(w.settled)+backoff) {
		kgox.Interrupt(j.conns[j.broker])
		j.written = time.Time{}
		j.repeats++
	}
}
