package kgox

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// errAbandoned wraps net.ErrClosed, so that kgo retries the request.
var errAbandoned = fmt.Errorf("the broker does not respond and is no longer the group coordinator: %w", net.ErrClosed)

// errPeerClosed replaces io.EOF. kgo takes an EOF early in a connection for wrong TLS or SASL settings
// and gives up, but a TCP proxy whose broker is restarting closes connections too.
var errPeerClosed = fmt.Errorf("EOF: the broker or a proxy closed the connection: %w", net.ErrClosed)

// connections are a client's connections by broker address, so that those to a broker that hangs
// can be closed. The zero value is ready to use.
type connections struct {
	// retriesEOF reports whether the client's settings are known to work; nil for never. Unlike
	// kgo.AlwaysRetryEOF, it lets wrong settings fail at once and with kgo's advice.
	retriesEOF func() bool

	mu        sync.Mutex
	addresses map[string]*brokerAddress
}

type brokerAddress struct {
	ctx          context.Context // canceled when the address is abandoned
	cancel       context.CancelFunc
	refusedUntil time.Time
}

// use returns the context of a new connection to address.
func (c *connections) use(address string) context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	a := c.addresses[address]
	if a == nil || a.ctx.Err() != nil && !time.Now().Before(a.refusedUntil) {
		a = new(brokerAddress)
		a.ctx, a.cancel = context.WithCancel(context.Background())
		if c.addresses == nil {
			c.addresses = make(map[string]*brokerAddress)
		}
		c.addresses[address] = a
	}
	return a.ctx
}

// abandon closes the connections to address, and refuses new ones for the given time.
func (c *connections) abandon(address string, refuse time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if a := c.addresses[address]; a != nil {
		a.refusedUntil = time.Now().Add(refuse)
		a.cancel()
	}
}

// refuses reports whether new connections to address are refused.
func (c *connections) refuses(address string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	a := c.addresses[address]
	return a != nil && time.Now().Before(a.refusedUntil)
}

// track returns a dialer whose connections abandon can close.
func (c *connections) track(dial DialFunc) DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		used := c.use(address)
		if used.Err() == nil {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			defer context.AfterFunc(used, cancel)()
			conn, err := dial(ctx, network, address)
			if err == nil {
				return &brokerConn{Conn: conn, of: c, used: used, untrack: context.AfterFunc(used, func() { conn.Close() })}, nil
			}
			if used.Err() == nil {
				if c.isRetriedEOF(err) { // in the TLS handshake
					err = asTemporary(&net.OpError{Op: "dial", Net: network, Err: errPeerClosed})
				}
				return nil, err
			}
		}
		return nil, asTemporary(&net.OpError{Op: "dial", Net: network, Err: errAbandoned})
	}
}

func (c *connections) isRetriedEOF(err error) bool {
	return c.retriesEOF != nil && errors.Is(err, io.EOF) && c.retriesEOF()
}

// A brokerConn is a connection that can be abandoned, and on which a Member observes its group requests.
type brokerConn struct {
	net.Conn
	of      *connections
	used    context.Context
	untrack func() bool
	tap     atomic.Pointer[groupTap] // nil during the handshake, and in other clients than a Member's
}

func (c *brokerConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if tap := c.tap.Load(); tap != nil {
		if tap.read(p[:n]); err != nil {
			tap.fail(err)
		}
	}
	return n, c.explain(err)
}

func (c *brokerConn) Write(p []byte) (n int, err error) {
	if tap := c.tap.Load(); tap != nil {
		n, err = tap.write(c.Conn, p)
	} else {
		n, err = c.Conn.Write(p)
	}
	return n, c.explain(err)
}

func (c *brokerConn) Close() error {
	c.untrack()
	if tap := c.tap.Load(); tap != nil {
		tap.fail(net.ErrClosed)
	}
	return c.Conn.Close()
}

func (c *brokerConn) explain(err error) error {
	switch {
	case err == nil:
	case c.used.Err() != nil:
		return errAbandoned
	case c.of.isRetriedEOF(err):
		return errPeerClosed
	}
	return err
}
