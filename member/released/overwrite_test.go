package released

import (
	"bytes"
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
	"github.com/groupkit/groupkit/member/transact"
)

// wantStopped wants m to have stopped by itself, with an error that names the cure.
func (w *world) wantStopped(m *membertest.Member, cure string) {
	w.Helper()
	time.Sleep(time.Minute)
	if state := m.Health().State; state != member.HealthClosed {
		w.Errorf("got the state %s, want a member that has stopped", state)
	}
	if err := m.Stop(); err == nil || !strings.Contains(err.Error(), cure) {
		w.Errorf("got the error %v, want one that says %q", err, cure)
	}
}

// overwriting changes the values of its records in place, as a decryption does, and then returns err.
func overwriting(err error) member.Handler {
	return func(_ context.Context, records []*kgo.Record) error {
		for _, r := range records {
			clear(r.Value)
		}
		return err
	}
}

// scramble overwrites all bytes of a record.
func scramble(r *kgo.Record) {
	clear(r.Key)
	clear(r.Value)
	for _, h := range r.Headers {
		clear(h.Value)
	}
}

// produceWithHeaders is like produce, but each record also has its ID as its key and in a header.
func (w *world) produceWithHeaders(n int) {
	var records []*kgo.Record
	for range n {
		text := []byte(strconv.Itoa(w.produced))
		headers := []kgo.RecordHeader{{Key: "id", Value: text}}
		records = append(records, &kgo.Record{Topic: "in", Partition: int32(w.produced % w.partitions), Key: text, Value: text, Headers: headers})
		w.produced++
	}
	w.kafka.ProduceRecords(records...)
}

// wantIntact checks records of produceWithHeaders.
func (w *world) wantIntact(records ...*kgo.Record) {
	w.Helper()
	for _, r := range records {
		if id(r) < 0 || !bytes.Equal(r.Key, r.Value) || !bytes.Equal(r.Headers[0].Value, r.Value) {
			w.Errorf("got the key %q, the value %q and the header %q, want an ID in each", r.Key, r.Value, r.Headers[0].Value)
		}
	}
}

// decrypting saves records unless check rejects one. It overwrites them in either case.
func (w *world) decrypting(check func(id int) error, overwrite func(*kgo.Record)) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) (err error) {
		w.wantIntact(records...)
		for _, r := range records {
			err = cmp.Or(err, check(id(r)))
		}
		if err == nil {
			err = w.save(ctx, time.Millisecond, records...)
		}
		for _, r := range records {
			overwrite(r)
		}
		return err
	}
}

// rejecting returns a check that fails for one ID.
func rejecting(bad int, err error) func(id int) error {
	return func(id int) error {
		if id == bad {
			return err
		}
		return nil
	}
}

// A handlerStyle starts a member that passes its records to write.
type handlerStyle func(w *world, cfg member.Config, write member.Handler) *membertest.Member

var handlerStyles = map[string]handlerStyle{
	"batch":         (*world).start,
	"RunPartitions": (*world).startPartitions,
	"Each": func(w *world, cfg member.Config, write member.Handler) *membertest.Member {
		return w.start(cfg, oneByOne(write))
	},
	"a wrapped Each": func(w *world, cfg member.Config, write member.Handler) *membertest.Member {
		return w.start(cfg, wrapped(oneByOne(write)))
	},
	"ByKey": func(w *world, cfg member.Config, write member.Handler) *membertest.Member {
		cfg.Order = member.ByKey
		return w.start(cfg, write)
	},
	"Defer": func(w *world, cfg member.Config, write member.Handler) *membertest.Member {
		return w.start(cfg, func(ctx context.Context, records []*kgo.Record) error {
			ack := member.Defer(ctx)
			err := write(ctx, records)
			time.AfterFunc(100*time.Millisecond, func() { ack.Done(err) })
			return nil
		})
	},
	"Sink": func(w *world, cfg member.Config, write member.Handler) *membertest.Member {
		return w.start(cfg, member.Sink(member.SinkConfig{}, write))
	},
	"a sink behind a decoder": func(w *world, cfg member.Config, write member.Handler) *membertest.Member {
		sink := member.Sink(member.SinkConfig{}, write)
		return w.start(cfg, func(ctx context.Context, records []*kgo.Record) error {
			for _, r := range records {
				r.Key, r.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
				r.Headers[0].Value = bytes.Clone(r.Headers[0].Value)
			}
			return sink(ctx, records)
		})
	},
	"transact": func(w *world, cfg member.Config, write member.Handler) *membertest.Member {
		return w.kafka.StartFunc(subscribed(cfg), func(ctx context.Context, m *member.Member) error {
			return transact.Run(ctx, m, func(ctx context.Context, r *kgo.Record) ([]*kgo.Record, error) {
				return nil, write(ctx, []*kgo.Record{r})
			})
		})
	},
}

func TestOverwrittenRecordIsFetchedAgain(t *testing.T) {
	slowtest.SkipIfShort(t)
	const bad, all = 6, 20
	for name, start := range handlerStyles {
		t.Run(name+"/a dead letter", func(t *testing.T) {
			run(t, 2, func(w *world) {
				w.produceWithHeaders(all)
				m := start(w, member.Config{}, w.decrypting(rejecting(bad, errInvalid), scramble))
				time.Sleep(20 * time.Second)
				w.want(outcome{committed: all, saved: all - 1, maxRepeats: all / 2, dead: []int{bad}})
				w.wantIntact(w.kafka.Records("dead")...)
				w.wantReady(m)
			})
		})
		t.Run(name+"/an outage", func(t *testing.T) {
			run(t, 2, func(w *world) {
				w.produceWithHeaders(all)
				down := outage(10 * time.Second)
				start(w, member.Config{}, w.decrypting(func(int) error {
					if down() {
						return member.Unavailable(errDown)
					}
					return nil
				}, scramble))
				w.wantAllSavedAfter(30 * time.Second)
			})
		})
		if name == "RunPartitions" || name == "transact" { // which reject RetryDelays
			continue
		}
		t.Run(name+"/a retry topic", func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produceWithHeaders(all)
				cfg := member.Config{RetryDelays: []time.Duration{time.Second}, OnFailure: always(member.DeadLetter)}
				start(w, cfg, w.decrypting(rejecting(bad, errDown), scramble))
				time.Sleep(30 * time.Second)
				w.want(outcome{committed: all, saved: all - 1, maxRepeats: all, dead: []int{bad}})
				retries := w.kafka.Records("in-g-retry-1000")
				w.wantEqual("retries", len(retries), 1)
				w.wantIntact(append(retries, w.kafka.Records("dead")...)...)
			})
		})
	}
}

func TestOverwrittenRecordCostsOneCallAndOneWarning(t *testing.T) {
	for name, overwrite := range map[string]func(*kgo.Record){
		"a key":    func(r *kgo.Record) { clear(r.Key) },
		"a value":  func(r *kgo.Record) { clear(r.Value) },
		"a header": func(r *kgo.Record) { clear(r.Headers[0].Value) },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produceWithHeaders(20)
				var calls counter
				var log capture.Log
				w.start(member.Config{Logger: slog.New(slog.NewTextHandler(&log, nil))}, oneByOne(w.decrypting(func(id int) error {
					calls.add()
					return rejecting(1, errInvalid)(id % 10)
				}, overwrite)))
				time.Sleep(10 * time.Second)
				w.want(outcome{committed: 20, saved: 18, dead: []int{1, 11}})
				w.wantIntact(w.kafka.Records("dead")...)
				w.wantAtMost("calls", calls.get(), 21)
				w.wantEqual("warnings", len(log.LinesWith("overwritten records")), 1)
			})
		})
	}
}

func TestOverwritingCallbackLeavesTheRecordIntact(t *testing.T) {
	for name, cfg := range map[string]member.Config{
		"OnFailure": {OnFailure: func(_ context.Context, f member.Failure) member.Decision {
			scramble(f.Records[0])
			return member.DeadLetter
		}},
		"OrderKey": {Order: member.ByKey, OrderKey: func(r *kgo.Record) []byte {
			key := bytes.Clone(r.Key)
			scramble(r)
			return key
		}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produceWithHeaders(20)
				w.start(cfg, oneByOne(w.decrypting(rejecting(6, errInvalid), func(*kgo.Record) {})))
				time.Sleep(10 * time.Second)
				w.want(outcome{committed: 20, saved: 19, dead: []int{6}})
				w.wantIntact(w.kafka.Records("dead")...)
			})
		})
	}
}

func TestOverwrittenInputOfATransactionHasItsOutputOnce(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(20)
		w.kafka.StartFunc(subscribed(member.Config{}), func(ctx context.Context, m *member.Member) error {
			return transact.Run(ctx, m, func(_ context.Context, r *kgo.Record) ([]*kgo.Record, error) {
				defer scramble(r)
				out := output(r, 12) // which aborts a transaction
				out.Value = bytes.Clone(out.Value)
				return []*kgo.Record{out}, rejecting(15, errInvalid)(id(r))
			})
		})
		time.Sleep(time.Minute)
		w.want(outcome{committed: 20, forwarded: 18, dead: []int{12, 15}})
	})
}

// After a reset, the position is outside the log until a record is finished. A fetch from there would skip to the end.
func TestOverwrittenRecordIsFetchedAgainAfterAGap(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produceWithHeaders(20)
		cfg := member.Config{Client: []kgo.Opt{kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()), kgo.ConsumeStartOffset(kgo.NewOffset().AtStart())}}
		m := w.start(cfg, oneByOne(w.decrypting(rejecting(20, errInvalid), scramble)))
		m.WaitCommitted()
		w.wantError(m.Seek("in", 0, 500), nil)
		time.Sleep(10 * time.Second)
		w.produceWithHeaders(5)
		time.Sleep(10 * time.Second)
		w.want(outcome{committed: 25, saved: 24, dead: []int{20}})
	})
}

// A monitor never gets its own bytes, so the member cannot prevent this.
func TestOverwritingAMonitorsRecordEndsOnlyTheRun(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produceWithHeaders(1)
		var monitored *kgo.Record
		monitor := func(_ context.Context, records []*kgo.Record) (context.Context, func(member.HandlerCall)) {
			monitored = records[0]
			return nil, nil
		}
		cfg := subscribed(member.Config{Monitors: []member.Monitor{monitor}})
		w.kafka.StartFunc(cfg, func(ctx context.Context, m *member.Member) error {
			err := m.Run(ctx, w.decrypting(rejecting(0, errDown), func(*kgo.Record) { scramble(monitored) }))
			if err == nil || !strings.Contains(err.Error(), "clone") {
				w.Errorf("got the error %v, want one that says to clone the bytes", err)
			}
			if h := m.Health(); h.Ready() || !h.Live() || h.State == member.HealthFenced {
				w.Errorf("got the health %q, want unready, live and not fenced", h)
			}
			return m.RunUntil(ctx, w.decrypting(rejecting(0, nil), scramble))
		})
		w.wantAllSavedAfter(time.Minute)
	})
}

func TestOverwritingAfterTheLastUseIsHarmless(t *testing.T) {
	for name, handler := range map[string]func(write member.Handler) member.Handler{
		"Each": func(write member.Handler) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error { return write(ctx, []*kgo.Record{r}) })
		},
		"Sink": func(write member.Handler) member.Handler { return member.Sink(member.SinkConfig{MaxRecords: 7}, write) },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(100)
				var writes counter
				w.start(member.Config{}, handler(func(ctx context.Context, records []*kgo.Record) error {
					if writes.add()%5 == 0 {
						return errDown
					}
					return overwriting(w.save(ctx, time.Millisecond, records...))(ctx, records)
				}))
				w.wantAllSavedAfter(time.Minute)
			})
		})
	}
}

func TestOverwritingACloneLeavesTheDeadLetterIntact(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(3)
		w.start(member.Config{}, member.Each(func(_ context.Context, r *kgo.Record) error {
			r.Value = slices.Clone(r.Value)
			clear(r.Value)
			return errInvalid
		}))
		time.Sleep(15 * time.Second)
		w.want(outcome{committed: 3, dead: []int{0, 1, 2}})
	})
}

func TestOverwrittenRecordStopsNoMemberThatLeavesItToTheNextOwner(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(20)
		decode := member.Each(func(_ context.Context, r *kgo.Record) error {
			clear(r.Value)
			return nil
		})
		m := w.start(member.Config{}, func(ctx context.Context, records []*kgo.Record) error {
			err := decode(ctx, records)
			if len(records) == 1 { // the first call
				return err
			}
			time.Sleep(10 * time.Second) // a transaction, whose commit fails during the revocation
			return cmp.Or(err, errDown)
		})
		time.Sleep(2 * time.Second)
		w.start(member.Config{}, func(ctx context.Context, records []*kgo.Record) error { return w.save(ctx, 0, records...) })
		w.wantError(m.SetTraits(member.Traits{Draining: true}), nil)
		time.Sleep(time.Minute)
		w.want(outcome{committed: 20, saved: 19})
		w.wantError(m.Stop(), nil)
	})
}
