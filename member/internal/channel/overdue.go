package channel

import (
	"maps"
	"net"
	"reflect"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
)

// A JoinGroup or SyncGroup on a silently dropped connection looks like one that waits for other members.
// Without heartbeats the member's session would expire, but ours make the group wait for the whole rebalance
// timeout. So while the coordinator responds to them, an overdue request is repeated on a new connection.
// The coordinator treats that as a retry. The same applies to kgo's heartbeat, whose timeout of 10 s would
// end a shorter session. A member that sends no heartbeats yet tests the coordinator with a handshake.

// A connWatch finds the connections of kgo's requests. The groupWatch's lock guards it.
type connWatch struct {
	unused map[int32]net.Conn // by broker: a new connection, which kgo has opened for its next request
	conns  map[connKey]net.Conn

	// The group request in flight.
	key     kmsg.Key
	conn    net.Conn // nil if there is none
	written time.Time
	repeats int
	probed  bool
}

// A connKey names one of kgo's connections.
type connKey struct {
	broker int32
	key    kmsg.Key // JoinGroup, which includes SyncGroup; Fetch; or Heartbeat, for the ordinary requests
}

// connOf returns the connection of a request that a consumer sends.
func connOf(broker int32, key kmsg.Key) (_ connKey, ok bool) {
	switch key {
	case kmsg.JoinGroup, kmsg.SyncGroup:
		return connKey{broker, kmsg.JoinGroup}, true
	case kmsg.Fetch:
		return connKey{broker, kmsg.Fetch}, true
	case kmsg.Heartbeat, kmsg.ConsumerGroupHeartbeat, kmsg.FindCoordinator, kmsg.Metadata, kmsg.OffsetFetch, kmsg.OffsetCommit, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch:
		return connKey{broker, kmsg.Heartbeat}, true
	}
	return connKey{}, false
}

// FetchConn returns the connection on which kgo fetches from a broker, or nil.
func (c *Channel) FetchConn(broker int32) net.Conn {
	w := &c.watched
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.conns.conns[connKey{broker, kmsg.Fetch}]
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (c *Channel) OnBrokerConnect(broker kgo.BrokerMetadata, took time.Duration, conn net.Conn, err error) {
	c.seeds.connected(broker.NodeID, conn, err)
	w := &c.watched
	w.mu.Lock()
	defer w.mu.Unlock()
	if err == nil {
		w.conns.unused[broker.NodeID] = conn
	}
	// Kafka's handshake has a connection, and a timeout of its own. A TLS handshake ends with the dialer's
	// context. So do the dials of throughKgo, but after one period.
	if kgox.IsTimeout(err) && (conn != nil || took >= 2*c.period) && broker.NodeID >= 0 && w.conns.conn == nil {
		w.hung = brokerAt(broker.NodeID, broker.Host, broker.Port)
	}
}

// OnBrokerDisconnect implements kgo.HookBrokerDisconnect.
func (c *Channel) OnBrokerDisconnect(_ kgo.BrokerMetadata, conn net.Conn) {
	w := &c.watched
	w.mu.Lock()
	defer w.mu.Unlock()
	closed := func(other net.Conn) bool { return reflect.TypeOf(conn).Comparable() && other == conn }
	maps.DeleteFunc(w.conns.conns, func(_ connKey, other net.Conn) bool { return closed(other) })
	maps.DeleteFunc(w.conns.unused, func(_ int32, other net.Conn) bool { return closed(other) })
}

func (w *groupWatch) written(to kgo.BrokerMetadata, key kmsg.Key) {
	w.mu.Lock()
	defer w.mu.Unlock()
	watch := &w.conns
	broker := to.NodeID
	on, ok := connOf(broker, key)
	if conn := watch.unused[broker]; ok && conn != nil && watch.conns[on] == nil { // otherwise it was for a canceled request
		watch.conns[on] = conn
	}
	delete(watch.unused, broker)
	if kgox.IsMembershipRequest(key) {
		watch.key = key
		watch.conn = watch.conns[on]
		watch.written = time.Now()
		watch.probed = false
	}
}

func (w *groupWatch) finished(broker int32, key kmsg.Key, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err == nil && w.hung.ID == broker { // it is only slow
		w.hung = Broker{}
	}
	if watch := &w.conns; key == watch.key && watch.conn != nil { // it was not interrupted
		watch.conn, watch.repeats = nil, 0
	}
}

// repeatOverdue interrupts an overdue request, if kgo will retry it. Otherwise the member would lose its
// partitions, although the request may only be waiting.
func (c *Channel) repeatOverdue(co coordinator) {
	w := &c.watched
	w.mu.Lock()
	defer w.mu.Unlock()
	watch := &w.conns
	response := co.heartbeat
	carriesCommits := c.cfg.Commits && watch.key == kmsg.Heartbeat // nothing would repair a commit that arrives after its retry
	if watch.conn == nil || carriesCommits {
		return
	}
	minWait := c.settings.Session / 3 << min(watch.repeats, 8)
	if !c.cfg.Commits && response.sent.Before(watch.written) && co.pending == 0 {
		response = co.handshake
		if !watch.probed && time.Since(watch.written) >= minWait {
			watch.probed = c.spawn(func() { c.probeCoordinator(co.broker) })
		}
	}
	// A slow coordinator needs time for the other members' requests, and for a new handshake.
	late := minWait + 4*response.took
	if time.Since(watch.written) < late || response.sent.Sub(watch.written) < min(late/2, minWait) {
		return
	}
	tries := watch.repeats + 2 // allows for one failure of another kind
	backoff := kgox.Value[func(int) time.Duration](c.client, kgo.RetryBackoffFn)(tries)
	if c.cfg.Settings.Group != "" || kgox.WouldRetry(c.client, int16(watch.key), tries, time.Since(w.settled)+backoff) {
		kgox.Interrupt(watch.conn)
		watch.conn = nil
		watch.repeats++
	}
}

func (c *Channel) probeCoordinator(b Broker) {
	began := time.Now()
	if c.accepts(b) {
		c.update(func(co *coordinator) { co.handshake = roundTrip{began, time.Since(began)} })
	}
}
