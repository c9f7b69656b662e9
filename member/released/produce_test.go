package released

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
	"github.com/groupkit/groupkit/member/transact"
)

func forward(m *member.Member) member.Handler {
	return member.Each(func(ctx context.Context, r *kgo.Record) error { return m.Produce(ctx, output(r)) })
}

func TestProduceDoesNotDelayTheNextCall(t *testing.T) {
	run(t, 1, func(w *world) {
		w.startWith(member.Config{MaxBatch: 1}, forward)
		w.traffic(400, 5*time.Second)
		time.Sleep(2 * time.Second)
		w.want(outcome{committed: 2000, forwarded: 2000})
	})
}

func TestProduceHoldsBackTheCommitUntilTheOutputIsWritten(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(10)
		w.wantError(w.kafka.Fake().DeleteTopic("out"), nil)
		w.startWith(member.Config{OnFailure: member.DeadLetterPermanent}, forward)
		time.Sleep(time.Minute)
		w.want(outcome{})

		w.kafka.CreateTopic("out", 1)
		time.Sleep(30 * time.Second)
		w.want(outcome{committed: 10, forwarded: 10, maxRepeats: 10})
	})
}

func TestProduceOfOversizedOutputDeadLettersNoNeighbor(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(20)
		w.startWith(member.Config{OnFailure: always(member.DeadLetter)}, func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error { return m.Produce(ctx, output(r, 10)) })
		})
		time.Sleep(30 * time.Second)
		w.want(outcome{committed: 20, forwarded: 19, maxRepeats: 50, dead: []int{10}})
	})
}

func TestProduceInOnFailureMustSucceedBeforeASkip(t *testing.T) {
	run(t, 1, func(w *world) {
		var m atomic.Pointer[membertest.Member]
		cfg := member.Config{OnFailure: func(ctx context.Context, f member.Failure) member.Decision {
			if m.Load().Produce(ctx, output(f.Records[0], 7)) != nil {
				return member.Retry
			}
			return member.Skip
		}}
		m.Store(w.start(cfg, w.saveEach(time.Millisecond, 3, 7)))
		w.traffic(1, 8*time.Second)
		time.Sleep(10 * time.Second)
		w.want(outcome{committed: 7, saved: 6, forwarded: 1})
	})
}

func TestProduceInOnFailureWorksUnderTransact(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(3)
		var running *member.Member
		cfg := member.Config{Group: "g", Topics: []string{"in"}, Client: []kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadCommitted())}}
		cfg.OnFailure = func(ctx context.Context, f member.Failure) member.Decision {
			w.wantError(running.Produce(ctx, output(f.Records[0])), nil)
			return member.Skip
		}
		w.kafka.StartFunc(cfg, func(ctx context.Context, m *member.Member) error {
			running = m
			return transact.Run(ctx, m, func(context.Context, *kgo.Record) ([]*kgo.Record, error) {
				return nil, member.Permanent(errors.New("malformed"))
			})
		})
		time.Sleep(15 * time.Second)
		w.want(outcome{committed: 3, forwarded: 3})
	})
}

func TestProduceAfterProgressStopsTheMember(t *testing.T) {
	for name, c := range map[string]struct {
		cfg       member.Config
		unnoticed int // committed records that may lack their output
	}{
		"one record": {},
		// Until the last mark, each output looks like that of the next record, and the stop can cancel it.
		"a batch": {member.Config{BatchWait: time.Second}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(100)
				m := w.startWith(c.cfg, func(m *member.Member) member.Handler {
					return func(ctx context.Context, records []*kgo.Record) error {
						for i, r := range records {
							member.Progress(ctx, i+1)
							_ = m.Produce(ctx, output(r))
						}
						return nil
					}
				})
				w.wantStopped(m, "call Produce before Progress")
				w.wantAtMost("committed records", w.committed(), len(w.kafka.Records("out"))+c.unnoticed)
			})
		})
	}
}
