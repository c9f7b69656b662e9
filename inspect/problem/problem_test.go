package problem_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/internal/exchange"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestACertificateThatNamesItsHostOnlyAsTheCommonName(t *testing.T) {
	client, err := kgo.NewClient(kgo.Dialer(new(kafkatest.Cluster).Dial))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	authority := kafkatest.NewAuthority(t)
	for name, test := range map[string]struct {
		common string
		hosts  []string
		says   string
	}{
		"only the Common Name": {"kafka.local", nil, "only in the Common Name"},
		"another host":         {"broker", []string{"other.local"}, "does not trust"},
		"another Common Name":  {"other.local", nil, "does not trust"},
	} {
		t.Run(name, func(t *testing.T) {
			encoded, _ := authority.Issue(t, test.common, test.hosts...)
			block, _ := pem.Decode(encoded)
			certificate, err := x509.ParseCertificate(block.Bytes)
			if err != nil {
				t.Fatal(err)
			}
			refused := &tls.CertificateVerificationError{
				UnverifiedCertificates: []*x509.Certificate{certificate}, Err: certificate.VerifyHostname("kafka.local"),
			}
			p := problem.UnreachableCluster(client, refused)
			if p.Code != problem.Unreachable {
				t.Errorf("got code %s, want %s", p.Code, problem.Unreachable)
			}
			if !strings.Contains(p.Message, test.says) {
				t.Errorf("got message %q, want it to contain %q", p.Message, test.says)
			}
		})
	}
}

func TestUnreachableAddressIsNamed(t *testing.T) {
	client, err := kgo.NewClient(kgo.SeedBrokers("seed:9092"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	refused := &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	for node, says := range map[int32]string{
		1:             "broker 1 cannot be reached; check that it is up, and that its advertised address is reachable from here",
		math.MinInt32: "no broker responded at seed:9092",
	} {
		p := problem.UnreachableCluster(client, problem.BrokerError{Node: node, Err: refused})
		if !strings.Contains(p.Message, says) {
			t.Errorf("broker %d: got message %q, want it to contain %q", node, p.Message, says)
		}
	}
}

func TestSASLFailureAdvice(t *testing.T) {
	client, err := kgo.NewClient(kgo.SeedBrokers("seed:9092"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for refusal, says := range map[*kerr.Error]string{
		kerr.SaslAuthenticationFailed: "check the user and password",
		kerr.UnsupportedSaslMechanism: "use a SASL mechanism that this listener supports",
		kerr.IllegalSaslState:         "connect without SASL",
	} {
		if p := problem.UnreachableCluster(client, refusal); !strings.Contains(p.Message, says) {
			t.Errorf("got message %q, want it to contain %q", p.Message, says)
		}
	}
}

func TestATimeoutAfterARejectedHandshakeNamesTheCertificate(t *testing.T) {
	client, err := kgo.NewClient(kgo.SeedBrokers("127.0.0.1:1")) // never used to connect
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	alert := &net.OpError{Op: "remote error", Err: errors.New("tls: bad certificate")}
	p := problem.UnreachableCluster(client, exchange.Late{Err: context.DeadlineExceeded, Last: alert})
	if want := "check the client certificate"; !strings.Contains(p.Message, want) {
		t.Errorf("got %q, want a message with %q", p.Message, want)
	}
}
