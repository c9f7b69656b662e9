package released

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

// errRow is a bad row's error without a mark.
var errRow = errors.New("foreign key violation")

func rejectRows(isBad func(id int) bool) func([]*kgo.Record) error {
	return func(records []*kgo.Record) error {
		if slices.ContainsFunc(ids(records), isBad) {
			return errRow
		}
		return nil
	}
}

// deciding returns a config with a fixed decision, which does not log the many failures.
func deciding(decision member.Decision) member.Config {
	cfg := member.Config{OnFailure: always(decision)}
	cfg.Logger = slog.New(slog.DiscardHandler)
	return cfg
}

func TestSinkWithRetryTopicsKeepsUp(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, oneIn := range []int{19, 5} {
		run(t, 12, func(w *world) {
			cfg := deciding(member.DeadLetter)
			cfg.RetryDelays = []time.Duration{10 * time.Second, 30 * time.Second}
			check := rejectRows(func(id int) bool { return id%oneIn == 2 })
			w.start(cfg, member.Sink(member.SinkConfig{}, func(_ context.Context, records []*kgo.Record) error {
				time.Sleep(2 * time.Millisecond)
				return check(records)
			}))
			w.traffic(100, 2*time.Minute)
			w.wantAtMost("lag", w.lag(), 1000)
		})
	}
}

func TestSinkDeadLettersARunOfBadRowsAtTheFirstStepOfItsBackoff(t *testing.T) {
	slowtest.SkipIfShort(t)
	run(t, 12, func(w *world) {
		w.produce(3000)
		w.start(deciding(member.DeadLetter), w.sink(member.SinkConfig{}, new(counter), rejectRows(func(id int) bool { return id >= 1000 && id < 1240 })))
		time.Sleep(30 * time.Second)
		w.wantAtMost("dead-letter records", len(w.kafka.Records("dead")), 100)
		time.Sleep(4 * time.Minute)
		w.wantEqual("lag", w.lag(), 0)
		w.wantEqual("saved records", len(w.saved()), 3000-240)
	})
}

// Each partition gets one record per second, and 24 of them fail.
func TestSinkKeepsHealthyPartitionsGoing(t *testing.T) {
	slowtest.SkipIfShort(t)
	run(t, 30, func(w *world) {
		w.start(deciding(member.Retry), w.sink(member.SinkConfig{}, new(counter), rejectRows(func(id int) bool { return id >= 600 && id%30 < 24 })))
		longest := 0
		for second := range 300 {
			w.traffic(30, time.Second)
			longest = max(longest, second-int(w.kafka.Committed("g", "in")[29]))
		}
		w.wantAtMost("delay of a healthy partition in seconds", longest, 60)
	})
}

// Two writes per second, in bursts of five, allow for the 60 batches in 28 s.
func TestSinkClearsABacklogUnderARateLimit(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, refusal := range []error{errDown, member.Unavailable(errDown)} {
		run(t, 6, func(w *world) {
			w.produce(6000)
			tokens, refilled := 5.0, time.Now()
			w.start(deciding(member.Retry), w.sink(member.SinkConfig{MaxRecords: 100}, new(counter), func([]*kgo.Record) error {
				tokens = min(5, tokens+2*time.Since(refilled).Seconds())
				refilled = time.Now()
				if tokens < 1 {
					return refusal
				}
				tokens--
				return nil
			}))
			w.wantAllSavedAfter(40 * time.Second)
			w.wantInOrder(w.partitions)
		})
	}
}

func TestSinkSkipsLittleInAnOutage(t *testing.T) {
	slowtest.SkipIfShort(t)
	for attempts, limit := range map[int]int{1: 15, 5: 3} {
		run(t, 50, func(w *world) {
			w.produce(5000)
			cfg := deciding(member.Skip)
			cfg.Attempts = attempts
			down := outage(time.Minute)
			w.start(cfg, w.sink(member.SinkConfig{}, new(counter), rejectRows(func(int) bool { return down() }))).WaitCommitted()
			w.wantAtMost("skipped records", w.produced-distinct(w.saved()), limit)
		})
	}
}

func TestSinkBehindAFilterRepeatsFewRowsForABadOne(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(5000)
		sink := w.sink(member.SinkConfig{}, new(counter), rejectRows(func(id int) bool { return id == 4501 }))
		w.start(deciding(member.DeadLetter), func(ctx context.Context, records []*kgo.Record) error {
			return sink(ctx, slices.DeleteFunc(records, func(r *kgo.Record) bool { return id(r)%10 == 0 }))
		}).WaitCommitted()
		w.want(outcome{committed: 5000, saved: 4499, dead: []int{4501}, maxRepeats: 1})
	})
}
