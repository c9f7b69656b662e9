package cutover

import (
	"context"
	"net"
	"os"
	"sync"
	"syscall"
)

// bootstrapAlias is an address that a network resolves itself.
const bootstrapAlias = "kafka.invalid:9092"

// A network connects one group's members to the brokers. It has a bootstrap alias, like a DNS name, and can block a
// cluster without disturbing the other groups. Brokers advertise their own addresses.
type network struct {
	mu      sync.Mutex
	aliased string                // the address that the alias leads to
	blocked string                // the address that refuses connections, or ""
	conns   map[string][]net.Conn // by address
}

func newNetwork(aliased *site) *network {
	return &network{aliased: aliased.address(), conns: make(map[string][]net.Conn)}
}

func (n *network) dial(ctx context.Context, protocol, address string) (net.Conn, error) {
	address = n.resolve(address)
	conn, err := new(net.Dialer).DialContext(ctx, protocol, address)
	if err != nil {
		return nil, err
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	if address == n.blocked {
		conn.Close()
		return nil, &net.OpError{Op: "dial", Net: protocol, Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	n.conns[address] = append(n.conns[address], conn)
	return conn, nil
}

func (n *network) resolve(address string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if address == bootstrapAlias {
		return n.aliased
	}
	return address
}

// pointAliasAt changes where new connections to the alias lead.
func (n *network) pointAliasAt(s *site) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.aliased = s.address()
}

// block closes all connections to a site, and refuses new ones until unblock is called.
func (n *network) block(s *site) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.blocked = s.address()
	for _, conn := range n.conns[n.blocked] {
		conn.Close()
	}
	delete(n.conns, n.blocked)
}

func (n *network) unblock() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.blocked = ""
}
