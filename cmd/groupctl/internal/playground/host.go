package playground

import (
	"context"
	"net"
	"sync"

	"github.com/groupkit/groupkit/internal/emulator"
)

// A host is the machine of one member. It can be disconnected from the network.
type host struct {
	dial Dialer

	mu           sync.Mutex
	disconnected bool
	conns        []net.Conn
}

// Dial connects to a broker, unless the host is disconnected.
func (h *host) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := h.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.disconnected {
		conn.Close()
		return nil, emulator.ErrRefused
	}
	h.conns = append(h.conns, conn)
	return conn, nil
}

// disconnect closes the host's connections and refuses new ones.
func (h *host) disconnect() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, conn := range h.conns {
		conn.Close()
	}
	h.disconnected, h.conns = true, nil
}

func (h *host) reconnect() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.disconnected = false
}
