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
		if c.hasDropped(b) && confirm() {
			c.line(Cluster, b).interrupt()
		}
	})
}

// hasDropped reports whether the channel's open connection to b gets no response, although a later one does.
func (c *Channel) hasDropped(b Broker) bool {
	l, began := c.line(Cluster, b), time.Now()
	old := l.conn()
	silent := func() bool {
		read, ok := kgox.LastRead(*old)
		return ok && read.Before(began) && l.conn() == old
	}
	if old == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(c.client.Context(), probeTimeout)
	defer cancel()
	_, _ = l.send(ctx, kgox.MetadataRequest()) // it stays in flight after the timeout
	return silent() && c.accepts(b) && silent()
}

// accepts reports whether a new connection to b completes its handshake. The open ones may all be dropped.
func (c *Channel) accepts(b Broker) bool {
	k, err := c.newLine(Cluster, b).newLink()
	if err != nil {
		return false
	}
	defer k.Close()
	return k.connect() == nil
}
