package kafkatest

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// outages tracks which brokers of a cluster refuse connections or hang.
type outages struct {
	mu      sync.Mutex
	refuse  map[string]bool
	hang    map[int32]bool // by node ID, because control functions do not see the address
	conns   map[*trackedConn]struct{}
	control sync.Once
}

// A trackedConn can be closed from outside, as if the broker had exited. It returns the errors of a
// real TCP connection, because kgo uses them to decide what to retry.
type trackedConn struct {
	net.Conn
	address string
	of      *outages
}

// Read implements net.Conn.
func (c *trackedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	return n, asReset("read", err)
}

// Write implements net.Conn.
func (c *trackedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	return n, asReset("write", err)
}

func asReset(op string, err error) error {
	if errors.Is(err, io.ErrClosedPipe) {
		return &net.OpError{Op: op, Net: "tcp", Err: os.NewSyscallError(op, syscall.ECONNRESET)}
	}
	return err
}

// Close implements net.Conn.
func (c *trackedConn) Close() error {
	c.of.mu.Lock()
	delete(c.of.conns, c)
	c.of.mu.Unlock()
	return c.Conn.Close()
}

// track dials address, unless it is refusing connections, and registers the connection.
func (o *outages) track(ctx context.Context, network, address string, dial func(context.Context, string, string) (net.Conn, error)) (net.Conn, error) {
	refused := &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
	o.mu.Lock()
	refuses := o.refuse[address]
	o.mu.Unlock()
	if refuses {
		return nil, refused
	}
	conn, err := dial(ctx, network, address)
	if err != nil {
		if ctx.Err() == nil { // mimic the kernel's error for a closed port
			err = refused
		}
		return nil, err
	}
	tracked := &trackedConn{&oneLeaderConn{Conn: conn}, address, o}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.conns == nil {
		o.conns = make(map[*trackedConn]struct{})
	}
	o.conns[tracked] = struct{}{}
	return tracked, nil
}

// cut closes the connections to these addresses.
func (o *outages) cut(addresses []string) {
	o.mu.Lock()
	var cut []*trackedConn
	for c := range o.conns {
		if slices.Contains(addresses, c.address) {
			cut = append(cut, c)
		}
	}
	o.mu.Unlock()
	for _, c := range cut {
		_ = c.Close()
	}
}

// addresses returns the addresses of the given nodes, or of all nodes if none are given.
func (c *Cluster) addresses(nodes []int32) []string {
	all := c.ListenAddrs()
	if len(nodes) == 0 {
		return all
	}
	some := make([]string, len(nodes))
	for i, node := range nodes {
		some[i] = all[node]
	}
	return some
}

// Refuse closes all connections to the given brokers (by default, all) and refuses new ones, as if
// they had crashed. The cluster still lists the brokers and elects no new leaders.
func (c *Cluster) Refuse(nodes ...int32) {
	addresses := c.addresses(nodes)
	c.outages.mu.Lock()
	if c.outages.refuse == nil {
		c.outages.refuse = make(map[string]bool)
	}
	for _, address := range addresses {
		c.outages.refuse[address] = true
	}
	c.outages.mu.Unlock()
	c.outages.cut(addresses)
}

// Hang makes the given brokers (by default, all) accept connections and requests but never respond,
// as if their processes were suspended.
func (c *Cluster) Hang(nodes ...int32) {
	o := &c.outages
	o.mu.Lock()
	if o.hang == nil {
		o.hang = make(map[int32]bool)
	}
	if len(nodes) == 0 {
		for node := range c.ListenAddrs() {
			o.hang[int32(node)] = true
		}
	}
	for _, node := range nodes {
		o.hang[node] = true
	}
	o.mu.Unlock()
	o.control.Do(func() {
		c.Control(func(kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			node := c.CurrentNode()
			o.mu.Lock()
			defer o.mu.Unlock()
			return nil, nil, o.hang[node]
		})
	})
}

// Recover ends all outages. If any broker was hanging, it closes all connections.
func (c *Cluster) Recover() {
	c.outages.mu.Lock()
	hung := len(c.outages.hang) > 0
	clear(c.outages.refuse)
	clear(c.outages.hang)
	c.outages.mu.Unlock()
	if hung {
		c.outages.cut(c.ListenAddrs())
	}
}
