package channel

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
)

// probeTimeout is how long Probe waits for a response on the open connection.
const probeTimeout = time.Second

// Probe tests in the background whether the channel's connection to a broker was silently dropped. If so, it calls
// confirm, and replaces the connection if that returns true.
func (c *Channel) Probe(broker kgo.BrokerMetadata, confirm func() bool) {
	b := brokerAt(broker.NodeID, broker.Host, broker.Port)
	c.spawn(func() {
		conn := c.pool(b).oldest()
		if c.hasDropped(conn) && confirm() {
			conn.interrupt()
		}
	})
}

// hasDropped reports whether conn's socket gets no response, although the broker accepts a new connection.
func (c *Channel) hasDropped(conn *brokerConn) bool {
	began := time.Now()
	old := conn.socket()
	silent := func() bool {
		read, ok := kgox.LastRead(*old)
		return ok && read.Before(began) && conn.socket() == old
	}
	if old == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(c.client.Context(), probeTimeout)
	defer cancel()
	_, _ = c.Send(ctx, Normal, conn.broker, kgox.MetadataRequest()) // it stays in flight after the timeout
	return silent() && c.accepts(conn.broker) && silent()
}

// accepts reports whether a new connection to b completes its handshake. The open ones may all be dropped.
func (c *Channel) accepts(b Broker) bool {
	client := openBrokerClient(c, b)
	if client == nil {
		return false
	}
	client.Close()
	return true
}

// Accepts reports whether a new connection to a broker completes its handshake and login before ctx is canceled.
func (c *Channel) Accepts(ctx context.Context, broker kgo.BrokerMetadata) bool {
	result := make(chan bool, 1)
	if !c.spawn(func() { result <- c.accepts(brokerAt(broker.NodeID, broker.Host, broker.Port)) }) {
		return false
	}
	select {
	case accepted := <-result:
		return accepted
	case <-ctx.Done():
		return false
	}
}
