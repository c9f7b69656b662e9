package transact_test

import (
	"context"
	"strings"
	"sync"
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
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/transact"
)

func TestRefusedConnectionsAreNamed(t *testing.T) {
	for _, want := range []string{"connection limit", "refused the login"} {
		t.Run(want, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "in", "out"))
				input := cluster.NewClient(t)
				var refusing atomic.Bool
				link := cluster.NewLink(t)
				link.SetLatency(10*time.Millisecond, 0)
				link.OnRequest(func(c *greynet.Conn, key kmsg.Key) {
					if want == "connection limit" && key == kmsg.ApiVersions && refusing.Load() {
						c.Break()
					}
				})
				for _, key := range []kmsg.Key{kmsg.SASLHandshake, kmsg.SASLAuthenticate} {
					cluster.ControlKey(int16(key), func(req kmsg.Request) (kmsg.Response, error, bool) {
						cluster.KeepControl()
						resp := req.ResponseKind()
						if result, ok := resp.(*kmsg.SASLAuthenticateResponse); ok && refusing.Load() {
							result.ErrorCode = kerr.SaslAuthenticationFailed.Code
						}
						return resp, nil, true
					})
				}
				cfg := config(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(link.Dial),
					kgo.SASL(plain.Auth{User: "user", Pass: "secret"}.AsMechanism()))
				var failures atomic.Int32
				cfg.OnEvent = func(e member.Event) {
					if e.Kind != member.EventHandlerFailed || t.Context().Err() != nil {
						return
					}
					failures.Add(1)
					text := e.Err.Error()
					if strings.Count(text, want) != 1 || strings.Count(text, "deadline exceeded") > 1 {
						t.Errorf("got the error %q, want %q and no repetition", text, want)
					}
				}
				m, err := member.New(cfg)
				if err != nil {
					t.Fatal(err)
				}
				var running sync.WaitGroup
				t.Cleanup(running.Wait)
				running.Go(func() {
					_ = transact.Run(t.Context(), m, func(ctx context.Context, r *kgo.Record) ([]*kgo.Record, error) {
						refusing.Store(true)
						return forward(ctx, r)
					})
				})
				if err := input.ProduceSync(t.Context(), &kgo.Record{Topic: "in"}).FirstErr(); err != nil {
					t.Fatal(err)
				}
				time.Sleep(4 * time.Minute)
				if n := failures.Load(); n < 2 {
					t.Errorf("got %d failures, want one of the transaction and one of the next producer", n)
				}
			})
		})
	}
}
