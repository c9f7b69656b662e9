package features

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// TestHooksWithTLSKeepTheirTerm passes TLS to Hooks.NewClient, and restarts the only broker.
func TestHooksWithTLSKeepTheirTerm(t *testing.T) {
	cluster.Full(t) // it needs its own cluster
	t.Parallel()
	authority := kafkatest.NewAuthority(t)
	certificate, key := authority.Issue(t, "broker", "127.0.0.1", "localhost")
	c := cluster.Start(t, cluster.WithNodes(1), cluster.WithPatience(),
		cluster.WithListeners(cluster.Listener{Name: "TLS", Protocol: "SSL"}),
		cluster.WithProperty("offsets.topic.num.partitions", "1"),
		cluster.WithProperty("ssl.keystore.type", "PEM"),
		cluster.WithProperty("ssl.keystore.certificate.chain", string(certificate)),
		cluster.WithProperty("ssl.keystore.key", string(key)))
	topic := harness.NewTopic(t, c, 2)

	tlsConfig := &tls.Config{RootCAs: x509.NewCertPool()}
	tlsConfig.RootCAs.AppendCertsFromPEM(authority.PEM)
	cfg := member.HooksConfig{Lead: func(ctx context.Context, _ member.Term) error { <-ctx.Done(); return nil }}
	k := startHooked(t, c, harness.UniqueName(t, "group"), []string{topic}, cfg,
		kgo.SeedBrokers(c.ListenerSeeds("TLS")...), kgo.DialTLSConfig(tlsConfig),
		kgo.SessionTimeout(4*time.Minute), kgo.RebalanceTimeout(5*time.Minute))
	k.awaitLeading(t)

	if err := c.Stop(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	time.Sleep(10 * time.Second) // connections are refused only until the container starts again
	if err := c.Restart(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	const records = 10
	harness.Produce(t, c, topic, records)
	group := k.Last(member.EventLeading).Group
	harness.Eventually(t, "the member commits new records", func() (bool, string) {
		committed, err := committedTotal(t, c, group)
		return committed == records, fmt.Sprint(committed, err)
	})
	terms, losses := len(k.All(member.EventLeading)), len(k.All(member.EventLost))
	if terms != 1 || losses != 0 || !k.hooks.Leading() {
		t.Errorf("got %d terms, %d lost memberships and Leading() = %t, want 1, 0 and true", terms, losses, k.hooks.Leading())
	}
}
