package scenarios

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// testResults calls f with a cluster that has records in topic "t", and the topic "out" for output.
func testResults(t *testing.T, records int, f func(t *testing.T, kafka *membertest.Kafka)) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.CreateTopic("out", 1)
		numbered(kafka, 0, records)
		f(t, kafka)
	})
}

// fullFirstBatch is a BatchWait, with which a partition's first call is not short.
const fullFirstBatch = time.Microsecond

// start starts a member whose handler needs the member.
func start(kafka *membertest.Kafka, cfg member.Config, handler func(*membertest.Member) member.Handler) *membertest.Member {
	var m *membertest.Member
	started := make(chan struct{})
	cfg.Group, cfg.Topics = "g", []string{"t"}
	m = kafka.Start(cfg, func(ctx context.Context, records []*kgo.Record) error {
		<-started
		return handler(m)(ctx, records)
	})
	close(started)
	return m
}

// forwarding starts a member whose handler produces each record to topic "out" without waiting. produceWith
// derives the context for that from the handler's.
func forwarding(kafka *membertest.Kafka, cfg member.Config, produceWith func(context.Context) context.Context) *membertest.Member {
	return start(kafka, cfg, func(m *membertest.Member) member.Handler {
		return func(ctx context.Context, records []*kgo.Record) error {
			for i, r := range records {
				m.Client().Produce(produceWith(ctx), &kgo.Record{Topic: "out", Value: r.Value}, nil)
				member.Progress(ctx, i+1)
			}
			return nil
		}
	})
}

var contexts = map[string]func(context.Context) context.Context{
	"the handler's context": func(ctx context.Context) context.Context { return ctx },
	"a derived context":     func(ctx context.Context) context.Context { return context.WithoutCancel(ctx) },
	"an unrelated context":  func(context.Context) context.Context { return context.Background() },
}

// No commit covers a record whose output the brokers have not acknowledged.
func TestNothingIsCommittedBeforeItsOutputIsWritten(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, produceWith := range contexts {
		t.Run(name, func(t *testing.T) {
			testResults(t, 100, func(t *testing.T, kafka *membertest.Kafka) {
				fault := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.NotEnoughReplicas, Count: -1})
				m := forwarding(kafka, member.Config{BatchWait: fullFirstBatch, StallTimeout: time.Minute}, produceWith)
				time.Sleep(5 * time.Minute)
				if at := kafka.Committed("g", "t"); at[0] != 0 {
					t.Errorf("committed %v before the output was written, want 0", at)
				}
				if h := m.Health(); h.State != member.HealthStalled {
					t.Errorf("health is %v, want stalled", h)
				}
				fault.Remove()
				m.WaitCommitted()
				if got := len(kafka.Records("out")); got != 100 {
					t.Errorf("got %d output records, want 100", got)
				}
				if calls := len(m.Calls()); calls != 1 {
					t.Errorf("the handler was called %d times, want once", calls)
				}
			})
		})
	}
}

// Close flushes the produced records, however long the producer lingers.
func TestCloseFlushesOutput(t *testing.T) {
	for name, produceWith := range contexts {
		t.Run(name, func(t *testing.T) {
			testResults(t, 100, func(t *testing.T, kafka *membertest.Kafka) {
				m := forwarding(kafka, member.Config{Client: []kgo.Opt{kgo.ProducerLinger(time.Minute)}}, produceWith)
				m.WaitCommitted()
				began := time.Now()
				m.Client().Produce(t.Context(), &kgo.Record{Topic: "out", Value: []byte("by somebody else")}, nil)
				if err := m.Stop(); err != nil {
					t.Fatal(err)
				}
				if took := time.Since(began); took > 5*time.Second {
					t.Errorf("the shutdown took %s, want at most 5s", took)
				}
				at := kafka.Committed("g", "t")[0]
				if got := len(kafka.Records("out")); at != 100 || got != 101 {
					t.Errorf("got %d output records for %d committed records, want 101 for 100", got, at)
				}
			})
		})
	}
}

// If the handler did not wait for output that fails, the call counts as failed.
func TestFailedOutputFailsTheCall(t *testing.T) {
	testResults(t, 10, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.InvalidRecord, Count: 1})
		m := forwarding(kafka, member.Config{BatchWait: fullFirstBatch}, contexts["the handler's context"])
		m.WaitCommitted()
		calls := m.Calls()
		if len(calls) != 2 {
			t.Fatalf("the handler was called %d times, want 2", len(calls))
		}
		if got := len(kafka.Records("out")); got != 10 {
			t.Errorf("got %d output records, want 10", got)
		}
		for _, e := range m.Events() {
			if e.Kind == member.EventHandlerFailed && !errors.Is(e.Err, kerr.InvalidRecord) {
				t.Errorf("the event has the error %v, want INVALID_RECORD", e.Err)
			}
		}
	})
}

func TestOutputThatFailsAfterTheHandlerReturnedFailsTheCall(t *testing.T) {
	again := map[string]*kgo.Record{}
	for name, produce := range map[string]func(context.Context, *kgo.Client, *kgo.Record){
		"by ProduceSync": func(ctx context.Context, client *kgo.Client, r *kgo.Record) {
			client.ProduceSync(ctx, &kgo.Record{Topic: "out", Value: r.Value})
		},
		"as the same record each time": func(ctx context.Context, client *kgo.Client, r *kgo.Record) {
			if again[string(r.Value)] == nil {
				again[string(r.Value)] = &kgo.Record{Topic: "out", Value: r.Value}
			}
			client.Produce(ctx, again[string(r.Value)], nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			testResults(t, 10, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.InvalidRecord, Count: 1})
				m := start(kafka, member.Config{BatchWait: fullFirstBatch}, func(m *membertest.Member) member.Handler {
					return func(ctx context.Context, records []*kgo.Record) error {
						go func() {
							for _, r := range records {
								produce(ctx, m.Client(), r)
							}
						}()
						time.Sleep(time.Microsecond) // in virtual time, the first record is produced by then
						return nil
					}
				})
				m.WaitCommitted()
				time.Sleep(time.Minute)
				if got := len(kafka.Records("out")); got < 10 || len(m.Calls()) != 2 {
					t.Errorf("got %d output records after %d calls, want at least 10 after 2", got, len(m.Calls()))
				}
			})
		})
	}
}

func TestEachSkipsOnlyTheRecordWhoseOutputFails(t *testing.T) {
	testResults(t, 10, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("refused", 1)
		kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "refused", Err: kerr.InvalidRecord, Count: -1})
		skip := func(context.Context, member.Failure) member.Decision { return member.Skip }
		m := start(kafka, member.Config{OnFailure: skip}, func(m *membertest.Member) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error {
				topic := "out"
				if string(r.Value) == "7" {
					topic = "refused"
				}
				m.Client().Produce(ctx, &kgo.Record{Topic: topic, Value: r.Value}, nil)
				return nil
			})
		})
		m.WaitCommitted()
		for _, e := range m.Events() {
			if e.Kind == member.EventSkipped && (e.Offset != 7 || e.Records != 1) {
				t.Errorf("skipped %d records from offset %d, want only record 7", e.Records, e.Offset)
			}
		}
	})
}

// OnFailure's decision stands even if a record that it produced fails.
func TestADecisionStandsIfItsOutputFails(t *testing.T) {
	testResults(t, 1, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.InvalidRecord, Count: -1})
		var client *kgo.Client
		m := start(kafka, member.Config{OnFailure: func(context.Context, member.Failure) member.Decision {
			client.Produce(context.Background(), &kgo.Record{Topic: "out", Value: []byte("alert")}, nil)
			return member.StopMember
		}}, func(m *membertest.Member) member.Handler {
			return func(context.Context, []*kgo.Record) error {
				client = m.Client()
				return errors.New("bad")
			}
		})
		if failure := new(member.Failure); !errors.As(m.Wait(), &failure) {
			t.Error("Run returned no Failure, want one")
		}
	})
}

// Unacknowledged records that are no handler's output block neither handlers nor commits.
func TestUntrackedOutputBlocksNoCommit(t *testing.T) {
	for _, inLead := range []bool{false, true} {
		testResults(t, 0, func(t *testing.T, kafka *membertest.Kafka) {
			fault := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "out", Err: kerr.NotEnoughReplicas, Count: -1})
			defer fault.Remove()
			leading := make(chan context.Context, 1)
			cfg := member.Config{Group: "g", Topics: []string{"t"}}
			cfg.Lead = func(ctx context.Context, _ member.Term) error {
				leading <- ctx
				<-ctx.Done()
				return nil
			}
			m := kafka.Start(cfg, work(100*time.Millisecond))
			parent := member.Untracked(t.Context())
			if inLead {
				parent = <-leading
			}
			ctx, cancel := context.WithCancel(parent)
			defer cancel()
			go func() {
				for ctx.Err() == nil {
					m.Client().Produce(ctx, &kgo.Record{Topic: "out"}, nil)
					time.Sleep(10 * time.Millisecond)
				}
			}()
			for i := range 10 {
				numbered(kafka, i, i+1)
				time.Sleep(2 * time.Second)
				if at := kafka.Committed("g", "t"); at[0] != int64(i+1) {
					t.Errorf("in Lead %t: 2 s after record %d was produced the committed offset is %d, want %d", inLead, i, at[0], i+1)
				}
			}
		})
	}
}

func TestFailedOutputIsRedeliveredAlthoughTheHandlerIgnoresIt(t *testing.T) {
	for name, produce := range map[string]func(context.Context, *kgo.Client, *kgo.Record) error{
		"of ProduceSync": func(ctx context.Context, client *kgo.Client, r *kgo.Record) error {
			return client.ProduceSync(ctx, r).FirstErr()
		},
		"of a promise": func(ctx context.Context, client *kgo.Client, r *kgo.Record) error {
			var first kgo.FirstErrPromise
			client.Produce(ctx, r, first.Promise())
			return first.Err()
		},
	} {
		t.Run(name, func(t *testing.T) {
			testResults(t, 10, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.InvalidRecord, Count: 1})
				var failed atomic.Int32
				m := start(kafka, member.Config{BatchWait: fullFirstBatch}, func(m *membertest.Member) member.Handler {
					return member.Each(func(ctx context.Context, r *kgo.Record) error {
						if produce(ctx, m.Client(), &kgo.Record{Topic: "out", Value: r.Value}) != nil {
							failed.Add(1) // and continue
						}
						return nil
					})
				})
				m.WaitCommitted()
				written := make(map[string]bool)
				for _, r := range kafka.Records("out") {
					written[string(r.Value)] = true
				}
				if len(written) != 10 || failed.Load() != 1 {
					t.Errorf("got output for %d records, and the handler saw %d errors; want 10 and 1", len(written), failed.Load())
				}
			})
		})
	}
}

// Records that were reported as handled before a failure are not redelivered.
func TestARetrySkipsRecordsWhoseOutputIsWritten(t *testing.T) {
	testResults(t, 10, func(t *testing.T, kafka *membertest.Kafka) {
		once := false
		kafka.StartFunc(onT(member.Config{BatchWait: fullFirstBatch}), func(ctx context.Context, m *member.Member) error {
			return m.RunUntil(ctx, member.Each(func(ctx context.Context, r *kgo.Record) error {
				err := m.Client().ProduceSync(ctx, &kgo.Record{Topic: "out", Value: r.Value}).FirstErr()
				if string(r.Value) == "6" && !once {
					once = true
					return fmt.Errorf("not yet: %w", err)
				}
				return err
			}))
		}).WaitCommitted()
		if got := len(kafka.Records("out")); got != 11 {
			t.Errorf("got %d output records, want 11: only that of the failed record twice", got)
		}
	})
}
