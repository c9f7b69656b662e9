package features

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// membersReportJoinErrors checks that members and candidates report why they cannot join, and
// join once they are authorized.
func membersReportJoinErrors(t *testing.T, c *cluster.Cluster) {
	login := func(user, password string) kgo.Opt {
		return kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism())
	}
	start := func(listener, group string, opts ...kgo.Opt) (*member.Member, chan member.Event) {
		events := make(chan member.Event, 1000)
		m, err := member.New(member.Config{
			Group: group, Topics: []string{"orders"},
			HooksConfig: member.HooksConfig{OnEvent: func(e member.Event) { events <- e }},
			Client:      append(opts, kgo.SeedBrokers(c.ListenerSeeds(listener)...), kgo.HeartbeatInterval(200*time.Millisecond)),
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := m.Close(context.Background()); err != nil {
				t.Error(err)
			}
		})
		return m, events
	}
	await := func(events chan member.Event, kind member.EventKind) member.Event {
		late := time.After(harness.Patience)
		for {
			select {
			case e := <-events:
				if e.Kind == kind {
					return e
				}
			case <-late:
				t.Fatalf("timed out waiting for the event %q", kind)
			}
		}
	}
	unreachable := map[string]struct {
		listener string
		opts     []kgo.Opt
		says     string
	}{
		"wrong password":           {"LOGIN", []kgo.Opt{login("full", "wrong")}, "SASL_AUTHENTICATION_FAILED"},
		"no login":                 {"LOGIN", nil, "no broker responds"},
		"no TLS":                   {"BOTH", []kgo.Opt{login("full", secret)}, "no broker responds"},
		"unknown authority":        {"BOTH", []kgo.Opt{login("full", secret), kgo.DialTLSConfig(&tls.Config{MinVersion: tls.VersionTLS12})}, "certificate signed by unknown authority"},
		"unexpected TLS":           {"LOGIN", []kgo.Opt{login("full", secret), kgo.DialTLSConfig(&tls.Config{MinVersion: tls.VersionTLS12})}, "no broker responds"},
		"no DESCRIBE on the topic": {"LOGIN", []kgo.Opt{login("topic", secret)}, `topic "orders" cannot be consumed: TOPIC_AUTHORIZATION_FAILED`},
	}
	for name, test := range unreachable {
		t.Run(name, func(t *testing.T) {
			m, events := start(test.listener, "kept-out", test.opts...)
			e := await(events, member.EventWaiting)
			if !strings.Contains(e.Err.Error(), test.says) {
				t.Errorf("got the error %v, want one with %q", e.Err, test.says)
			}
			if h := m.Health(); h.State != member.HealthJoining || h.Err == nil || h.Ready() {
				t.Errorf("got health %v, want joining, not ready, and an error", h)
			}
		})
	}

	// JoinGroup and commits need READ on the group. Fetch needs READ on the topic.
	m, events := start("LOGIN", "team", login("full", secret))
	if e := await(events, member.EventLost); !errors.Is(e.Err, kerr.GroupAuthorizationFailed) {
		t.Errorf("without READ on the group: got %v, want GROUP_AUTHORIZATION_FAILED", e.Err)
	}
	harness.Eventually(t, "Health reports the missing READ on the group", func() (bool, string) { // it can trail the event
		h := m.Health()
		return h.State == member.HealthJoining && errors.Is(h.Err, kerr.GroupAuthorizationFailed), h.String()
	})
	election, err := member.Elect("vote", member.ElectionConfig{Client: []kgo.Opt{kgo.SeedBrokers(c.ListenerSeeds("LOGIN")...), login("full", secret)}})
	if err != nil {
		t.Fatal(err)
	}
	defer election.Close(context.Background())
	harness.Eventually(t, "the election reports the missing READ on its group", func() (bool, string) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		_, err := election.WaitLeader(ctx)
		return errors.Is(err, kerr.GroupAuthorizationFailed), fmt.Sprint(err)
	})

	go m.Run(t.Context(), func(context.Context, []*kgo.Record) error { return nil })
	allow := func(acls *kadm.ACLBuilder) {
		results, err := kadm.NewClient(harness.NewClient(t, c)).CreateACLs(t.Context(), acls.ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead).Allow("User:full").AllowHosts())
		if err != nil || len(results) == 0 || results[0].Err != nil {
			t.Fatal(err, results)
		}
	}
	allow(kadm.NewACLs().Groups("team", "vote"))
	if e := await(events, member.EventFetchFailed); !errors.Is(e.Err, kerr.TopicAuthorizationFailed) || e.Topic != "orders" {
		t.Errorf("without READ on the topic: got %+v, want TOPIC_AUTHORIZATION_FAILED for orders", e)
	}
	if _, err := election.WaitLeader(t.Context()); err != nil {
		t.Error(err)
	}
	allow(kadm.NewACLs().Topics("orders"))
	harness.Eventually(t, "records are handled", func() (bool, string) {
		harness.ProduceValues(t, c, "orders", "value", 2)
		position := int64(-1)
		for _, p := range m.Partitions() {
			position = max(position, p.Position)
		}
		return position >= 0, fmt.Sprint(m.Health())
	})
}
