package released

import (
	"context"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

// everyNth returns the IDs below end that are one less than a multiple of n.
func everyNth(n, end int) (ids []int) {
	for id := n - 1; id < end; id += n {
		ids = append(ids, id)
	}
	return ids
}

// counted is a middleware that counts calls.
func counted(calls *counter, next member.Handler) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) error {
		calls.add()
		return next(ctx, records)
	}
}

// A plain Each takes 10 s.
func TestShrinkingLetsACheapWrapperRepeatUnderTwoPercent(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, interval := range map[string]int{"one bad record": 4990, "0.1%": 1000, "10%": 10} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(5000)
				bad := everyNth(interval, 5000)
				w.start(member.Config{}, withTimeout(time.Second, wrapped(w.saveEach(2*time.Millisecond, bad...))))
				time.Sleep(12500 * time.Millisecond)
				w.want(outcome{committed: 5000, saved: 5000 - len(bad), maxRepeats: 99, dead: bad})
			})
		})
	}
}

// One record per call would take 110 s.
func TestShrinkingLeavesATransactionItsBatches(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, c := range map[string]struct {
		bad   []int
		calls int
		takes time.Duration
	}{
		"healthy": {calls: 23, takes: 12 * time.Second},
		"1% bad":  {bad: everyNth(100, 5000), calls: 300, takes: 20 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(5000)
				var calls counter
				w.start(member.Config{}, counted(&calls, w.withCheckpoint(20*time.Millisecond, w.saveEach(2*time.Millisecond, c.bad...))))
				time.Sleep(c.takes)
				w.want(outcome{committed: 5000, saved: 5000 - len(c.bad), maxRepeats: 40 * len(c.bad), dead: c.bad})
				w.wantAtMost("calls", calls.get(), c.calls)
			})
		})
	}
}

// batchStyles turn a write of a whole call into a handler.
var batchStyles = map[string]func(write member.Handler) member.Handler{
	"batch":        writeStyles["batch"],
	"Defer":        writeStyles["Defer"],
	"wrapped Each": func(write member.Handler) member.Handler { return inSequence(decode, write) },
}

func TestShrinkingPassesASizeLimit(t *testing.T) {
	for name, style := range batchStyles {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(3000)
				var calls counter
				w.start(member.Config{}, counted(&calls, style(func(ctx context.Context, records []*kgo.Record) error {
					if len(records) > 100 {
						return errDown
					}
					return w.save(ctx, time.Millisecond, records...)
				})))
				w.wantAllSavedAfter(30 * time.Second)
				w.wantInOrder(1)
				w.wantAtMost("calls", calls.get(), 120)
			})
		})
	}
}

func TestShrinkingPassesASizeLimitWithEndlessAttempts(t *testing.T) {
	slowtest.SkipIfShort(t)
	run(t, 1, func(w *world) {
		w.produce(3000)
		w.start(member.Config{Attempts: math.MaxInt}, func(ctx context.Context, records []*kgo.Record) error {
			if len(records) > 100 {
				return errDown
			}
			return w.save(ctx, time.Millisecond, records...)
		})
		w.wantAllSavedAfter(20 * time.Minute)
		w.wantInOrder(1)
	})
}

// The store permits one request per second, and so only those in step with the backoff.
func TestShrinkingPassesASizeLimitBehindARateLimit(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, backoff := range []time.Duration{100, 200, 250, 500} {
		run(t, 1, func(w *world) {
			w.produce(1000)
			var last time.Time
			cfg := member.Config{BatchWait: time.Second, Backoff: func(int) time.Duration { return backoff * time.Millisecond }}
			w.start(cfg, func(ctx context.Context, records []*kgo.Record) error {
				if time.Since(last) < time.Second {
					return member.Unavailable(errDown)
				}
				last = time.Now()
				if len(records) > 100 {
					return errDown
				}
				return w.save(ctx, time.Millisecond, records...)
			})
			w.wantAllSavedAfter(2 * time.Minute)
		})
	}
}

// After it has rejected a batch, the store fails any write for 20 ms.
func TestShrinkingBlamesNoRecordForTheAftermathOfABatch(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, c := range map[string]struct {
		style string
		cfg   member.Config
	}{
		"batch":        {"batch", member.Config{}},
		"wrapped Each": {"wrapped Each", member.Config{OnFailure: always(member.DeadLetter)}},
		"one attempt":  {"wrapped Each", member.Config{OnFailure: always(member.DeadLetter), Attempts: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(1000)
				down := outage(0)
				c.cfg.BatchWait = time.Second
				w.start(c.cfg, batchStyles[c.style](func(ctx context.Context, records []*kgo.Record) error {
					if len(records) > 100 {
						down = outage(20 * time.Millisecond)
					}
					if down() {
						return errDown
					}
					return w.save(ctx, time.Millisecond, records...)
				}))
				w.wantAllSavedAfter(2 * time.Minute)
			})
		})
	}
}

func TestShrinkingPassesRareTransientErrors(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(5000)
		writes := 0
		w.start(member.Config{}, func(ctx context.Context, records []*kgo.Record) error {
			for range records {
				writes++
				if writes%1000 == 0 {
					return errDown
				}
			}
			return w.save(ctx, time.Millisecond, records...)
		})
		w.wantAllSavedAfter(30 * time.Second)
	})
}

// Each second allows for one write, so smaller calls would never finish.
func TestShrinkingSparesABatchUnderARateLimit(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, style := range batchStyles {
		for mark, limited := range map[string]error{"unmarked": errDown, "Unavailable": member.Unavailable(errDown)} {
			t.Run(name+","+mark, func(t *testing.T) {
				run(t, 1, func(w *world) {
					w.produce(1000)
					var last time.Time
					cfg := member.Config{MaxBatch: 100, BatchWait: time.Second, Attempts: 1, Backoff: func(int) time.Duration { return 100 * time.Millisecond }}
					w.start(cfg, style(func(ctx context.Context, records []*kgo.Record) error {
						if time.Since(last) < time.Second {
							return limited
						}
						last = time.Now()
						return w.save(ctx, 0, records...)
					}))
					w.wantAllSavedAfter(25 * time.Second)
				})
			})
		}
	}
}

func TestShrinkingSparesABatchThatIsUnavailableOrHasAttemptsLeft(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, c := range map[string]struct {
		attempts int
		err      error
	}{"Unavailable": {1, member.Unavailable(errDown)}, "attempts": {100, errDown}} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(100)
				down := outage(5 * time.Minute)
				w.start(member.Config{BatchWait: time.Second, Attempts: c.attempts}, func(ctx context.Context, records []*kgo.Record) error {
					w.wantEqual("batch size", len(records), 100)
					if down() {
						return c.err
					}
					return w.save(ctx, 0, records...)
				})
				w.wantAllSavedAfter(320 * time.Second)
			})
		})
	}
}

// The lookup becomes four times slower, and leaves no time for the first record of Each.
func TestShrinkingPassesATimeoutBeforeEach(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, passesOn := range map[string]bool{"the wrapper fails": false, "Each fails": true} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(1000) // 100 s of work
				lookUp := func(ctx context.Context, records []*kgo.Record) error {
					perRecord := 30 * time.Millisecond
					if id(records[0]) > 200 {
						perRecord *= 4
					}
					if err := w.flush(perRecord)(ctx, records); !passesOn {
						return err
					}
					return nil
				}
				w.start(member.Config{Attempts: 1}, withTimeout(5*time.Second, inSequence(lookUp, w.saveEach(2*time.Millisecond))))
				w.wantAllSavedAfter(2 * time.Minute)
			})
		})
	}
}

// Each only passes the records on, so it takes no time.
func TestShrinkingKeepsTheCallsOfAPoolWithinHalfOfDrainTimeout(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(6000)
		var sizes []int
		w.start(member.Config{}, inSequence(decode, func(ctx context.Context, records []*kgo.Record) error {
			sizes = append(sizes, len(records))
			return w.flush(5*time.Millisecond)(ctx, records)
		})).WaitCommitted()
		w.wantAtMost("batch size", slices.Max(sizes), 1600) // 8 s
	})
}
