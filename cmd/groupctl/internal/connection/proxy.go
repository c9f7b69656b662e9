package connection

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/proxy"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/internal/kgox"
)

const proxyFormat = "socks5://[user:password@]host:port"

// parseProxy validates --proxy. The error omits the value, which can contain a password.
func parseProxy(value string) (*url.URL, error) {
	invalid := exit.Usagef("invalid --proxy: use %s, and percent-encode special characters in the user and password", proxyFormat)
	server, err := url.Parse(strings.TrimSuffix(value, "/"))
	if err != nil {
		return nil, invalid
	}
	isSOCKS := server.Scheme == "socks5" || server.Scheme == "socks5h"
	// An unescaped /, ? or # in a password ends the host early.
	endsAtPort := server.Port() != "" && server.Path+server.RawQuery+server.Fragment == ""
	if !isSOCKS || !endsAtPort || !isAddress(server.Host) {
		return nil, invalid
	}
	return server, nil
}

// throughProxy returns a dialer that connects only to a SOCKS5 server, which resolves the address. It warns if the
// server is silent for longer than patience, because kgo drops the dial error of a request that has timed out.
func (c *Connector) throughProxy(server *url.URL, direct kgox.DialFunc, patience time.Duration) kgox.DialFunc {
	warn := sync.OnceFunc(func() {
		fmt.Fprintf(c.deps.Stderr, "groupctl: warning: the proxy at %s failed to respond; check --proxy\n", server.Host)
	})
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		start := time.Now()
		t := &tunnel{direct: direct}
		socks, err := proxy.FromURL(server, t)
		if err != nil {
			return nil, err
		}
		_, err = socks.(proxy.ContextDialer).DialContext(ctx, network, address)
		switch {
		case err == nil:
			return t.Conn, nil
		case t.requested:
			return nil, fmt.Errorf("the proxy at %s cannot reach %s: %w", server.Host, address, asDialError(ctx, network, err))
		case time.Since(start) > patience:
			warn()
		}
		return nil, fmt.Errorf("the proxy at %s failed: %w", server.Host, asDialError(ctx, network, err))
	}
}

// asDialError converts an error of the SOCKS5 client to one that kgo and the Inspector treat as a failed dial. It
// wraps no EOF or reset, which they would blame on the broker's TLS or SASL settings.
func asDialError(ctx context.Context, network string, cause error) error {
	for errors.Unwrap(cause) != nil {
		cause = errors.Unwrap(cause)
	}
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		cause = ctx.Err()
	case os.IsTimeout(cause):
		cause = os.ErrDeadlineExceeded
	case errors.Is(cause, io.EOF):
		cause = errors.New("closed by the proxy")
	default:
		cause = errors.New(strings.TrimPrefix(cause.Error(), "unknown error "))
	}
	return &net.OpError{Op: "dial", Net: network, Err: cause}
}

// A tunnel is the connection to the proxy during the handshake. It shows whose failure an error is, which the error
// cannot: ssh reports an unreachable address only by closing the connection.
type tunnel struct {
	net.Conn
	direct    kgox.DialFunc
	requested bool // the proxy has accepted the client, and was sent the address
}

// Dial implements [proxy.Dialer].
func (t *tunnel) Dial(network, address string) (net.Conn, error) {
	return t.DialContext(context.Background(), network, address)
}

// DialContext implements [proxy.ContextDialer].
func (t *tunnel) DialContext(ctx context.Context, network, address string) (_ net.Conn, err error) {
	t.Conn, err = t.direct(ctx, network, address)
	return t, err
}

func (t *tunnel) Write(message []byte) (int, error) {
	// The greeting is shorter than a request (RFC 1928), and the login has version 1 (RFC 1929).
	t.requested = len(message) > 4 && message[0] == 5
	return t.Conn.Write(message)
}
