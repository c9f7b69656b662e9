package channel

import (
	"maps"
	"net"
	"sync"

	"github.com/groupkit/groupkit/internal/kgox"
)

// seedConns are kgo's connections to seed brokers. kgo rarely needs them after its first request, but keeps them
// for up to twice kgo.ConnIdleTimeout. Closing them makes up for the channel's connection at a connection limit.
// The zero value is ready to use.
type seedConns struct {
	mu     sync.Mutex
	latest map[int32]net.Conn // by broker ID; they may be closed
}

// connected takes the result of each of kgo's handshakes.
func (s *seedConns) connected(broker int32, conn net.Conn, err error) {
	switch {
	case broker >= 0:
		s.makeRoom(err)
	case err == nil:
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.latest == nil {
			s.latest = make(map[int32]net.Conn)
		}
		s.latest[broker] = conn
	}
}

// makeRoom closes the idle connections if err indicates a connection limit. A seed's address does not show which
// broker it leads to.
//
// Kafka closes a connection beyond max.connections.per.ip, but leaves one beyond max.connections unaccepted until it
// times out. Closing earlier would cost a broker that is only slow another handshake.
func (s *seedConns) makeRoom(err error) {
	if !kgox.IsConnectionLimit(err) && !kgox.IsTimeout(err) {
		return
	}
	s.mu.Lock()
	conns := maps.Clone(s.latest) // closing a TLS connection can block
	s.mu.Unlock()
	for _, conn := range conns {
		kgox.CloseIfIdle(conn)
	}
}
