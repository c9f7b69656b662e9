package scenarios

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

// requireLogins returns the option with which a member logs in, and a switch that makes new logins fail.
func requireLogins(cluster *kafkatest.Cluster) (_ kgo.Opt, refused *atomic.Bool) {
	refused = new(atomic.Bool)
	for _, key := range []kmsg.Key{kmsg.SASLHandshake, kmsg.SASLAuthenticate} {
		cluster.ControlKey(int16(key), func(req kmsg.Request) (kmsg.Response, error, bool) {
			cluster.KeepControl()
			resp := req.ResponseKind()
			if result, ok := resp.(*kmsg.SASLAuthenticateResponse); ok && refused.Load() {
				result.ErrorCode = kerr.SaslAuthenticationFailed.Code
			}
			return resp, nil, true
		})
	}
	return kgo.SASL(plain.Auth{User: "user", Pass: "secret"}.AsMechanism()), refused
}

func TestManagedCommitsNeedNoLoginAfterALull(t *testing.T) {
	for _, configure := range []func(*member.Config){nil, onKIP848} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			cluster := defaultCluster(t)
			login, refused := requireLogins(cluster)
			r := startRun(t, cluster, configure, ignore, append([]kgo.Opt{login}, defaultTimeouts...)...)
			time.Sleep(10 * time.Second)
			refused.Store(true)
			time.Sleep(2 * time.Minute)
			produce(t, cluster, 1, 3)
			committedAt(t, r, 3)
		})
	}
}

func TestManagedResumeKeepsAFetchConnectionThatCannotBeReplaced(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(2, "t"))
		login, refused := requireLogins(cluster)
		var handled atomic.Int32
		r := startRun(t, cluster, func(cfg *member.Config) {
			cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.StopPartition }
		}, member.Each(func(context.Context, *kgo.Record) error {
			if !refused.Load() {
				return member.Permanent(errors.New("not yet"))
			}
			handled.Add(1)
			return nil
		}), append([]kgo.Opt{login}, defaultTimeouts...)...)
		for range 2 {
			time.Sleep(10 * time.Second)
			produce(t, cluster, 1, 1)
		}
		time.Sleep(time.Second)
		refused.Store(true)
		r.Resume("t", 0)
		eventually(t, "both records are handled", func() bool { return handled.Load() == 2 })
	})
}

func TestManagedDeadLetterContinuesAfterRefusedLogins(t *testing.T) {
	slowtest.SkipIfShort(t)
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t", "dead"))
		login, refused := requireLogins(cluster)
		r := startRun(t, cluster, func(cfg *member.Config) {
			cfg.DeadLetterTopic = "dead"
			cfg.OnFailure = member.DeadLetterPermanent
		}, func(context.Context, []*kgo.Record) error {
			return member.Permanent(errors.New("invalid order"))
		}, append([]kgo.Opt{login}, defaultTimeouts...)...)
		time.Sleep(10 * time.Second)
		refused.Store(true)
		produce(t, cluster, 1, 1)
		time.Sleep(4 * time.Minute)
		if h := r.Health(); !strings.Contains(h.String(), "refused the login") {
			t.Errorf("the member is %v, want it to name the refused login", h)
		}
		refused.Store(false)
		time.Sleep(time.Minute)
		committedAt(t, r, 1)
	})
}

func TestManagedHealthNamesTheRefusedLoginOfOutput(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t", "out"))
		login, refused := requireLogins(cluster)
		var m atomic.Pointer[member.Member]
		r := startRun(t, cluster, nil, func(ctx context.Context, _ []*kgo.Record) error {
			return m.Load().Produce(ctx, &kgo.Record{Topic: "out"})
		}, append([]kgo.Opt{login}, defaultTimeouts...)...)
		m.Store(r.Member)
		time.Sleep(10 * time.Second)
		refused.Store(true)
		produce(t, cluster, 1, 1)
		time.Sleep(2 * time.Minute)
		if h := r.Health(); strings.Count(h.String(), "refused the login") != 1 {
			t.Errorf("the member is %v, want it to name the refused login once", h)
		}
		refused.Store(false)
		time.Sleep(time.Minute)
		committedAt(t, r, 1)
	})
}

func TestManagedHealthNamesAConnectionLimit(t *testing.T) {
	slowtest.SkipIfShort(t)
	for limit := range 3 { // a member needs three connections, and another to join
		t.Run(fmt.Sprint(limit), func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := defaultCluster(t)
				produce(t, cluster, 1, 1)
				link := cluster.NewLink(t)
				link.SetLatency(10*time.Millisecond, 0)
				link.OnRequest(func(c *greynet.Conn, key kmsg.Key) {
					if key == kmsg.ApiVersions && len(link.Conns()) > limit {
						c.Break()
					}
				})
				r := startRun(t, cluster, nil, ignore, append([]kgo.Opt{kgo.Dialer(link.Dial)}, defaultTimeouts...)...)
				time.Sleep(15 * time.Second)
				names := func() bool { return strings.Contains(r.Health().String(), "connection limit") }
				for second := range 225 {
					named := names()
					time.Sleep(time.Second) // one sample may fall between a connection that succeeds and the next refusal
					if !named && !names() {
						t.Fatalf("in second %d, the member is %v, want it to name the connection limit", second, r.Health())
					}
				}
			})
		})
	}
}

func TestBackoffByDefaultGrowsAcrossDecisions(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := defaultCluster(t)
		produce(t, cluster, 1, 1)
		r := startRun(t, cluster, func(cfg *member.Config) {
			cfg.Attempts = 1
			cfg.Backoff = nil
			cfg.OnFailure = func(_ context.Context, f member.Failure) member.Decision {
				if f.Attempts != 1 {
					t.Errorf("got Failure.Attempts %d, want 1", f.Attempts)
				}
				return member.Retry
			}
		}, func(context.Context, []*kgo.Record) error { return errors.New("the database is down") }, defaultTimeouts...)
		time.Sleep(2 * time.Minute)
		if calls := len(r.all(member.EventHandlerFailed)); calls < 15 || calls > 22 {
			t.Errorf("got %d calls in two minutes, want about 18", calls)
		}
	})
}
