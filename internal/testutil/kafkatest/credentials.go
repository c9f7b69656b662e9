package kafkatest

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
)

// A CredentialFault makes new connections fail. Its value is part of the error's text.
type CredentialFault string

// The faults of [Credentials].
const (
	RefusedLogin         CredentialFault = "SASL_AUTHENTICATION_FAILED"
	RejectedToken        CredentialFault = "invalid_token"
	FailingProvider      CredentialFault = "no token"
	UntrustedCertificate CredentialFault = "unknown authority"
)

// CredentialFaults returns all faults.
func CredentialFaults() []CredentialFault {
	return []CredentialFault{RefusedLogin, RejectedToken, FailingProvider, UntrustedCertificate}
}

// Credentials emulate the logins and TLS handshakes of some clients. Other clients need no login.
type Credentials struct{ fault atomic.Value }

// NewCredentials returns valid credentials. Connections log in again after lifetime (KIP-368), unless it is zero.
func NewCredentials(fake Fake, lifetime time.Duration) *Credentials {
	c := new(Credentials)
	fake.ControlKey(kmsg.SASLHandshake.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		return req.ResponseKind(), nil, true
	})
	fake.ControlKey(kmsg.SASLAuthenticate.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.SASLAuthenticateResponse)
		resp.SessionLifetimeMillis = lifetime.Milliseconds()
		switch c.fault.Load() {
		case RefusedLogin:
			resp.ErrorCode = kerr.SaslAuthenticationFailed.Code
		case RejectedToken:
			resp.SASLAuthBytes = []byte(`{"status":"invalid_token"}`)
		}
		return resp, nil, true
	})
	return c
}

// Break starts a fault. Open connections keep working until they log in again.
func (c *Credentials) Break(fault CredentialFault) { c.fault.Store(fault) }

// Renew ends the fault.
func (c *Credentials) Renew() { c.fault.Store(CredentialFault("")) }

// Opts returns the options of a client that has these credentials, and connects with dial.
func (c *Credentials) Opts(dial func(ctx context.Context, network, address string) (net.Conn, error)) []kgo.Opt {
	provide := func(context.Context) (oauth.Auth, error) {
		if c.fault.Load() == FailingProvider {
			return oauth.Auth{}, errors.New(string(FailingProvider))
		}
		return oauth.Auth{Token: "token"}, nil
	}
	handshake := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err == nil && c.fault.Load() == UntrustedCertificate {
			conn.Close()
			return nil, &tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}}
		}
		return conn, err
	}
	return []kgo.Opt{kgo.SASL(oauth.Oauth(provide)), kgo.Dialer(handshake)}
}
