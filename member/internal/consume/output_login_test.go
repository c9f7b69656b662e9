package consume_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

// A rotation is a member on three brokers that gets a record while its credentials are outdated.
type rotation struct {
	*member.Member
	cluster     *kafkatest.Cluster
	credentials *kafkatest.Credentials
	skipped     atomic.Int32
}

type rotationHandler func(context.Context, *member.Member, *kgo.Record) error

// startRotation returns four minutes after the handler got the record at offset 1.
func startRotation(t *testing.T, fault kafkatest.CredentialFault, cfg member.Config, handle rotationHandler) *rotation {
	r := &rotation{cluster: kafkatest.NewCluster(t, kfake.SeedTopics(1, "in", "out"))}
	r.credentials = kafkatest.NewCredentials(r.cluster, 0)
	cfg.Client = append(r.cluster.Client(r.credentials.Opts(r.cluster.Dial)...), cfg.Client...)
	cfg.Client = append(cfg.Client, kgo.FetchMaxWait(5*time.Second))
	cfg.Attempts = 1
	cfg.StallTimeout = time.Minute
	cfg.Logger = slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	cfg.OnFailure = func(context.Context, member.Failure) member.Decision {
		r.skipped.Add(1)
		return member.Skip
	}
	var err error
	if r.Member, err = member.New(configure(cfg)); err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		err := r.RunUntil(t.Context(), member.Each(func(ctx context.Context, record *kgo.Record) error { return handle(ctx, r.Member, record) }))
		if err != nil {
			t.Errorf("got %v from the run, want nil", err)
		}
	})

	producer := r.cluster.NewClient(t)
	producer.Produce(t.Context(), &kgo.Record{Topic: "in"}, nil)
	time.Sleep(80 * time.Second) // kgo closes idle connections
	r.credentials.Break(fault)
	producer.Produce(t.Context(), &kgo.Record{Topic: "in"}, nil)
	time.Sleep(4 * time.Minute) // longer than all attempts to write to a retry topic
	return r
}

func produceOutput(ctx context.Context, m *member.Member, _ *kgo.Record) error {
	return m.Produce(ctx, &kgo.Record{Topic: "out"})
}

func produceOutputSync(ctx context.Context, m *member.Member, _ *kgo.Record) error {
	return m.Client().ProduceSync(ctx, &kgo.Record{Topic: "out"}).FirstErr()
}

func TestOutputWaitsForCredentials(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, handle := range map[string]rotationHandler{
		"Produce":     produceOutput,
		"ProduceSync": produceOutputSync,
		"unowned": func(_ context.Context, m *member.Member, r *kgo.Record) error {
			return produceOutputSync(context.Background(), m, r)
		},
		"retry topic": func(ctx context.Context, m *member.Member, r *kgo.Record) error {
			if r.Offset == 1 {
				return errDown
			}
			return produceOutput(ctx, m, r)
		},
	} {
		for _, fault := range kafkatest.CredentialFaults() {
			t.Run(name+","+string(fault), func(t *testing.T) {
				kafkatest.InVirtualTime(t, func(t *testing.T) {
					var cfg member.Config
					if name == "retry topic" {
						cfg.RetryDelays = []time.Duration{time.Second}
					}
					r := startRotation(t, fault, cfg, handle)
					if h := r.Health(); h.Ready() || !strings.Contains(h.String(), string(fault)) {
						t.Errorf("got Health %q, want it unready and with the cause", h)
					}
					wantToStayUnready(t, r.Member)
					r.credentials.Renew()
					time.Sleep(time.Minute)
					written := r.cluster.PartitionInfo("out", 0).HighWatermark
					if h := r.Health(); written != 2 || r.skipped.Load() != 0 || h.Err != nil {
						t.Errorf("got %d written, %d skipped and Health %q, want 2, 0 and no error", written, r.skipped.Load(), h)
					}
				})
			})
		}
	}
}

func wantToStayUnready(t *testing.T, m *member.Member) {
	t.Helper()
	for range 60 {
		time.Sleep(2 * time.Second)
		if h := m.Health(); h.Ready() {
			t.Errorf("got Health %q, want the member to stay unready", h)
			return
		}
	}
}

func TestOutputThatFailsSlowlyKeepsTheMemberUnready(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		cfg := member.Config{StallTimeout: time.Minute, Attempts: 100, Client: []kgo.Opt{kgo.RecordDeliveryTimeout(30 * time.Second)}}
		m := w.run(cfg, func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error { return produceOutput(ctx, m, r) })
		})
		w.want(1)
		w.failWrites("out", kerr.NotEnoughReplicas, -1)
		w.fill(1, 0)
		time.Sleep(2 * time.Minute)
		wantToStayUnready(t, m.Member)
	})
}

func TestOutputWithoutCredentialsExcusesNoOtherError(t *testing.T) {
	for name, handle := range map[string]rotationHandler{
		"another client's login": func(_ context.Context, _ *member.Member, r *kgo.Record) error {
			if r.Offset == 1 {
				return kerr.SaslAuthenticationFailed
			}
			return nil
		},
		"own error": func(ctx context.Context, m *member.Member, r *kgo.Record) error {
			if produceOutputSync(ctx, m, r) != nil {
				return errors.New("no output")
			}
			return nil
		},
		"permanent": func(ctx context.Context, m *member.Member, r *kgo.Record) error {
			return member.Permanent(produceOutputSync(ctx, m, r))
		},
		"timeout": func(ctx context.Context, m *member.Member, r *kgo.Record) error {
			if r.Offset == 1 { // for a new topic, kgo.ErrRecordTimeout wraps the last error
				return produceOutput(ctx, m, r)
			}
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cfg := member.Config{Client: []kgo.Opt{kgo.RecordDeliveryTimeout(2 * time.Second)}}
				r := startRotation(t, kafkatest.RefusedLogin, cfg, handle)
				r.credentials.Renew()
				if got := r.skipped.Load(); got != 1 {
					t.Errorf("got %d skipped records, want 1", got)
				}
			})
		})
	}
}
