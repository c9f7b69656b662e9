package consume_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// probed returns a config with a StallTimeout that no test reaches.
func probed(order member.Order, decision member.Decision) member.Config {
	return configure(member.Config{
		StallTimeout: time.Hour, Order: order, DeadLetterTopic: "dead",
		Backoff:   func(int) time.Duration { return time.Second },
		OnFailure: func(context.Context, member.Failure) member.Decision { return decision },
	})
}

// wantReadiness lets the member settle. It must then be starting because of cause, or ready if that is nil.
func wantReadiness(t *testing.T, m *membertest.Member, when string, cause error) {
	t.Helper()
	time.Sleep(20 * time.Second)
	h := m.Health()
	if cause == nil && !h.Ready() {
		t.Errorf("%s: got %q, want a ready member", when, h)
	}
	if cause != nil && (h.State != member.HealthStarting || !errors.Is(h.Err, cause)) {
		t.Errorf("%s: got %q, want starting with the error %q", when, h, cause)
	}
}

func TestReadinessNeedsAFinishedRecordAfterAFailure(t *testing.T) {
	for name, cfg := range map[string]member.Config{
		"retried":       probed(member.ByPartition, member.Retry),
		"skipped":       probed(member.ByPartition, member.Skip),
		"dead-lettered": probed(member.ByPartition, member.DeadLetter),
		"ByKey":         probed(member.ByKey, member.DeadLetter),
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 0, func(t *testing.T, w *world) {
				var works atomic.Bool
				m := w.Start(cfg, member.Each(func(context.Context, *kgo.Record) error {
					if works.Load() {
						return nil
					}
					return errDown
				}))
				wantReadiness(t, m, "without records", nil)
				w.fill(2, 0)
				wantReadiness(t, m, "after failures", errDown)
				works.Store(true)
				w.fill(1, 0)
				wantReadiness(t, m, "after a success", nil)
				works.Store(false)
				w.fill(1, 0)
				wantReadiness(t, m, "after a later failure", nil)
			})
		})
	}
}

func TestReadinessNeedsAFinishedRecordWithoutStallTimeoutToo(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		cfg := probed(member.ByPartition, member.Retry)
		cfg.StallTimeout = 0
		m := w.Start(cfg, func(context.Context, []*kgo.Record) error { return errDown })
		wantReadiness(t, m, "after failures", errDown)
	})
}

func TestReadinessSurvivesAPoisonRecordThatHoldsBackTheCommit(t *testing.T) {
	inWorld(t, 2, func(t *testing.T, w *world) {
		m := w.Start(probed(member.ByKey, member.Retry), member.Each(func(_ context.Context, r *kgo.Record) error {
			if r.Offset == 0 {
				return errDown
			}
			return nil
		}))
		wantReadiness(t, m, "after another key's record", nil)
	})
}

func TestReadinessCountsADeferredRecordOnceItIsAcknowledged(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		m := w.Start(probed(member.ByPartition, member.Retry), member.Each(w.deferring))
		wantReadiness(t, m, "before any result", nil)
		w.ack(0).Done(errDown)
		wantReadiness(t, m, "deferred again after a failure", errDown)
		w.done(0)
		wantReadiness(t, m, "acknowledged", nil)
	})
}

func TestReadinessCountsRejectedOutputAsAFailure(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		w.failWrites("out", kerr.TopicAuthorizationFailed, -1)
		m := w.run(probed(member.ByPartition, member.Retry), func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, _ *kgo.Record) error { return m.Produce(ctx, &kgo.Record{Topic: "out"}) })
		})
		wantReadiness(t, m, "after rejected writes", kerr.TopicAuthorizationFailed)
	})
}

// unreadable is a partition handler whose Start fails.
type unreadable struct{ stateless }

func (unreadable) Start(context.Context, member.FencingToken) (int64, error) { return 0, errDown }

func TestReadinessNeedsEveryPartitionToStart(t *testing.T) {
	open := func(_ context.Context, p member.Partition) (member.PartitionHandler, error) {
		if p.Topic == "out" {
			return unreadable{}, nil
		}
		return stateless(func(context.Context, []*kgo.Record) error { return nil }), nil
	}
	for _, timeout := range []time.Duration{0, time.Hour} {
		inWorld(t, 1, func(t *testing.T, w *world) {
			cfg := member.Config{Group: "g", Topics: []string{"in", "out"}, StallTimeout: timeout}
			m := w.StartFunc(cfg, func(ctx context.Context, m *member.Member) error { return m.RunPartitions(ctx, open) })
			wantReadiness(t, m, "with StallTimeout "+timeout.String(), errDown)
		})
	}
}
