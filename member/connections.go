package member

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"
)

// errAbandoned wraps net.ErrClosed, so that kgo retries the request.
var errAbandoned = fmt.Errorf("the broker does not respond and is no longer the group coordinator: %w", net.ErrClosed)

// connections are a client's connections by broker address, so that those to a broker that hangs
// can be closed. The zero value is ready to use.
type connections struct {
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
func (c *connections) track(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		used := c.use(address)
		if used.Err() == nil {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			defer context.AfterFunc(used, cancel)()
			conn, err := dial(ctx, network, address)
			if err == nil {
				return &trackedConn{Conn: conn, used: used, untrack: context.AfterFunc(used, func() { conn.Close() })}, nil
			}
			if used.Err() == nil {
				return nil, err
			}
		}
		return nil, asPassing(&net.OpError{Op: "dial", Net: network, Err: errAbandoned})
	}
}

type trackedConn struct {
	net.Conn
	used    context.Context
	untrack func() bool
}

func (c *trackedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	return n, c.explain(err)
}

func (c *trackedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	return n, c.explain(err)
}

func (c *trackedConn) Close() error {
	c.untrack()
	return c.Conn.Close()
}

func (c *trackedConn) explain(err error) error {
	if err != nil && c.used.Err() != nil {
		return errAbandoned
	}
	return err
}
