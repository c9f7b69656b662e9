package channel

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// kgo looks a coordinator up again only if it refuses a connection, returns NOT_COORDINATOR or leaves the
// metadata. A frozen broker accepts connections and returns nothing, and kgo refreshes metadata every five
// minutes. So while the coordinator is silent, the channel asks other brokers whether it has moved.

// A groupWatch follows kgo's group requests.
type groupWatch struct {
	mu sync.Mutex
	groupRequests
	conns   kgoConns
	awaited awaitedRequest
}

type groupRequests struct {
	broker   Broker // where the last one went; zero before the first
	status   requestStatus
	statusAt time.Time
	movedAt  time.Time

	// retriesFrom is when one last got a response that kgo does not retry. kgo's retry timeout for the current
	// request cannot have started earlier.
	retriesFrom time.Time

	// hung is the broker at which a handshake timed out while no group request was in flight, so the next may be
	// waiting for it. It is zero again once a group request is sent, the broker responds, or kgo was redirected.
	hung Broker
}

// requestStatus is the state of the latest group request.
type requestStatus int

const (
	requestCompleted requestStatus = iota
	requestInFlight
	requestFailed
)

func (w *groupWatch) update(f func(*groupRequests)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f(&w.groupRequests)
}

func (w *groupWatch) start() {
	w.update(func(g *groupRequests) { g.statusAt, g.retriesFrom = time.Now(), time.Now() })
}

func (w *groupWatch) written(to kgo.BrokerMetadata, key kmsg.Key) {
	w.mu.Lock()
	defer w.mu.Unlock()
	conn := w.conns.claim(to.NodeID, key)
	if kgox.IsMembershipRequest(key) {
		w.awaited = awaitedRequest{key: key, conn: conn, written: time.Now(), repeats: w.awaited.repeats}
	}
}

func (w *groupWatch) finished(broker int32, key kmsg.Key, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err == nil && w.hung.ID == broker { // it is only slow
		w.hung = Broker{}
	}
	endedByItself := key == w.awaited.key && w.awaited.isInFlight()
	if endedByItself {
		w.awaited = awaitedRequest{}
	}
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (c *Channel) OnBrokerConnect(broker kgo.BrokerMetadata, took time.Duration, conn net.Conn, err error) {
	c.seeds.connected(broker.NodeID, conn, err)
	w := &c.watched
	w.mu.Lock()
	defer w.mu.Unlock()
	if err == nil {
		w.conns.opened(broker.NodeID, conn)
	}
	// Kafka's handshake has a connection, and a timeout of its own. A TLS handshake ends with the dialer's
	// context. So do the dials of throughKgo, but after one period.
	handshakeTimedOut := kgox.IsTimeout(err) && (conn != nil || took >= 2*c.period)
	isSeed := broker.NodeID < 0
	if handshakeTimedOut && !isSeed && !w.awaited.isInFlight() {
		w.hung = brokerAt(broker.NodeID, broker.Host, broker.Port)
	}
}

// OnBrokerDisconnect implements kgo.HookBrokerDisconnect.
func (c *Channel) OnBrokerDisconnect(_ kgo.BrokerMetadata, conn net.Conn) {
	w := &c.watched
	w.mu.Lock()
	defer w.mu.Unlock()
	w.conns.closed(conn)
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (c *Channel) OnBrokerWrite(broker kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	c.watched.written(broker, kmsg.Key(key))
	if !c.cfg.Tapped && kgox.IsMembershipRequest(kmsg.Key(key)) {
		c.Sending(broker, kmsg.Key(key))
	}
}

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (c *Channel) OnBrokerE2E(broker kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	c.watched.finished(broker.NodeID, kmsg.Key(key), e2e.Err())
	if kmsg.Key(key) == kmsg.Metadata {
		c.topics.invalidate()
	}
	if !c.cfg.Tapped && kgox.IsMembershipRequest(kmsg.Key(key)) {
		c.Finished(kgox.GroupResponse{Failure: e2e.Err()})
	}
}

// Sending records that kgo sends a group request to broker.
func (c *Channel) Sending(broker kgo.BrokerMetadata, key kmsg.Key) {
	to := brokerAt(broker.NodeID, broker.Host, broker.Port)
	moved := false
	c.watched.update(func(g *groupRequests) {
		g.hung = Broker{}
		moved = to != g.broker
		if moved {
			g.broker, g.movedAt = to, time.Now()
		}
		if g.status == requestCompleted {
			g.status, g.statusAt = requestInFlight, time.Now()
		}
	})
	if moved {
		c.found(to, nil)
	}
	firstHeartbeat := moved && key != kmsg.JoinGroup
	awaitsAssignment := key == kmsg.SyncGroup || firstHeartbeat
	if c.cfg.Leased && awaitsAssignment {
		c.Coordinator(Urgent).Prepare()
	}
}

// Finished records the outcome of a group request of kgo.
func (c *Channel) Finished(resp kgox.GroupResponse) {
	var working Broker
	c.watched.update(func(g *groupRequests) {
		switch now := time.Now(); {
		case resp.Failure != nil:
			g.status, g.movedAt = requestFailed, now
		case isCoordinatorError(resp.Refusal):
			g.status = requestCompleted
			g.statusAt = now
			g.movedAt = now
		default:
			g.status = requestCompleted
			g.statusAt = now
			g.retriesFrom = now
			working = g.broker
		}
	})
	if resp.Throttled {
		c.update(func(co *coordinator) { co.throttled = time.Now() })
	}
	if working != (Broker{}) { // a lookup may have reached a broker with old metadata
		c.found(working, nil)
	}
}

// Unreachable records a failed connection to a broker. A group request may have been waiting for it.
func (c *Channel) Unreachable(broker int32) {
	c.watched.update(func(g *groupRequests) {
		if g.broker != (Broker{}) && g.broker.ID == broker {
			g.status, g.movedAt = requestFailed, time.Now()
		}
	})
}

// LastMove returns when a group request last went to another broker, failed as it does when the
// broker restarts, or got a coordinator error. A coordinator restarts all sessions when it loads the
// group, and cannot expire one while its writes time out.
func (c *Channel) LastMove() (at time.Time) {
	c.watched.update(func(g *groupRequests) { at = g.movedAt })
	return at
}

// watch runs until the client is closed, which includes its LeaveGroup.
func (c *Channel) watch() {
	s := c.settings
	ticker := time.NewTicker(c.period)
	defer ticker.Stop()
	var refreshed Broker // the coordinator at the last refresh, before kgo's first group request
	for {
		select {
		case <-c.client.Context().Done():
			return
		case <-ticker.C:
		case <-c.moved:
		}
		var g groupRequests
		var co coordinator
		c.watched.update(func(now *groupRequests) { g = *now })
		c.update(func(now *coordinator) { co = *now })
		c.repeatOverdue(co)

		// Hooks do not see a request that waits for a connection, so long silence counts too.
		silent := time.Since(g.statusAt)
		overdue := g.status == requestInFlight && silent >= c.period
		stuck := g.status == requestFailed || overdue || silent >= max(s.Session/3, s.Pace())+c.period
		sinceResponse := time.Since(co.responded)
		channelWaits := co.pending > 0 && min(time.Since(co.pendingSince), sinceResponse) >= c.period
		kgoWaits := stuck && sinceResponse >= s.Pace()+c.period
		mayHaveMoved := channelWaits || kgoWaits
		if mayHaveMoved && !co.lookedUp.IsZero() && time.Since(co.lookedUp) >= c.period/2 {
			xsync.Signal(c.lookups)
		}
		switch {
		case !stuck || co.broker == (Broker{}):
		case g.hung != (Broker{}) && g.hung != co.broker:
			c.watched.update(func(now *groupRequests) { now.hung = Broker{} })
			c.redirect(g.hung)
		case co.broker == g.broker:
		case g.broker == (Broker{}):
			if refreshed != co.broker && c.refreshBrokers() {
				refreshed = co.broker
			}
		case g.status != requestCompleted || time.Since(co.since) < s.Session: // otherwise kgo is merely idle
			c.redirect(g.broker)
		}
	}
}

// redirect moves kgo off a former coordinator. If that responds, kgo finds out by itself.
func (c *Channel) redirect(former Broker) {
	ctx, cancel := context.WithTimeout(c.client.Context(), c.period)
	defer cancel()
	if !c.Connections.Refuses(former.Address) {
		if _, err := c.Send(ctx, Urgent, former, kgox.MetadataRequest()); err != nil {
			// For long enough that kgo does not pick this broker for its own lookup.
			c.Connections.Abandon(former.Address, 3*c.period)
			// A retriable request that fails to dial clears kgo's cached coordinator. KIP-848 heartbeats are not retriable.
			c.throughKgo(c.client.Broker(int(former.ID)).RetriableRequest)
		}
	}
	c.refreshBrokers()
}

// refreshBrokers has kgo drop the brokers that have left the cluster, and learn new addresses.
func (c *Channel) refreshBrokers() bool { return c.throughKgo(c.client.Request) }

// throughKgo sends a Metadata request for its effect on kgo, and reports whether it got a response.
// kgo may pick the broker that hangs, so the timeout is short.
func (c *Channel) throughKgo(send func(context.Context, kmsg.Request) (kmsg.Response, error)) bool {
	ctx, cancel := context.WithTimeout(c.client.Context(), c.period)
	defer cancel()
	_, err := kgox.Await(ctx, func(ctx context.Context) (kmsg.Response, error) { return send(ctx, kgox.MetadataRequest()) })
	return err == nil
}
