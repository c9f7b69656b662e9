package zk

import (
	"context"
	"crypto/tls"
	"net"
	"time"
)

// Option configures the ZooKeeper connection. The default is plaintext without authentication.
type Option func(*options)

type options struct {
	tls    *tls.Config // nil for plaintext
	digest []byte      // user:password, or nil for no authentication
}

func optionsFrom(given []Option) options {
	var o options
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

// dial connects, including any TLS handshake, before until and while ctx is not
// done.
func (o *options) dial(ctx context.Context, network, address string, until time.Time) (net.Conn, error) {
	dialer := &net.Dialer{Deadline: until}
	if o.tls == nil {
		return dialer.DialContext(ctx, network, address)
	}
	secured := tls.Dialer{NetDialer: dialer, Config: o.tls}
	return secured.DialContext(ctx, network, address)
}

// transport describes the connection type for error messages.
func (o *options) transport() string {
	if o.tls == nil {
		return "in plaintext"
	}
	return "with TLS"
}
