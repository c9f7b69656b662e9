package scenarios

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// A callRecorder is a Monitor that records each call as text. It numbers the contexts that it returns, so a
// retry in the same context has the same number.
type callRecorder struct {
	mu    sync.Mutex
	spans int
	notes []string
}

type numberKey struct{}

func (c *callRecorder) monitor(ctx context.Context, records []*kgo.Record) (context.Context, func(member.HandlerCall)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	span, again := ctx.Value(numberKey{}).(int)
	if !again {
		c.spans++
		span = c.spans
		ctx = context.WithValue(ctx, numberKey{}, span)
	}
	var values []string
	for _, r := range records {
		values = append(values, string(r.Value))
	}
	return ctx, func(call member.HandlerCall) {
		c.mu.Lock()
		defer c.mu.Unlock()
		note := fmt.Sprintf("%d: %s %s, %d+%d, attempt %d", span, strings.Join(values, ","), call.Outcome, call.Handled, call.Left, call.Attempt)
		if call.Continued {
			note += ", continued"
		}
		if call.Err != nil {
			note += ", failed"
		}
		c.notes = append(c.notes, note)
	}
}

func (c *callRecorder) all() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.notes)
}

// The second of four records fails, a varying number of times and with each decision.
func TestMonitorsSeeEachOutcome(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, test := range []struct {
		name     string
		batches  bool
		failures int // of record 1
		decision member.Decision
		want     []string
	}{
		{name: "Each", want: []string{
			"1: 0 handled, 1+0, attempt 1",
			"2: 1 handled, 1+0, attempt 1",
			"3: 2 handled, 1+0, attempt 1",
			"4: 3 handled, 1+0, attempt 1",
		}},
		{name: "Each, retried", failures: 1, want: []string{
			"1: 0 handled, 1+0, attempt 1",
			"2: 1 retried, 0+1, attempt 1, continued, failed",
			"2: 1 handled, 1+0, attempt 2",
			"3: 2 handled, 1+0, attempt 1",
			"4: 3 handled, 1+0, attempt 1",
		}},
		{name: "Each, Skip", failures: 2, decision: member.Skip, want: []string{
			"1: 0 handled, 1+0, attempt 1",
			"2: 1 retried, 0+1, attempt 1, continued, failed",
			"2: 1 skipped, 0+1, attempt 2, failed",
			"3: 2 handled, 1+0, attempt 1",
			"4: 3 handled, 1+0, attempt 1",
		}},
		{name: "Each, DeadLetter", failures: 2, decision: member.DeadLetter, want: []string{
			"1: 0 handled, 1+0, attempt 1",
			"2: 1 retried, 0+1, attempt 1, continued, failed",
			"2: 1 dead-lettered, 0+1, attempt 2, failed",
			"3: 2 handled, 1+0, attempt 1",
			"4: 3 handled, 1+0, attempt 1",
		}},
		{name: "Each, Retry", failures: 2, decision: member.Retry, want: []string{
			"1: 0 handled, 1+0, attempt 1",
			"2: 1 retried, 0+1, attempt 1, continued, failed",
			"2: 1 retried, 0+1, attempt 2, failed",
			"3: 1 handled, 1+0, attempt 1",
			"4: 2 handled, 1+0, attempt 1",
			"5: 3 handled, 1+0, attempt 1",
		}},
		{name: "Each, StopPartition", failures: 2, decision: member.StopPartition, want: []string{
			"1: 0 handled, 1+0, attempt 1",
			"2: 1 retried, 0+1, attempt 1, continued, failed",
			"2: 1 stopped, 0+1, attempt 2, failed",
		}},
		{name: "batches", batches: true, want: []string{
			"1: 0 handled, 1+0, attempt 1",
			"2: 1,2,3 handled, 3+0, attempt 1",
		}},
		{name: "batches, retried", batches: true, failures: 1, want: []string{
			"1: 0 handled, 1+0, attempt 1",
			"2: 1,2,3 retried, 0+3, attempt 1, continued, failed",
			"2: 1,2,3 handled, 3+0, attempt 2",
		}},
		{name: "batches, DeadLetter", batches: true, failures: 4, decision: member.DeadLetter, want: []string{
			"1: 0 handled, 1+0, attempt 1",
			"2: 1,2,3 retried, 0+3, attempt 1, continued, failed",
			"2: 1,2,3 retried, 0+3, attempt 2, failed",
			"3: 1 retried, 0+1, attempt 1, continued, failed",
			"3: 1 dead-lettered, 0+1, attempt 2, failed",
			"4: 2,3 handled, 2+0, attempt 1",
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			testResults(t, 4, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("dead", 1)
				var recorder callRecorder
				failures := 0
				handle := func(_ context.Context, r *kgo.Record) error {
					if string(r.Value) == "1" && failures < test.failures {
						failures++
						return errBad
					}
					return nil
				}
				handler := member.Each(handle)
				if test.batches {
					handler = func(ctx context.Context, records []*kgo.Record) error { return handle(ctx, records[0]) }
				}
				m := kafka.Start(onT(member.Config{
					Monitors: []member.Monitor{recorder.monitor}, Attempts: 2, DeadLetterTopic: "dead",
					OnFailure: func(context.Context, member.Failure) member.Decision { return test.decision },
				}), handler)
				if test.decision == member.StopPartition {
					time.Sleep(time.Minute)
				} else {
					m.WaitCommitted()
				}
				if got := recorder.all(); !slices.Equal(got, test.want) {
					t.Errorf("got\n\t%s\nwant\n\t%s", strings.Join(got, "\n\t"), strings.Join(test.want, "\n\t"))
				}
			})
		})
	}
}

// The records reported through Progress count as handled, and the rest are retried in the same context.
func TestMonitorsSeeProgress(t *testing.T) {
	testResults(t, 4, func(t *testing.T, kafka *membertest.Kafka) {
		var recorder callRecorder
		m := start(kafka, member.Config{Monitors: []member.Monitor{recorder.monitor}}, func(*membertest.Member) member.Handler {
			return func(ctx context.Context, records []*kgo.Record) error {
				if len(records) == 3 {
					member.Progress(ctx, 2)
					panic(errBad)
				}
				return nil
			}
		})
		m.WaitCommitted()
		if got, want := recorder.all(), []string{
			"1: 0 handled, 1+0, attempt 1",
			"2: 1,2,3 retried, 2+1, attempt 1, continued, failed",
			"2: 3 handled, 1+0, attempt 2",
		}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// A record in its backoff is left to the next owner when the member stops.
func TestMonitorsSeeInterruptedRetries(t *testing.T) {
	testResults(t, 1, func(t *testing.T, kafka *membertest.Kafka) {
		var recorder callRecorder
		m := start(kafka, member.Config{
			Monitors: []member.Monitor{recorder.monitor}, Backoff: func(int) time.Duration { return time.Hour },
		}, func(*membertest.Member) member.Handler {
			return member.Each(func(context.Context, *kgo.Record) error { return errBad })
		})
		time.Sleep(time.Minute)
		if got := recorder.all(); len(got) > 0 {
			t.Errorf("got %q before the outcome was known, want nothing", got)
		}
		if err := m.Stop(); err != nil {
			t.Error(err)
		}
		if got, want := recorder.all(), []string{"1: 0 interrupted, 0+1, attempt 1, failed"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// Monitors add values to the handler's context, but only the member cancels it, for example when its lease
// expires.
func TestMonitorsOnlyAddValuesToTheContext(t *testing.T) {
	for name, each := range map[string]func(func(context.Context, *kgo.Record) error) member.Handler{
		"a batch": func(handle func(context.Context, *kgo.Record) error) member.Handler {
			return func(ctx context.Context, records []*kgo.Record) error { return handle(ctx, records[0]) }
		},
		"Each": member.Each,
	} {
		t.Run(name, func(t *testing.T) {
			testResults(t, 2, func(t *testing.T, kafka *membertest.Kafka) {
				type userKey struct{}
				first, second := callRecorder{}, callRecorder{spans: 10}
				calls := 0
				m := start(kafka, traced(&tracer{}, member.Config{
					Monitors: []member.Monitor{
						first.monitor,
						func(context.Context, []*kgo.Record) (context.Context, func(member.HandlerCall)) { return nil, nil },
						func(ctx context.Context, records []*kgo.Record) (context.Context, func(member.HandlerCall)) {
							if ctx.Value(numberKey{}) == nil {
								t.Error("the monitor's context lacks the previous monitor's value, want it inherited")
							}
							// Canceling a monitor's context must not affect the handler.
							ctx, cancel := context.WithCancel(ctx)
							cancel()
							return ctx, nil
						},
						func(context.Context, []*kgo.Record) (context.Context, func(member.HandlerCall)) { panic("monitor") },
						func(_ context.Context, records []*kgo.Record) (context.Context, func(member.HandlerCall)) {
							_, done := second.monitor(context.Background(), records)
							return nil, func(call member.HandlerCall) { done(call); panic("done") }
						},
					},
				}), func(*membertest.Member) member.Handler {
					handler := each(func(ctx context.Context, r *kgo.Record) error {
						calls++
						for _, its := range []context.Context{ctx, r.Context} {
							if its.Value(numberKey{}) == nil {
								t.Error("the context lacks the monitor's value, want it inherited")
							}
							if its.Err() != nil || member.Interrupted(its) {
								t.Errorf("the call starts halted or with the error %v, want neither", its.Err())
							}
						}
						if got := ctx.Value(userKey{}); got != "the user's" {
							t.Errorf("got the value %v, want that of the user's wrapper", got)
						}
						if got := ctx.Value(spanKey{}); got != "span of "+string(r.Value) {
							t.Errorf("got the value %v, want the record's span", got)
						}
						if calls != 2 {
							return nil
						}
						kafka.Hang()
						defer kafka.Recover()
						derived, cancel := context.WithCancel(r.Context)
						defer cancel()
						select {
						case <-derived.Done():
						case <-time.After(time.Hour):
							t.Error("the record's context is live after an hour, want it canceled with the lease")
						}
						if why := context.Cause(derived); why == nil || why != context.Cause(ctx) || errors.Is(why, context.Canceled) { //nolint:errorlint // identity is intended
							t.Errorf("the record's context has the cause %v, want the handler's, %v, and not context.Canceled", why, context.Cause(ctx))
						}
						return ctx.Err()
					})
					return func(ctx context.Context, records []*kgo.Record) error {
						return handler(context.WithValue(ctx, userKey{}, "the user's"), records)
					}
				})
				m.WaitCommitted()
				want := []string{"0 handled, 1+0, attempt 1", "1 interrupted, 0+1, attempt 1, failed", "1 handled, 1+0, attempt 1"}
				for _, recorder := range []*callRecorder{&first, &second} {
					got := recorder.all()
					for i := range got {
						_, got[i], _ = strings.Cut(got[i], ": ")
					}
					if !slices.Equal(got, want) {
						t.Errorf("a monitor saw %q, want %q", got, want)
					}
				}
			})
		})
	}
}

// OnFailure and the dead-letter write both run in the monitor's context.
func TestADeadLetterIsWrittenInTheMonitorsContext(t *testing.T) {
	testResults(t, 1, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("dead", 1)
		hook := &tracer{}
		cfg := traced(hook, member.Config{Attempts: 1, DeadLetterTopic: "dead"})
		cfg.Monitors = []member.Monitor{func(ctx context.Context, _ []*kgo.Record) (context.Context, func(member.HandlerCall)) {
			return context.WithValue(ctx, spanKey{}, fmt.Sprintf("child of the %v", ctx.Value(spanKey{}))), nil
		}}
		cfg.OnFailure = func(ctx context.Context, f member.Failure) member.Decision {
			if got := ctx.Value(spanKey{}); got != "child of the span of 0" || f.Records[0].Context.Value(spanKey{}) != got {
				t.Errorf("OnFailure got the span %v, want the monitor's in its context and in the record's", got)
			}
			return member.DeadLetter
		}
		start(kafka, cfg, func(*membertest.Member) member.Handler {
			return member.Each(func(context.Context, *kgo.Record) error { return errBad })
		}).WaitCommitted()
		if got := hook.spans(); !slices.Equal(got, []any{"child of the span of 0"}) {
			t.Errorf("records were produced in the spans %v, want one in the monitor's", got)
		}
	})
}

// The decision about the record on which Each failed does not apply to the records after it.
func TestMonitorsSeeWhichRecordOfABatchWasSkipped(t *testing.T) {
	testResults(t, 5, func(t *testing.T, kafka *membertest.Kafka) {
		var recorder callRecorder
		each := member.Each(func(_ context.Context, r *kgo.Record) error {
			if string(r.Value) == "2" {
				return errBad
			}
			return nil
		})
		m := start(kafka, member.Config{
			Monitors: []member.Monitor{recorder.monitor}, Attempts: 1,
			OnFailure: func(context.Context, member.Failure) member.Decision { return member.Skip },
		}, func(*membertest.Member) member.Handler {
			return func(ctx context.Context, records []*kgo.Record) error {
				if string(records[0].Value) == "0" {
					return nil // without Each, so that the next call is for a batch
				}
				return each(ctx, records)
			}
		})
		m.WaitCommitted()
		if got, want := recorder.all(), []string{
			"1: 0 handled, 1+0, attempt 1",
			"2: 1,2,3,4 retried, 0+4, attempt 1, failed",
			"3: 1 handled, 1+0, attempt 1",
			"4: 2 skipped, 0+1, attempt 1, failed",
			"5: 3 handled, 1+0, attempt 1", // the wrapper has no cost, so its calls stay small
			"6: 4 handled, 1+0, attempt 1",
		}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestMonitorsSeeAHandlerThatUsesEachOnlySometimes(t *testing.T) {
	testResults(t, 6, func(t *testing.T, kafka *membertest.Kafka) {
		var recorder callRecorder
		each := member.Each(func(context.Context, *kgo.Record) error { return nil })
		m := start(kafka, member.Config{Monitors: []member.Monitor{recorder.monitor}, MaxBatch: 2}, func(*membertest.Member) member.Handler {
			return func(ctx context.Context, records []*kgo.Record) error {
				if string(records[0].Value) == "1" {
					return nil
				}
				return each(ctx, records)
			}
		})
		m.WaitCommitted()
		if got, want := recorder.all(), []string{
			"1: 0 handled, 1+0, attempt 1",
			"2: 1,2 handled, 2+0, attempt 1", // one batch, although the previous call used Each
			"3: 3,4 handled, 2+0, attempt 1", // one batch, although this call uses Each
			"4: 5 handled, 1+0, attempt 1",
		}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// With ByKey, the records of a partition are handled concurrently, each in its own context.
func TestMonitorsSeeEachRecordWithByKey(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		var want []string
		for i := range 20 {
			value := fmt.Sprint(i)
			kafka.ProduceRecords(&kgo.Record{Topic: "t", Key: []byte{byte(i % 5)}, Value: []byte(value)})
			if i == 7 {
				want = append(want, value+" retried, 0+1, attempt 1, continued, failed", value+" handled, 1+0, attempt 2")
				continue
			}
			want = append(want, value+" handled, 1+0, attempt 1")
		}
		var recorder callRecorder
		var mu sync.Mutex
		spans, failed := make(map[int]string), false
		kafka.Start(member.Config{
			Group: "g", Topics: []string{"t"}, Order: member.ByKey, Monitors: []member.Monitor{recorder.monitor},
		}, member.Each(func(ctx context.Context, r *kgo.Record) error {
			time.Sleep(time.Second)
			mu.Lock()
			defer mu.Unlock()
			span := ctx.Value(numberKey{}).(int)
			if other, taken := spans[span]; taken && other != string(r.Value) {
				t.Errorf("records %s and %s share a context, want one each", other, r.Value)
			}
			spans[span] = string(r.Value)
			if string(r.Value) == "7" && !failed {
				failed = true
				return errBad
			}
			return nil
		})).WaitCommitted()
		got := recorder.all()
		for i := range got {
			_, got[i], _ = strings.Cut(got[i], ": ")
		}
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// A handler with its own timeout may return while Each is still running.
func TestMonitorsOfAHandlerThatDoesNotWaitForEach(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		calls := &callRecorder{}
		slow := member.Each(func(context.Context, *kgo.Record) error {
			time.Sleep(10 * time.Millisecond)
			return nil
		})
		late := errors.New("too late")
		kafka.Start(member.Config{
			Group: "g", Topics: []string{"t"}, Monitors: []member.Monitor{calls.monitor},
			OnFailure: func(context.Context, member.Failure) member.Decision { return member.Skip },
		}, func(ctx context.Context, records []*kgo.Record) error {
			done := make(chan error, 1)
			go func() { done <- slow(ctx, records) }()
			select {
			case err := <-done:
				return err
			case <-time.After(15 * time.Millisecond):
				return late
			}
		})
		kafka.Produce("t", "a")
		time.Sleep(time.Minute)
		kafka.Produce("t", "b", "c", "d")
		time.Sleep(time.Minute)
		want := []string{"1: a handled, 1+0, attempt 1", "2: b handled, 1+0, attempt 1"}
		if got := calls.all(); len(got) < len(want) || !slices.Equal(got[:len(want)], want) {
			t.Errorf("the monitor saw %q, want it to start with %q", got, want)
		}
	})
}
