package scenarios

import (
	"crypto/tls"
	"crypto/x509"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// kgo.DialTLSConfig always dials TCP, so this test runs in real time.
func TestOnKIP848HeartbeatsRenewTheLeaseOverTLS(t *testing.T) {
	authority := kafkatest.NewAuthority(t)
	certificate, err := tls.X509KeyPair(authority.Issue(t, "broker", "127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"),
		kfake.TLS(&tls.Config{Certificates: []tls.Certificate{certificate}}),
		kfake.BrokerConfigs(map[string]string{"group.consumer.heartbeat.interval.ms": "100"}))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority.PEM)
	m, err := member.New(member.Config{
		Group: "g", Topics: []string{"t"}, GroupProtocol: member.ConsumerProtocol,
		Client: []kgo.Opt{kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DialTLSConfig(&tls.Config{RootCAs: roots})},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer shut(t, m)
	var last time.Duration
	renewals := 0
	eventually(t, "the lease is granted, and renewed twice", func() bool {
		lease := m.Health().Lease
		if lease > last {
			renewals++
		}
		last = lease
		return renewals >= 3
	})
}
