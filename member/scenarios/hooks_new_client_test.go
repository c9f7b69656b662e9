package scenarios

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestHooksNewClientSetsDefaultsThatOptionsOverride(t *testing.T) {
	const s = time.Second
	const readUncommitted, readCommitted = 0, 1
	for name, c := range map[string]struct {
		opts                       []kgo.Opt
		heartbeat, wait, rebalance time.Duration
		isolation                  int8
	}{
		"defaults":     {nil, s / 2, s / 2, 90 * s, readCommitted},
		"long session": {[]kgo.Opt{kgo.SessionTimeout(120 * s)}, s / 2, s / 2, 165 * s, readCommitted},
		"overridden":   {[]kgo.Opt{kgo.HeartbeatInterval(2 * s), kgo.FetchMaxWait(s), kgo.RebalanceTimeout(50 * s)}, 2 * s, s, 50 * s, readCommitted},
		"uncommitted":  {[]kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadUncommitted())}, s / 2, s / 2, 90 * s, readUncommitted},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				hooks := newHooks(t, member.HooksConfig{Lead: leadUntilCanceled})
				client, err := hooks.NewClient(consuming(kafka, c.opts...)...)
				if err != nil {
					t.Fatal(err)
				}
				defer client.Close()
				got := []any{client.OptValue(kgo.HeartbeatInterval), client.OptValue(kgo.FetchMaxWait), client.OptValue(kgo.RebalanceTimeout), client.OptValue(kgo.FetchIsolationLevel)}
				if want := []any{c.heartbeat, c.wait, c.rebalance, c.isolation}; !slices.Equal(got, want) {
					t.Errorf("got the heartbeat interval, fetch wait, rebalance timeout and isolation level %v, want %v", got, want)
				}
				eventually(t, "the member leads", hooks.Leading)
				if _, err := hooks.NewClient(consuming(kafka)...); err == nil || !strings.Contains(err.Error(), "separate Hooks") {
					t.Errorf("a second NewClient returned %v, want an error about separate Hooks", err)
				}
			})
		})
	}
}

func TestHooksNewClientRejectsInvalidOptions(t *testing.T) {
	for want, opts := range map[string][]kgo.Opt{
		"kgo.ConsumerGroup":        nil,
		"is nil":                   {nil},
		"kgo.Balancers":            {kgo.ConsumerGroup("g"), kgo.Balancers(kgo.RangeBalancer())},
		"cannot create the client": {kgo.ConsumerGroup("g"), kgo.SeedBrokers()},
	} {
		membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
			_, err := newHooks(t, member.HooksConfig{}).NewClient(append(kafka.Client(), opts...)...)
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("NewClient returned %v, want an error with %q", err, want)
			}
		})
	}
}

func TestHooksNewClientKeepsItsTermWhileANameDoesNotResolve(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		direct := kgox.DialerOf(clientWith(t, kafka.Client()...))
		var down atomic.Bool
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			if down.Load() {
				return nil, &net.OpError{Op: "dial", Net: network, Err: &net.DNSError{Err: "no such host", Name: address, IsNotFound: true}}
			}
			return direct(ctx, network, address)
		}
		job := &slowJob{t: t}
		hooks := newHooks(t, member.HooksConfig{Lead: job.lead})
		client, err := hooks.NewClient(consuming(kafka, kgo.Dialer(dial))...)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		time.Sleep(10 * time.Second)
		down.Store(true)
		kafka.Refuse()
		time.Sleep(10 * time.Second)
		down.Store(false)
		kafka.Recover()
		time.Sleep(time.Minute)
		if got := len(job.began.All()); got != 1 || !hooks.Leading() {
			t.Errorf("got %d calls of Lead and Leading() = %t, want the first term to continue", got, hooks.Leading())
		}
	})
}

// A startup loop may still discard a client that the hooks have attached themselves.
func TestHooksAttachAClientThatTheProgramForgot(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		hooks := newHooks(t, member.HooksConfig{Lead: leadUntilCanceled})
		clientWith(t, append(kafka.Client(), append(hooks.Opts(), kgo.ConsumerGroup("g"))...)...) // for admin requests
		for _, attaches := range []bool{false, false, true} {
			client := clientWith(t, consuming(kafka, hooks.Opts()...)...)
			if attaches {
				if err := hooks.Attach(client); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(15 * time.Second)
			if !hooks.Leading() {
				t.Fatalf("the hooks are %s, want them to lead", hooks.State())
			}
			client.Close()
			if hooks.Leading() {
				t.Fatal("got Leading() = true after the client was closed, want false")
			}
		}
	})
}

func TestHooksReportAForgottenClientThatIsInvalid(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		var events capture.Events[member.Event]
		hooks := newHooks(t, member.HooksConfig{Lead: leadUntilCanceled, PlanTimeout: time.Hour, OnEvent: events.Add})
		clientWith(t, consuming(kafka, hooks.Opts()...)...)
		time.Sleep(15 * time.Second)
		got := events.Where(func(e member.Event) bool { return e.Kind == member.EventUnattached })
		if len(got) != 1 || !strings.Contains(got[0].Err.Error(), "PlanTimeout") || hooks.Leading() {
			t.Errorf("got the events %v and Leading() = %t, want one about PlanTimeout and no term", got, hooks.Leading())
		}
	})
}

// A commit past the end belongs to another log, as after a restore. kgo's default reset skips to the end.
func TestHooksNewClientSkipsNoRecordsAfterAnInvalidCommit(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		numbered(kafka, 0, 10)
		commitOffset(t, kafka, kadm.Offset{At: 15, LeaderEpoch: -1})
		client, err := newHooks(t, member.HooksConfig{}).NewClient(consuming(kafka)...)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if records := client.PollFetches(ctx).Records(); len(records) == 0 || records[0].Offset != 0 {
			t.Errorf("got %d records, want those from offset 0", len(records))
		}
	})
}
