package kgox

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
)

// OverTLS is [tls.Dialer] for any dialer. It calls newConfig for each connection, and may change the result.
// Without a ServerName, the certificate must match the host that is passed to dial.
func OverTLS(dial DialFunc, newConfig func() *tls.Config) DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		host, _, _ := net.SplitHostPort(address) // without a host, the handshake fails
		config := newConfig()
		config.ServerName = cmp.Or(config.ServerName, host)
		secured := tls.Client(conn, config)
		if err := secured.HandshakeContext(ctx); err != nil {
			conn.Close()
			return nil, err
		}
		return secured, nil
	}
}
