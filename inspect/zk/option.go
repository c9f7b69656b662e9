package zk

import (
	"context"
	"crypto/tls"
	"net"
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
)

// Option configures the ZooKeeper connection. The default is plaintext without authentication.
type Option func(*options)

type options struct {
	dialer kgox.DialFunc
	tls    *tls.Config // nil for plaintext
	digest []byte      // user:password, or nil for no authentication
}

func optionsFrom(given []Option) options {
	o := options{dialer: new(net.Dialer).DialContext}
	for _, option := range given {
		option(&o)
	}
	return o
}

// TLS connects to ZooKeeper's secureClientPort with TLS, as brokers do with
// zookeeper.ssl.client.enable. Servers require a client certificate by default (ssl.clientAuth). If
// config has no ServerName, the server's certificate must match the dialed host. A nil config is
// the same as an empty [tls.Config].
func TLS(config *tls.Config) Option {
	if config == nil {
		config = &tls.Config{}
	}
	return func(o *options) { o.tls = config.Clone() }
}

// Digest authenticates with ZooKeeper's "digest" scheme, for servers that require it for reads
// (enforce.auth.schemes, or custom ACLs). The password is sent in cleartext, so use [TLS] too.
// ZooKeeper accepts any credentials, so a wrong password shows only as a denied read.
func Digest(user, password string) Option {
	return func(o *options) { o.digest = []byte(user + ":" + password) }
}

// Dialer opens the connections with dial instead of a [net.Dialer], for example through a proxy. dial must not be
// nil. It gets each server's host:port unresolved, and must return when ctx is done. [TLS] is applied to the
// connections that it returns.
func Dialer(dial func(ctx context.Context, network, address string) (net.Conn, error)) Option {
	return func(o *options) { o.dialer = dial }
}

// dial connects, including any TLS handshake, before until and while ctx is not
// done.
func (o *options) dial(ctx context.Context, network, address string, until time.Time) (net.Conn, error) {
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	if o.tls == nil {
		return o.dialer(ctx, network, address)
	}
	return kgox.OverTLS(o.dialer, o.tls.Clone)(ctx, network, address)
}

// transport describes the connection type for error messages.
func (o *options) transport() string {
	if o.tls == nil {
		return "in plaintext"
	}
	return "with TLS"
}
