package kgox_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestConnectFailureClasses(t *testing.T) {
	for _, c := range []struct {
		err  error
		want bool
	}{
		{kerr.SaslAuthenticationFailed, true},
		{kerr.UnsupportedSaslMechanism, true},
		{&net.OpError{Op: "remote error", Err: tls.AlertError(45)}, true},
		{kgox.ConnectFailure(context.DeadlineExceeded), true},
		{nil, false},
		{context.DeadlineExceeded, false},
		{kerr.TopicAuthorizationFailed, false},
		{&net.OpError{Op: "dial", Err: errors.New("another service is down")}, false},
		{fmt.Errorf("%w: %w", kgo.ErrRecordTimeout, kerr.SaslAuthenticationFailed), false},
		{fmt.Errorf("%w: %w", kgo.ErrRecordRetries, kerr.SaslAuthenticationFailed), false},
	} {
		if got := kgox.IsConnectFailure(c.err); got != c.want {
			t.Errorf("%v: got %t, want %t", c.err, got, c.want)
		}
	}
}

func markingClient(t *testing.T, cluster *kafkatest.Cluster, opts []kgo.Opt) *kgo.Client {
	return cluster.NewClient(t, kgox.MarkLoginErrors(kgox.WrapDialer(opts, new(kgox.Connections).Dialer))...)
}

// IsConnectFailure finds its marks in kgo's errors, also after a reauthentication.
func TestKgoWrapsTheErrorsOfDialsAndLogins(t *testing.T) {
	for _, fault := range kafkatest.CredentialFaults() {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			cluster := kafkatest.NewCluster(t)
			credentials := kafkatest.NewCredentials(cluster, 5*time.Second)
			seeds := markingClient(t, cluster, credentials.Opts(cluster.Dial)).SeedBrokers()
			if _, err := seeds[0].Request(t.Context(), kgox.MetadataRequest()); err != nil {
				t.Fatal(err)
			}
			credentials.Break(fault)
			time.Sleep(6 * time.Second)
			if fault == kafkatest.UntrustedCertificate { // the open connection keeps working
				seeds = seeds[1:]
			}
			for _, seed := range seeds {
				if _, err := seed.Request(t.Context(), kgox.MetadataRequest()); !kgox.IsConnectFailure(err) {
					t.Errorf("%s: got %v, want a connect failure", fault, err)
				}
			}
		})
	}
}

// The samples with a poll loop log these errors and poll again without a backoff. A member reports them as
// EventFetchFailed.
func TestKgoPollsALastingLoginErrorEveryFewSeconds(t *testing.T) {
	for _, fault := range kafkatest.CredentialFaults() {
		contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
			produce(t, cluster, 1)
			credentials := kafkatest.NewCredentials(cluster, 0)
			credentials.Break(fault)
			client := groupClient(t, cluster, credentials.Opts(cluster.Dial)...)
			var polled []kgo.FetchError
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			for fetches := client.PollFetches(ctx); ctx.Err() == nil && len(polled) < 100; fetches = client.PollFetches(ctx) {
				polled = append(polled, fetches.Errors()...)
			}
			if len(polled) == 0 || len(polled) > 30 {
				t.Fatalf("%s: got %d errors in a minute, want 1 to 30", fault, len(polled))
			}
			if e := polled[0]; e.Topic != "" || e.Partition != -1 || !strings.Contains(e.Err.Error(), string(fault)) {
				t.Errorf("got %+v, want %s without a topic or partition", e, fault)
			}

			credentials.Renew()
			time.Sleep(time.Minute)
			if got := pollFor(t, client, time.Second).NumRecords(); got != 1 {
				t.Errorf("%s: got %d records after the renewal, want 1", fault, got)
			}
		})
	}
}

// IsConnectFailure and ImpliesProduceLimit recognize each form of a limit that the user has set.
func TestKgoShowsThatARecordReachedItsLimit(t *testing.T) {
	for _, limit := range []kgo.Opt{kgo.RecordRetries(1), kgo.RecordRetries(2), kgo.RecordDeliveryTimeout(5 * time.Second)} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			cluster := kafkatest.NewCluster(t, kfake.SeedTopics(1, "known", "new"))
			client := markingClient(t, cluster, cluster.Client(limit))
			produce := func(topic string) error { return client.ProduceSync(t.Context(), &kgo.Record{Topic: topic}).FirstErr() }
			if err := produce("known"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Minute)
			cluster.Refuse()
			if err := produce("known"); kgox.IsConnectFailure(err) && !kgox.ImpliesProduceLimit(client, err) {
				t.Errorf("got the connect failure %v for a known topic, want a limit", err)
			}
			if err := produce("new"); kgox.IsConnectFailure(err) {
				t.Errorf("got the connect failure %v for a new topic, want a limit", err)
			}
		})
	}
}

type closeCounter struct {
	sasl.Mechanism
	closes int
}

func (c *closeCounter) Close() { c.closes++ }

// MarkLoginErrors reads the option with a client that it ends by canceling its context.
func TestKgoClosesAMechanismOnlyInClose(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		mechanism := &closeCounter{Mechanism: plain.Auth{}.AsMechanism()}
		client, err := kgo.NewClient(kgox.MarkLoginErrors(kafkatest.NewCluster(t).Client(kgo.SASL(mechanism)))...)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		before := mechanism.closes
		client.Close()
		if before != 0 || mechanism.closes != 1 {
			t.Errorf("got %d calls of Close before the client's and %d after it, want 0 and 1", before, mechanism.closes)
		}
	})
}
