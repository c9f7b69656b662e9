package fetch

import (
	"net"
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/channel"
)

// kgo waits 10 s for a fetch on a silently dropped connection. An overdue fetch alone proves nothing, because the
// broker's disk may be busy, and a slow broker or network would also delay a new connection. So the fetch is
// repeated only if another old connection to its broker is silent too, while a new one works.

const (
	overdueAfter  = time.Second      // beyond kgo.FetchMaxWait
	probeInterval = 10 * time.Second // limits the requests and dials on a slow broker
)

// repeatDropped makes kgo repeat the fetches on dropped connections.
func repeatDropped(h *Hook, ch *channel.Channel) {
	overdue := h.maxWait + overdueAfter
	for node, b := range h.snapshot() {
		if silence(b, ch.FetchConn(node)) < overdue || time.Since(b.probed) < probeInterval {
			continue
		}
		began := time.Now()
		h.update(node, func(b *broker, _ time.Time) { b.probed = began })
		ch.Probe(b.metadata, func() bool {
			conn := ch.FetchConn(node)
			dropped := silence(h.snapshot()[node], conn) >= overdue+time.Since(began)
			if dropped {
				kgox.Dropped(conn, began.Add(-overdueAfter))
			}
			return dropped
		})
	}
}

// silence returns how long the fetch in flight has received nothing, or zero if that is unknown.
func silence(b broker, conn net.Conn) time.Duration {
	read, known := kgox.LastRead(conn)
	if !known || !b.isFetching() {
		return 0
	}
	return min(time.Since(read), time.Since(b.sent))
}
