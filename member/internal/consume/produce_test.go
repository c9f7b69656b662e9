package consume_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestProduceFailsItsInputWheneverTheWriteFails(t *testing.T) {
	for name, work := range map[string]time.Duration{"early": 100 * time.Millisecond, "late": 0} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 3, func(t *testing.T, w *world) {
				w.failWrites("out", kerr.TopicAuthorizationFailed, 1)
				m := w.run(skipping(member.Config{Attempts: 1}), func(m *member.Member) member.Handler {
					return member.Each(func(ctx context.Context, r *kgo.Record) error {
						ctx, cancel := context.WithCancel(ctx)
						err := m.Produce(ctx, &kgo.Record{Topic: "out", Value: []byte{byte(r.Offset)}})
						cancel()
						time.Sleep(work)
						return err
					})
				})
				m.WaitCommitted()
				written := make(map[byte]bool)
				for _, r := range w.Records("out") {
					written[r.Value[0]] = true
				}
				if len(written) != 3 {
					t.Errorf("got the output of the offsets %v, want 0 to 2", written)
				}
			})
		})
	}
}

func TestProduceDoesNotDelayTheNextCall(t *testing.T) {
	inWorld(t, 3, func(t *testing.T, w *world) {
		w.failWrites("out", kerr.NotEnoughReplicas, -1)
		m := w.run(member.Config{MaxBatch: 1}, func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error {
				w.note(r)
				return m.Produce(ctx, &kgo.Record{Topic: "out"})
			})
		})
		w.want(0, 0, 1, 2)
		time.Sleep(20 * time.Second)
		if got := m.Partitions()[0].Blocked; got != member.BlockedByWrite {
			t.Errorf("got the blocker %q, want %q", got, member.BlockedByWrite)
		}
		if err := m.Produce(t.Context(), &kgo.Record{Topic: "out"}); err == nil {
			t.Error("got nil from Produce outside a handler, want an error")
		}
	})
}

func TestProduceDoesNotWaitForALongLinger(t *testing.T) {
	for _, opt := range []kgo.Opt{kgo.ProducerLinger(time.Minute), kgo.ManualFlushing()} {
		inWorld(t, 3, func(t *testing.T, w *world) {
			w.run(member.Config{Client: []kgo.Opt{opt}}, func(m *member.Member) member.Handler {
				return func(ctx context.Context, _ []*kgo.Record) error { return m.Produce(ctx, &kgo.Record{Topic: "out"}) }
			})
			w.want(3)
		})
	}
}

func TestProduceInOnFailure(t *testing.T) {
	for name, explicit := range map[string]bool{"Produce": true, "Client": false} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 0, func(t *testing.T, w *world) {
				w.failWrites("dead", kerr.TopicAuthorizationFailed, 1)
				var m *membertest.Member
				park := func(ctx context.Context, _ member.Failure) member.Decision {
					if explicit {
						_ = m.Produce(ctx, &kgo.Record{Topic: "dead"})
					} else {
						m.Client().Produce(ctx, &kgo.Record{Topic: "dead"}, nil)
					}
					time.Sleep(time.Second)
					return member.Skip
				}
				m = w.Start(configure(member.Config{OnFailure: park}), func(context.Context, []*kgo.Record) error { return member.Permanent(errDown) })
				w.fill(1, 0)
				m.WaitCommitted()
				if got := len(w.Records("dead")); got != 1 {
					t.Errorf("got %d parked records, want 1", got)
				}
			})
		})
	}
}

func TestUnownedOutputThatHoldsACommitIsNamed(t *testing.T) {
	for name, err := range map[string]*kerr.Error{"pending": kerr.NotEnoughReplicas, "failing": kerr.TopicAuthorizationFailed} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 3, func(t *testing.T, w *world) {
				w.failWrites("out", err, -1)
				m := w.run(member.Config{Attempts: 1}, func(m *member.Member) member.Handler {
					return member.Each(func(context.Context, *kgo.Record) error {
						m.Client().Produce(context.Background(), &kgo.Record{Topic: "out"}, nil)
						return nil
					})
				})
				time.Sleep(70 * time.Second)
				for _, want := range []string{`"out"`, "Untracked", "Member.Produce"} {
					if got := fmt.Sprint(m.Health().Err); !strings.Contains(got, want) {
						t.Errorf("got %q, want it to name %s", got, want)
					}
				}
				if err := m.Stop(); err != nil {
					t.Errorf("got %v from the shutdown, want nil", err)
				}
				w.want(0)
			})
		})
	}
}

func TestUnownedOutputOfOnFailureHoldsBackTheSkipOfABatch(t *testing.T) {
	for name, c := range map[string]struct {
		produce   func(*kgo.Client, *kgo.Record)
		committed int64
	}{
		"it fails later":      {func(client *kgo.Client, r *kgo.Record) { client.Produce(context.Background(), r, nil) }, 1},
		"it sees the failure": {func(client *kgo.Client, r *kgo.Record) { client.ProduceSync(context.Background(), r) }, 1},
		"it is untracked":     {func(client *kgo.Client, r *kgo.Record) { client.ProduceSync(member.Untracked(context.Background()), r) }, 5},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 0, func(t *testing.T, w *world) {
				var m *membertest.Member
				park := func(context.Context, member.Failure) member.Decision {
					c.produce(m.Client(), &kgo.Record{Topic: "missing"})
					return member.Skip
				}
				m = w.Start(configure(member.Config{OnFailure: park}), func(_ context.Context, records []*kgo.Record) error {
					if records[0].Offset == 1 {
						return member.Permanent(errDown)
					}
					return nil
				})
				w.fill(5, 0)
				time.Sleep(2 * time.Minute)
				w.want(c.committed)
			})
		})
	}
}

// outputContexts is a kgo hook that collects the contexts of produced records.
type outputContexts map[context.Context]bool

func (seen outputContexts) OnProduceRecordBuffered(r *kgo.Record) { seen[r.Context] = true }

func TestProduceSharesAContextWhileAMonitorAddsTheSameValues(t *testing.T) {
	type key struct{}
	values := context.WithValue(context.Background(), key{}, true)
	monitor := func(context.Context, []*kgo.Record) (context.Context, func(member.HandlerCall)) { return values, nil }
	inWorld(t, 100, func(t *testing.T, w *world) {
		seen := make(outputContexts)
		cfg := member.Config{Monitors: []member.Monitor{monitor}, Client: []kgo.Opt{kgo.WithHooks(seen)}}
		w.run(cfg, func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error {
				return m.Produce(ctx, &kgo.Record{Topic: "out"}, &kgo.Record{Topic: "out", Context: r.Context})
			})
		}).WaitCommitted()
		if len(seen) == 0 || len(seen) > 10 {
			t.Errorf("got %d contexts for the output of 100 records, want one for each of a few calls", len(seen))
		}
	})
}
