package features

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// A waitingMember is a member that cannot connect.
type waitingMember struct {
	*member.Member
	source, group string
	polledErrors  atomic.Int32
}

func (l credentialLab) startWaiting(t *testing.T, opts []kgo.Opt) *waitingMember {
	w := &waitingMember{source: harness.NewTopic(t, l.Cluster, 1), group: harness.UniqueName(t, "group")}
	count := func(e member.Event) {
		if e.Kind == member.EventFetchFailed {
			w.polledErrors.Add(1)
		}
	}
	var err error
	w.Member, err = member.New(member.Config{Group: w.group, Topics: []string{w.source}, Client: opts, HooksConfig: member.HooksConfig{OnEvent: count}})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		err := w.RunUntil(t.Context(), func(context.Context, []*kgo.Record) error { return nil })
		if t.Context().Err() == nil {
			t.Errorf("got %v from the run, want it to continue", err)
		}
	})
	return w
}

// awaitCause waits until kgo's polls return the error too, and then checks Health.
func (w *waitingMember) awaitCause(t *testing.T, cause string) {
	t.Helper()
	harness.Eventually(t, "a poll returns an error", func() (bool, string) { return w.polledErrors.Load() > 0, w.Health().String() })
	health := w.Health()
	if health.State != member.HealthJoining || !strings.Contains(health.String(), cause) {
		t.Errorf("got Health %q, want the state joining and %q", health, cause)
	}
	t.Log(health)
}

func TestWrongCredentialsShowInHealthUntilTheyAreFixed(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	l := startCredentialLab(t)
	l.setPassword(t, "app", "current")
	var password atomic.Pointer[string]
	password.Store(new("wrong"))
	wrongPassword := l.startWaiting(t, l.scramOpts(t, "app", func() string { return *password.Load() }))

	seeds := kgo.SeedBrokers(l.ListenerSeeds("BOTH")...)
	trusting, _ := l.tlsConfig(t)
	for cause, w := range map[string]*waitingMember{
		"SASL_AUTHENTICATION_FAILED": wrongPassword,
		"unknown authority":          l.startWaiting(t, []kgo.Opt{seeds, kgo.DialTLSConfig(&tls.Config{RootCAs: x509.NewCertPool()})}),
		"plaintext connection":       l.startWaiting(t, []kgo.Opt{seeds}),
		"is SASL missing":            l.startWaiting(t, []kgo.Opt{seeds, kgo.DialTLSConfig(trusting)}),
	} {
		w.awaitCause(t, cause)
	}

	password.Store(new("current"))
	harness.Produce(t, l.Cluster, wrongPassword.source, 1)
	harness.Eventually(t, "the member with the fixed password commits, and is healthy", func() (bool, string) {
		health := wrongPassword.Health()
		return harness.CommittedSum(t, l.Cluster, wrongPassword.group) == 1 && health.Ready() && health.Err == nil, health.String()
	})
}
