package consume_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

// A lastWrite is a way to turn an input record into a record of another topic.
type lastWrite struct {
	cfg     member.Config
	topic   string
	handle  func(ctx, run context.Context, m *member.Member, r *kgo.Record) error
	drained []string // the steps after whose delay a drain still finishes the record
}

func lastWrites() map[string]lastWrite {
	fail := func(context.Context, context.Context, *member.Member, *kgo.Record) error { return errDown }
	deadLetter := func(context.Context, member.Failure) member.Decision { return member.DeadLetter }
	both, onlyWrite := []string{"handler", "write"}, []string{"write"}
	return map[string]lastWrite{
		"Produce": {topic: "out", drained: both, handle: func(ctx, _ context.Context, m *member.Member, r *kgo.Record) error {
			return m.Produce(ctx, outputFor(r))
		}},
		"Produce with expired contexts": {topic: "out", drained: both, handle: func(ctx, _ context.Context, m *member.Member, r *kgo.Record) error {
			output := outputFor(r)
			output.Context = expired(context.Background())
			return m.Produce(expired(ctx), output)
		}},
		"Client": {topic: "out", drained: both, handle: func(ctx, _ context.Context, m *member.Member, r *kgo.Record) error {
			m.Client().ProduceSync(ctx, outputFor(r))
			return nil
		}},
		"Client with the run's context": {topic: "out", handle: func(_, run context.Context, m *member.Member, r *kgo.Record) error {
			m.Client().ProduceSync(run, outputFor(r))
			return nil
		}},
		"dead letter":  {topic: "dead", handle: fail, drained: onlyWrite, cfg: member.Config{Attempts: 1, DeadLetterTopic: "dead", OnFailure: deadLetter}},
		"retry record": {topic: "in-g-retry-3600000", handle: fail, drained: onlyWrite, cfg: member.Config{Attempts: 1, RetryDelays: []time.Duration{time.Hour}}},
	}
}

// releaseTimeout is the DrainTimeout of a release.
const releaseTimeout = 10 * time.Second

// A release is a member that gives up its partition while its first record is delayed. A second member takes over.
type release struct {
	cause   string
	delayed string // the handler, or the write just before kgo checks its context
	delay   time.Duration
}

func releases() (all []release) {
	for _, cause := range []string{"revocation", "shutdown", "canceled Run"} {
		for _, delayed := range []string{"handler", "write"} {
			all = append(all, release{cause, delayed, releaseTimeout / 2}, release{cause, delayed, releaseTimeout + time.Second})
		}
	}
	return all
}

// bufferedHook is a kgo.HookProduceRecordBuffered.
type bufferedHook func()

func (h bufferedHook) OnProduceRecordBuffered(*kgo.Record) { h() }

// play returns the number of handler calls.
func (r release) play(w *world, write lastWrite) int32 {
	var calls atomic.Int32
	var wasDelayed atomic.Bool
	began := make(chan struct{})
	delayOnce := func(step string) {
		if step == r.delayed && !wasDelayed.Swap(true) {
			close(began)
			time.Sleep(r.delay)
		}
	}
	cfg := configure(write.cfg)
	cfg.DrainTimeout = releaseTimeout
	cfg.Client = []kgo.Opt{kgo.WithHooks(bufferedHook(func() { delayOnce("write") }))}
	run := func(run context.Context, m *member.Member) error {
		handler := member.Each(func(ctx context.Context, record *kgo.Record) error {
			calls.Add(1)
			delayOnce("handler")
			return write.handle(ctx, run, m, record)
		})
		if r.cause == "canceled Run" {
			return errors.Join(m.Run(run, handler), m.Close(context.Background()))
		}
		return m.RunUntil(run, handler)
	}

	first := w.StartFunc(cfg, run)
	w.fill(1, 0)
	<-began
	if r.cause == "revocation" {
		first.Client().PurgeTopicsFromConsuming("in")
	} else {
		_ = first.Stop() // it fails if the drain times out
	}
	second := w.StartFunc(cfg, run)
	time.Sleep(time.Minute)
	_ = errors.Join(first.Stop(), second.Stop()) // a canceled Run returns its context's error
	return calls.Load()
}

// kgo fails a record at once if its context is canceled.
func TestOutputDuringAReleaseIsWrittenOrRedelivered(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, write := range lastWrites() {
		for _, r := range releases() {
			t.Run(fmt.Sprint(name, ",", r.cause, ",", r.delayed, ",", r.delay), func(t *testing.T) {
				inWorld(t, 0, func(t *testing.T, w *world) {
					calls := r.play(w, write)
					committed, written := w.Committed("g", "in")[0], len(w.Records(write.topic))
					if committed != 1 || written == 0 {
						t.Errorf("got the commit %d and %d written records, want 1 and at least 1", committed, written)
					}
					drains := r.cause != "canceled Run" && r.delay < releaseTimeout
					if drains && slices.Contains(write.drained, r.delayed) && calls != 1 {
						t.Errorf("got %d calls, want the drain to finish the first", calls)
					}
				})
			})
		}
	}
}
