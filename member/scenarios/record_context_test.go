package scenarios

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

type spanKey struct{}

// A tracer sets record contexts as kotel does: each fetched record gets one that is never canceled.
type tracer struct {
	mu       sync.Mutex
	produced []any // the spans in which records were produced
}

func (*tracer) OnFetchRecordBuffered(r *kgo.Record) {
	r.Context = context.WithValue(context.Background(), spanKey{}, "span of "+string(r.Value))
}

func (*tracer) OnFetchRecordUnbuffered(r *kgo.Record, _ bool) { _ = r.Context.Value(spanKey{}) }

func (h *tracer) OnProduceRecordBuffered(r *kgo.Record) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.produced = append(h.produced, r.Context.Value(spanKey{}))
}

func (h *tracer) spans() []any {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.produced)
}

func traced(h *tracer, cfg member.Config) member.Config {
	cfg.Client = append(cfg.Client, kgo.WithHooks(h))
	return cfg
}

// Work that uses the record's context must stop when the lease expires, before a successor starts.
func TestARecordsContextIsCanceledWithTheHandlers(t *testing.T) {
	for name, each := range map[string]func(func(context.Context, *kgo.Record) error) member.Handler{
		"a batch": func(handle func(context.Context, *kgo.Record) error) member.Handler {
			return func(ctx context.Context, records []*kgo.Record) error { return handle(ctx, records[0]) }
		},
		"Each": member.Each,
	} {
		t.Run(name, func(t *testing.T) {
			testResults(t, 1, func(t *testing.T, kafka *membertest.Kafka) {
				calls := 0
				m := start(kafka, traced(&tracer{}, member.Config{}), func(*membertest.Member) member.Handler {
					return each(func(ctx context.Context, r *kgo.Record) error {
						if calls++; calls > 1 {
							if err := r.Context.Err(); err != nil {
								t.Errorf("the next call starts with the error %v, want nil", err)
							}
							return nil
						}
						if got := r.Context.Value(spanKey{}); got != "span of 0" {
							t.Errorf("got the value %v, want the record's span", got)
						}
						derived, cancel := context.WithCancel(r.Context)
						defer cancel()
						kafka.Hang()
						select {
						case <-derived.Done():
						case <-time.After(time.Hour):
							t.Error("the record's context is live after an hour, want it canceled with the lease")
						}
						if got, want := context.Cause(derived), context.Cause(ctx); got == nil || got != want { //nolint:errorlint // identity is intended
							t.Errorf("the record's context has the cause %v, want the handler's, %v", got, want)
						}
						kafka.Recover()
						return r.Context.Err()
					})
				})
				m.WaitCommitted()
				if calls != 2 {
					t.Errorf("%d calls, want 2", calls)
				}
			})
		})
	}
}

// Progress and Interrupted accept the record's context, in retries too.
func TestARecordsContextBelongsToTheCall(t *testing.T) {
	testResults(t, 3, func(t *testing.T, kafka *membertest.Kafka) {
		var firsts []string
		m := start(kafka, traced(&tracer{}, member.Config{}), func(*membertest.Member) member.Handler {
			return func(_ context.Context, records []*kgo.Record) error {
				firsts = append(firsts, string(records[0].Value))
				if member.Interrupted(records[0].Context) {
					t.Error("Interrupted = true, want false")
				}
				member.Progress(records[0].Context, 1)
				if len(records) > 1 {
					return errors.New("no")
				}
				return nil
			}
		})
		m.WaitCommitted()
		if want := []string{"0", "1", "2"}; !slices.Equal(firsts, want) {
			t.Errorf("the calls started at %v, want %v", firsts, want)
		}
	})
}

// A goroutine that the handler left running may read the record during a retry. Run this with the race
// detector.
func TestARetryDoesNotModifyTheRecordsOfAnEarlierCall(t *testing.T) {
	testResults(t, 1, func(t *testing.T, kafka *membertest.Kafka) {
		var earlier context.Context
		again := make(chan struct{})
		var left sync.WaitGroup
		m := start(kafka, traced(&tracer{}, member.Config{}), func(*membertest.Member) member.Handler {
			return func(_ context.Context, records []*kgo.Record) error {
				if earlier != nil {
					close(again)
					return nil
				}
				earlier = records[0].Context
				left.Go(func() {
					for range 1000 {
						if records[0].Context != earlier {
							t.Error("the record's context was replaced, want it unchanged")
							return
						}
						time.Sleep(time.Millisecond)
					}
					<-again
					if records[0].Context.Err() == nil {
						t.Error("the context of a finished call is live, want it canceled")
					}
				})
				return errors.New("no")
			}
		})
		m.WaitCommitted()
		left.Wait()
	})
}

// OnFailure gets the records with their values, and the dead-letter record is written in the record's span.
func TestADeadLetterStaysInTheTrace(t *testing.T) {
	testResults(t, 2, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("dead", 1)
		hook := &tracer{}
		cfg := traced(hook, member.Config{Attempts: 1, DeadLetterTopic: "dead"})
		cfg.OnFailure = func(ctx context.Context, f member.Failure) member.Decision {
			recordCtx := f.Records[0].Context
			if recordCtx.Value(spanKey{}) != "span of 1" || recordCtx.Err() != nil || recordCtx.Done() != ctx.Done() {
				t.Errorf("OnFailure got a record with the span %v and the error %v, want its own span and the call's live context", recordCtx.Value(spanKey{}), recordCtx.Err())
			}
			return member.DeadLetter
		}
		m := start(kafka, cfg, func(*membertest.Member) member.Handler {
			return member.Each(func(_ context.Context, r *kgo.Record) error {
				if string(r.Value) == "1" {
					return errors.New("no")
				}
				return nil
			})
		})
		m.WaitCommitted()
		if got := len(kafka.Records("dead")); got != 1 {
			t.Errorf("got %d dead-letter records, want 1", got)
		}
		if got := hook.spans(); !slices.Equal(got, []any{"span of 1"}) {
			t.Errorf("records were produced in the spans %v, want one in the span of record 1", got)
		}
	})
}

// Output that is produced with the record's context is attributed to the handler, even from another
// goroutine.
func TestOutputIsAttributedByTheRecordsContext(t *testing.T) {
	testResults(t, 10, func(t *testing.T, kafka *membertest.Kafka) {
		hook := &tracer{}
		m := start(kafka, traced(hook, member.Config{Client: []kgo.Opt{kgo.ProducerLinger(time.Minute)}}), func(m *membertest.Member) member.Handler {
			return func(_ context.Context, records []*kgo.Record) error {
				var all sync.WaitGroup
				for _, r := range records {
					all.Go(func() { m.Client().Produce(r.Context, &kgo.Record{Topic: "out", Value: r.Value}, nil) })
				}
				all.Wait()
				return nil
			}
		})
		m.WaitCommitted()
		if got := len(kafka.Records("out")); got != 10 {
			t.Errorf("got %d output records when all input was committed, want 10", got)
		}
		if got := hook.spans(); len(got) != 10 || slices.Contains(got, nil) {
			t.Errorf("output was produced in the spans %v, want 10 spans", got)
		}
	})
}

// A handler may recycle pooled records, in the first call and in a retry.
func TestPooledRecordsCanBeRetried(t *testing.T) {
	testResults(t, 5, func(t *testing.T, kafka *membertest.Kafka) {
		calls := 0
		m := start(kafka, member.Config{BatchWait: fullFirstBatch, Client: []kgo.Opt{kgo.WithPools(recordPool{})}}, func(*membertest.Member) member.Handler {
			return func(_ context.Context, records []*kgo.Record) error {
				for _, r := range records {
					r.Recycle()
				}
				if calls++; calls == 1 {
					return errors.New("no")
				}
				return nil
			}
		})
		m.WaitCommitted()
		if calls != 2 {
			t.Errorf("%d calls, want 2: %v", calls, m.Calls())
		}
	})
}

type recordPool struct{}

func (recordPool) GetRecords(n int) []kgo.Record { return make([]kgo.Record, n) }
func (recordPool) PutRecords([]kgo.Record)       {}

func TestHandleGivesRecordsTheContextOfTheCall(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	why := errors.New("why")
	r := &kgo.Record{Context: context.WithValue(context.Background(), spanKey{}, "span")}
	call := membertest.Handle(ctx, func(_ context.Context, records []*kgo.Record) error {
		member.Progress(records[0].Context, 1)
		cancel(why)
		if got := records[0].Context.Value(spanKey{}); got != "span" {
			t.Errorf("got the value %v, want the record's span", got)
		}
		return context.Cause(records[0].Context)
	}, r)
	if call.Handled != 1 || call.Err != why || call.Records[0] != r { //nolint:errorlint // identity is intended
		t.Errorf("got %+v, want the original record handled, and the context's cause as the error", call)
	}
}
