// Package sockstest is a SOCKS5 server (RFC 1928 and 1929) for tests.
package sockstest

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
)

// A Proxy serves CONNECT requests. Do not change its fields once it serves.
type Proxy struct {
	// Hosts maps the host:port that a client requests to the address to dial. Other addresses are unreachable.
	Hosts map[string]string
	// Dial connects to the addresses in Hosts; nil means TCP. Its context ends when the client hangs up.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Login, unless it is empty, is the user:password that clients need.
	Login string
	// LikeSSH closes the connection instead of reporting an unreachable address, as OpenSSH does.
	LikeSSH bool

	mu        sync.Mutex
	requested []string
}

// Requested returns the distinct addresses that clients have requested, sorted.
func (p *Proxy) Requested() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Compact(slices.Sorted(slices.Values(p.requested)))
}

// Serve handles a client until either side closes its connection.
func (p *Proxy) Serve(conn net.Conn) {
	defer conn.Close()
	c := client{conn}
	if !p.admit(c) {
		return
	}
	address := c.request()
	if address == ":0" { // the client has hung up
		return
	}
	p.mu.Lock()
	p.requested = append(p.requested, address)
	p.mu.Unlock()

	ctx, hangUp := context.WithCancel(context.Background())
	sent, send := io.Pipe()
	defer sent.Close()
	go func() {
		defer hangUp()
		defer send.Close()
		_, _ = io.Copy(send, conn)
	}()
	target := p.connect(ctx, address)
	if target == nil {
		if !p.LikeSSH {
			c.write(5, 4, 0, 1, 0, 0, 0, 0, 0, 0) // host unreachable
		}
		return
	}
	c.write(5, 0, 0, 1, 0, 0, 0, 0, 0, 0)
	go func() {
		defer target.Close()
		_, _ = io.Copy(target, sent)
	}()
	_, _ = io.Copy(conn, target)
}

// admit responds to the greeting and the login.
func (p *Proxy) admit(c client) bool {
	const noLogin, withLogin, noMethod = 0, 2, 0xff
	c.read(1)
	methods := c.field()
	if p.Login == "" {
		c.write(5, noLogin)
		return true
	}
	if !slices.Contains(methods, withLogin) {
		c.write(5, noMethod)
		return false
	}
	c.write(5, withLogin)
	c.read(1)
	user, password := c.field(), c.field()
	if string(user)+":"+string(password) != p.Login {
		c.write(1, 1)
		return false
	}
	c.write(1, 0)
	return true
}

// connect returns nil if the address is unreachable.
func (p *Proxy) connect(ctx context.Context, address string) net.Conn {
	resolved, known := p.Hosts[address]
	if !known {
		return nil
	}
	dial := p.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	conn, err := dial(ctx, "tcp", resolved)
	if err != nil {
		return nil
	}
	return conn
}

// A client reads zeros once its connection has failed, so that the handshake needs no error checks.
type client struct{ conn net.Conn }

func (c client) read(n int) []byte {
	data := make([]byte, n)
	_, _ = io.ReadFull(c.conn, data)
	return data
}

func (c client) field() []byte { return c.read(int(c.read(1)[0])) }

func (c client) write(data ...byte) { _, _ = c.conn.Write(data) }

// request returns the address of a CONNECT request.
func (c client) request() string {
	const ipv4, ipv6 = 1, 4
	var host string
	switch c.read(4)[3] {
	case ipv4:
		host = netip.AddrFrom4([4]byte(c.read(4))).String()
	case ipv6:
		host = netip.AddrFrom16([16]byte(c.read(16))).String()
	default:
		host = string(c.field())
	}
	port := binary.BigEndian.Uint16(c.read(2))
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}
