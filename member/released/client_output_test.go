package released

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

func TestClientOutputKeepsUp(t *testing.T) {
	run(t, 2, func(w *world) {
		w.startWith(member.Config{}, func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error {
				m.Client().Produce(ctx, output(r), nil)
				return nil
			})
		})
		w.traffic(400, 10*time.Second)
		time.Sleep(2 * time.Second)
		w.want(outcome{committed: 4000, forwarded: 4000})
	})
}

func TestClientOutputThatFailsAfterTheCallFailsItsInput(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		w.startWith(member.Config{OnFailure: always(member.DeadLetter)}, func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error {
				time.Sleep(20 * time.Millisecond)
				m.Client().Produce(ctx, output(r, 50), nil)
				return nil
			})
		})
		time.Sleep(15 * time.Second)
		w.want(outcome{committed: 100, forwarded: 99, maxRepeats: 10, dead: []int{50}})
	})
}

func TestClientOutputThatFailsDuringTheCallFailsItsInput(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, with := range map[string]func(context.Context) context.Context{
		"the handler's context": func(ctx context.Context) context.Context { return ctx },
		"another context":       func(context.Context) context.Context { return context.Background() },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(100)
				w.kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "out", Err: kerr.TopicAuthorizationFailed, Count: -1})
				m := w.startWith(member.Config{}, func(m *member.Member) member.Handler {
					return member.Each(func(ctx context.Context, r *kgo.Record) error {
						m.Client().Produce(with(ctx), output(r), nil)
						time.Sleep(50 * time.Millisecond)
						return nil
					})
				})
				time.Sleep(2 * time.Minute)
				w.want(outcome{})
				for _, want := range []string{`"out"`, "WRITE", "Untracked"} {
					if health := m.Health().String(); !strings.Contains(health, want) {
						w.Errorf("got the health %q, want one that names %s", health, want)
					}
				}
			})
		})
	}
}

func TestClientOutputThatIsUntrackedIsLeftToTheHandler(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		w.startWith(member.Config{}, func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error {
				if err := m.Client().ProduceSync(member.Untracked(ctx), output(r, 50)).FirstErr(); err != nil {
					return w.save(ctx, time.Millisecond, r)
				}
				return nil
			})
		})
		time.Sleep(5 * time.Second)
		w.want(outcome{committed: 100, forwarded: 99, saved: 1})
	})
}

// forwardLate returns a forwarder with a deadline for each record. The first deliveries of record 50 miss it.
func forwardLate(lateDeliveries int) func(*member.Member) member.Handler {
	var deliveries counter
	return func(m *member.Member) member.Handler {
		return member.Each(func(ctx context.Context, r *kgo.Record) error {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			time.AfterFunc(time.Second, cancel) // the write may outlast this function
			if id(r) == 50 && deliveries.add() <= lateDeliveries {
				time.Sleep(2 * time.Second)
			}
			m.Client().Produce(ctx, output(r), nil)
			time.Sleep(20 * time.Millisecond)
			return nil
		})
	}
}

func TestClientOutputWithAnExpiredContextIsRedelivered(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		w.startWith(member.Config{}, forwardLate(1))
		time.Sleep(15 * time.Second)
		w.want(outcome{committed: 100, forwarded: 100, maxRepeats: 25})
	})
}

func TestClientOutputWhoseContextAlwaysExpiresReachesOnFailure(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		w.startWith(member.Config{Attempts: 1, OnFailure: always(member.DeadLetter)}, forwardLate(100))
		time.Sleep(time.Minute)
		w.want(outcome{committed: 100, forwarded: 99, dead: []int{50}})
	})
}

func TestClientOutputWithAnotherContextHoldsBackTheCommitAndUsesNoAttempt(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(10)
		w.wantError(w.kafka.Fake().DeleteTopic("out"), nil)
		w.startWith(member.Config{Attempts: 1, OnFailure: always(member.DeadLetter)}, func(m *member.Member) member.Handler {
			return member.Each(func(_ context.Context, r *kgo.Record) error {
				m.Client().Produce(context.Background(), output(r), nil)
				return nil
			})
		})
		time.Sleep(time.Minute)
		w.want(outcome{})

		w.kafka.CreateTopic("out", 1)
		time.Sleep(30 * time.Second)
		w.want(outcome{committed: 10, forwarded: 10, maxRepeats: 10})
	})
}

func TestClientOutputThatIsUntrackedAffectsNoInput(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(10)
		w.startWith(member.Config{}, func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error {
				m.Client().Produce(member.Untracked(ctx), &kgo.Record{Topic: "missing"}, nil)
				return w.save(ctx, time.Millisecond, r)
			})
		})
		w.wantAllSavedAfter(2 * time.Second)
		w.wantAllSavedAfter(time.Minute) // the writes have failed by now
	})
}

func TestClientOutputKeepsThePermanentErrorOfItsHandler(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(20)
		w.startWith(member.Config{}, func(m *member.Member) member.Handler {
			return func(ctx context.Context, records []*kgo.Record) error {
				var errs []error
				for _, r := range records {
					errs = append(errs, m.Client().ProduceSync(ctx, output(r, 10)).FirstErr())
				}
				for i, err := range errs {
					if err != nil {
						member.Progress(ctx, i)
						return member.Permanent(err)
					}
				}
				return nil
			}
		})
		time.Sleep(10 * time.Second)
		w.want(outcome{committed: 20, forwarded: 19, maxRepeats: 60, dead: []int{10}})
	})
}
