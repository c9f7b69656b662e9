package features

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// docs/library/health.md shows the next two functions.

func runUntilOutdated(ctx context.Context, m *member.Member, handle member.Handler) error {
	isOutdated := func(err error) bool {
		refusedLogin := errors.Is(err, kerr.SaslAuthenticationFailed) // a password or a token
		_, untrustedBroker := errors.AsType[*tls.CertificateVerificationError](err)
		alert, ok := errors.AsType[*net.OpError](err)
		refusedCertificate := ok && alert.Op == "remote error" && strings.Contains(alert.Error(), "certificate")
		return refusedLogin || untrustedBroker || refusedCertificate
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go func() {
		for ctx.Err() == nil {
			if err := m.Health().Err; isOutdated(err) {
				stop(err)
			}
			time.Sleep(5 * time.Second)
		}
	}()
	err := m.RunUntil(ctx, handle) // nil after a graceful shutdown
	if cause := context.Cause(ctx); isOutdated(cause) {
		return errors.Join(err, cause)
	}
	return err
}

func reloadCertificate(tlsConfig *tls.Config, certFile, keyFile string) {
	tlsConfig.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		certificate, err := tls.LoadX509KeyPair(certFile, keyFile)
		return &certificate, err
	}
}

// A credentialLab is a broker with a listener for logins, one for client certificates, and one for SCRAM over TLS.
type credentialLab struct {
	*cluster.Cluster
	authority *kafkatest.Authority
}

func startCredentialLab(t *testing.T) credentialLab {
	authority := kafkatest.NewAuthority(t)
	certificate, key := authority.Issue(t, "broker", "127.0.0.1", "localhost")
	c := cluster.Start(t, cluster.WithNodes(1), cluster.WithPatience(),
		cluster.WithListeners(cluster.Listener{Name: "LOGIN", Protocol: "SASL_PLAINTEXT"}, cluster.Listener{Name: "TLS", Protocol: "SSL"},
			cluster.Listener{Name: "BOTH", Protocol: "SASL_SSL"}),
		cluster.WithProperty("sasl.enabled.mechanisms", "PLAIN,OAUTHBEARER"),
		cluster.WithProperty("listener.name.both.sasl.enabled.mechanisms", "SCRAM-SHA-512"),
		cluster.WithProperty("listener.name.both.scram-sha-512.sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required;"),
		cluster.WithProperty("listener.name.login.plain.sasl.jaas.config", `org.apache.kafka.common.security.plain.PlainLoginModule required user_app="current";`),
		cluster.WithProperty("listener.name.login.oauthbearer.sasl.jaas.config", `org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker";`),
		cluster.WithProperty("ssl.keystore.type", "PEM"),
		cluster.WithProperty("ssl.keystore.certificate.chain", string(certificate)),
		cluster.WithProperty("ssl.keystore.key", string(key)),
		cluster.WithProperty("ssl.truststore.type", "PEM"),
		cluster.WithProperty("ssl.truststore.certificates", string(authority.PEM)),
		cluster.WithProperty("listener.name.tls.ssl.client.auth", "required"),
	)
	return credentialLab{c, authority}
}

// Each of the next methods returns the options of a client, and a function that makes its credentials outdated.

func (l credentialLab) password(*testing.T) (opts []kgo.Opt, outdate func()) {
	var password atomic.Pointer[string]
	password.Store(new("current"))
	login := plain.Plain(func(context.Context) (plain.Auth, error) { return plain.Auth{User: "app", Pass: *password.Load()}, nil })
	return []kgo.Opt{kgo.SeedBrokers(l.ListenerSeeds("LOGIN")...), kgo.SASL(login)}, func() { password.Store(new("former")) }
}

func (l credentialLab) scramPassword(t *testing.T) (opts []kgo.Opt, outdate func()) {
	user := harness.UniqueName(t, "user")
	l.setPassword(t, user, "first")
	return l.scramOpts(t, user, func() string { return "first" }), func() { l.setPassword(t, user, "second") }
}

func (l credentialLab) token(*testing.T) (opts []kgo.Opt, outdate func()) {
	var expiry atomic.Int64
	expiry.Store(time.Now().Add(time.Hour).Unix())
	login := oauth.Oauth(func(context.Context) (oauth.Auth, error) {
		header := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`))
		claims := base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"sub":"app","exp":%d}`, expiry.Load()))
		return oauth.Auth{Token: header + "." + claims + "."}, nil
	})
	return []kgo.Opt{kgo.SeedBrokers(l.ListenerSeeds("LOGIN")...), kgo.SASL(login)}, func() { expiry.Store(1) }
}

func (l credentialLab) clientCertificate(t *testing.T) (opts []kgo.Opt, outdate func()) {
	config, reissue := l.tlsConfig(t)
	return []kgo.Opt{kgo.SeedBrokers(l.ListenerSeeds("TLS")...), kgo.DialTLSConfig(config)}, func() { reissue(kafkatest.NewAuthority(t)) }
}

func (l credentialLab) trustedAuthority(t *testing.T) (opts []kgo.Opt, outdate func()) {
	trusting, _ := l.tlsConfig(t)
	var dialer atomic.Pointer[tls.Dialer]
	dialer.Store(&tls.Dialer{Config: trusting})
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		return dialer.Load().DialContext(ctx, network, address)
	}
	distrusting := &tls.Dialer{Config: &tls.Config{RootCAs: x509.NewCertPool()}}
	return []kgo.Opt{kgo.SeedBrokers(l.ListenerSeeds("TLS")...), kgo.Dialer(dial)}, func() { dialer.Store(distrusting) }
}

// tlsConfig returns a configuration that reads its certificate from files, and a function that replaces those.
func (l credentialLab) tlsConfig(t *testing.T) (config *tls.Config, reissue func(*kafkatest.Authority)) {
	folder := t.TempDir()
	certFile, keyFile := filepath.Join(folder, "tls.crt"), filepath.Join(folder, "tls.key")
	reissue = func(authority *kafkatest.Authority) {
		certificate, key := authority.Issue(t, "app")
		if err := errors.Join(os.WriteFile(certFile, certificate, 0o600), os.WriteFile(keyFile, key, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	reissue(l.authority)
	config = &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(l.authority.PEM)
	reloadCertificate(config, certFile, keyFile)
	return config, reissue
}

// scramOpts returns the options of a client that reads its password at each login.
func (l credentialLab) scramOpts(t *testing.T, user string, password func() string) []kgo.Opt {
	config, _ := l.tlsConfig(t)
	login := scram.Sha512(func(context.Context) (scram.Auth, error) { return scram.Auth{User: user, Pass: password()}, nil })
	return []kgo.Opt{kgo.SeedBrokers(l.ListenerSeeds("BOTH")...), kgo.DialTLSConfig(config), kgo.SASL(login)}
}

// setPassword changes a SCRAM password in the broker, and waits until it is in effect.
func (l credentialLab) setPassword(t *testing.T, user, password string) {
	t.Helper()
	upsert := []kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password}}
	altered, err := kadm.NewClient(harness.NewClient(t, l.Cluster)).AlterUserSCRAMs(t.Context(), nil, upsert)
	if err := errors.Join(err, altered.Error()); err != nil {
		t.Fatal(err)
	}
	client, err := kgo.NewClient(l.scramOpts(t, user, func() string { return password })...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	harness.Eventually(t, "the broker accepts the password", func() (bool, string) {
		err := client.Ping(t.Context())
		return err == nil, fmt.Sprint(err)
	})
}

// An exitingForwarder is a producing member that follows the recipe.
type exitingForwarder struct {
	*member.Member
	source, group string
	result        chan error
}

func (l credentialLab) startForwarder(t *testing.T, opts []kgo.Opt) *exitingForwarder {
	f := &exitingForwarder{source: harness.NewTopic(t, l.Cluster, 1), group: harness.UniqueName(t, "group"), result: make(chan error, 1)}
	target := harness.NewTopic(t, l.Cluster, 1)
	var err error
	f.Member, err = member.New(member.Config{Group: f.group, Topics: []string{f.source}, Client: opts})
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(f.result)
		f.result <- runUntilOutdated(t.Context(), f.Member, member.Each(func(ctx context.Context, r *kgo.Record) error {
			return f.Produce(ctx, &kgo.Record{Topic: target, Value: r.Value})
		}))
	}()
	t.Cleanup(func() { <-f.result })
	harness.Eventually(t, "the member has its partition", func() (bool, string) { return f.Health().Owned == 1, f.Health().String() })
	return f
}

func (f *exitingForwarder) awaitExit(t *testing.T, name string) {
	t.Helper()
	harness.Eventually(t, "the member exits after "+name, func() (bool, string) { return len(f.result) > 0, f.Health().String() })
	err := <-f.result
	if err == nil {
		t.Errorf("got nil after %s, want its error", name)
	}
	t.Logf("%s: %v", name, err)
}

func TestOutdatedCredentialsEndTheRunButAnOutageDoesNot(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	l := startCredentialLab(t)
	kinds := map[string]func(*testing.T) ([]kgo.Opt, func()){
		"password": l.password, "SCRAM password": l.scramPassword, "token": l.token, "client certificate": l.clientCertificate, "CA": l.trustedAuthority,
	}
	// Output needs a new connection at once, and an idle member only after the outage.
	producing, idle, valid := map[string]*exitingForwarder{}, map[string]*exitingForwarder{}, map[string]*exitingForwarder{}
	for name, credentials := range kinds {
		opts, _ := credentials(t)
		valid[name] = l.startForwarder(t, opts)
		opts, outdate := credentials(t)
		producing[name] = l.startForwarder(t, opts)
		idle[name] = l.startForwarder(t, opts)
		time.Sleep(3 * time.Second) // for the connections that fetch and commit
		outdate()
		harness.Produce(t, l.Cluster, producing[name].source, 1)
	}
	for name, f := range producing {
		f.awaitExit(t, "output with an outdated "+name)
	}

	if err := l.Kill(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Minute) // longer than the session
	if err := l.Restart(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	for name, f := range idle {
		f.awaitExit(t, "a reconnection with an outdated "+name)
	}
	for name, f := range valid {
		harness.Produce(t, l.Cluster, f.source, 1)
		harness.Eventually(t, "the member with a valid "+name+" continues", func() (bool, string) {
			return harness.CommittedSum(t, l.Cluster, f.group) == 1, f.Health().String()
		})
	}
}
