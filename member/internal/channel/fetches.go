package channel

import (
	"context"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
)

// kgo waits 10 s for a fetch on a silently dropped connection. An overdue fetch alone proves nothing, because the
// broker's disk may be busy, and a slow broker or network would also delay a new connection. So the fetch is
// repeated only if another old connection to its broker is silent too, while a new one works.

const (
	fetchPatience = time.Second      // beyond kgo.FetchMaxWait, and for the old connection
	recheckAfter  = 10 * time.Second // limits the requests and dials on a slow broker
)

// A fetchWatch follows kgo's fetches from one broker. The groupWatch's lock guards it.
type fetchWatch struct {
	to      kgo.BrokerMetadata
	conn    net.Conn // of the fetch in flight, or nil
	written time.Time
	checked time.Time
}

// silence returns how long the fetch in flight has received nothing, or zero if that is unknown.
func (f *fetchWatch) silence() time.Duration {
	if read, ok := kgox.LastRead(f.conn); ok {
		return min(time.Since(read), time.Since(f.written))
	}
	return 0
}

// checkFetches probes the brokers of overdue fetches, in the background.
func (c *Channel) checkFetches() {
	w, overdue := &c.watched, kgox.Value[time.Duration](c.client, kgo.FetchMaxWait)+fetchPatience
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, f := range w.conns.fetches {
		if f.silence() < overdue || time.Since(f.checked) < recheckAfter {
			continue
		}
		began, b := time.Now(), brokerAt(id, f.to.Host, f.to.Port)
		f.checked = began
		c.spawn(func() {
			if !c.hasDropped(b) {
				return
			}
			w.mu.Lock()
			conn, dropped := f.conn, f.silence() >= overdue+time.Since(began)
			w.mu.Unlock()
			if dropped {
				kgox.Dropped(conn, began.Add(-fetchPatience))
				c.line(Cluster, b).interrupt()
			}
		})
	}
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
	ctx, cancel := context.WithTimeout(c.client.Context(), fetchPatience)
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
