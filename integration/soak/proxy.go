package soak

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/groupkit/groupkit/integration/internal/harness"
)

// A proxy carries all broker connections of one process, and can be partitioned. During a partition
// no data passes, no connection closes, and new connections hang. Held data is delivered when the
// partition heals.
type proxy struct {
	listener net.Listener
	running  sync.WaitGroup

	mu          sync.Mutex
	healed      *sync.Cond
	partitioned bool
	closed      bool
	open        map[net.Conn]bool
}

func newProxy(t *testing.T) *proxy {
	t.Helper()
	n := &proxy{open: make(map[net.Conn]bool)}
	n.healed = sync.NewCond(&n.mu)
	n.listener = harness.ServeConns(t, &n.running, n.forward)
	return n
}

func (n *proxy) close() {
	n.mu.Lock()
	n.closed = true
	for conn := range n.open {
		conn.Close()
	}
	n.healed.Broadcast()
	n.mu.Unlock()
	n.listener.Close()
	n.running.Wait()
}

func (n *proxy) setPartitioned(cut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.partitioned = cut
	n.healed.Broadcast()
}

// pass blocks during a partition, and reports whether the proxy is still open.
func (n *proxy) pass() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	for n.partitioned && !n.closed {
		n.healed.Wait()
	}
	return !n.closed
}

// track registers a connection for close.
func (n *proxy) track(conn net.Conn) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		conn.Close()
		return false
	}
	n.open[conn] = true
	return true
}

// forward serves one connection, whose first line is the target address.
func (n *proxy) forward(conn net.Conn) {
	defer conn.Close()
	if !n.track(conn) {
		return
	}
	in := bufio.NewReader(conn)
	target, err := in.ReadString('\n')
	if err != nil || !n.pass() {
		return
	}
	broker, err := net.Dial("tcp", strings.TrimSpace(target))
	if err != nil {
		return
	}
	defer broker.Close()
	if !n.track(broker) {
		return
	}
	var back sync.WaitGroup
	back.Go(func() {
		n.copy(conn, broker)
		conn.Close()
	})
	n.copy(broker, in)
	broker.Close()
	back.Wait()
}

func (n *proxy) copy(to io.Writer, from io.Reader) {
	buffer := make([]byte, 64<<10)
	for {
		size, err := from.Read(buffer)
		if size > 0 {
			if !n.pass() {
				return
			}
			if _, err := to.Write(buffer[:size]); err != nil {
				return
			}
		}
		if err != nil {
			return
		}
	}
}

// proxyDialer returns a kgo dialer that connects through the proxy at address.
func proxyDialer(address string) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, protocol, target string) (net.Conn, error) {
		conn, err := (&net.Dialer{}).DialContext(ctx, protocol, address)
		if err != nil {
			return nil, err
		}
		if _, err := fmt.Fprintln(conn, target); err != nil {
			conn.Close()
			return nil, err
		}
		return conn, nil
	}
}
