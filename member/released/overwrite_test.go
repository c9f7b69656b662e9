package released

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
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

func TestOverwrittenRecordIsNeverUsedAgain(t *testing.T) {
	overwritingEach := func(bytesOf func(*kgo.Record) []byte) member.Handler {
		return member.Each(func(_ context.Context, r *kgo.Record) error {
			clear(bytesOf(r))
			return errInvalid
		})
	}
	sinkOf := func(write member.Handler) member.Handler { return member.Sink(member.SinkConfig{}, write) }
	for name, c := range map[string]struct {
		cfg     member.Config
		write   member.Handler
		handler func(write member.Handler) member.Handler
	}{
		"a retry":              {write: overwriting(errDown)},
		"a dead letter":        {write: overwriting(errInvalid)},
		"a key":                {write: overwritingEach(func(r *kgo.Record) []byte { return r.Key })},
		"a header":             {write: overwritingEach(func(r *kgo.Record) []byte { return r.Headers[0].Value })},
		"Skip":                 {write: overwriting(errInvalid), cfg: member.Config{OnFailure: always(member.Skip)}},
		"a retry topic":        {write: overwriting(errDown), cfg: member.Config{RetryDelays: []time.Duration{time.Second}}},
		"ByKey":                {write: overwriting(errDown), cfg: member.Config{Order: member.ByKey}},
		"a sink in an outage":  {write: overwriting(member.Unavailable(errDown)), handler: sinkOf},
		"a sink that searches": {write: overwriting(errDown), handler: sinkOf},
		"a wrapped sink": {write: overwriting(member.Unavailable(errDown)), handler: func(write member.Handler) member.Handler {
			return wrapped(sinkOf(write))
		}},
		"Defer": {write: overwriting(errDown), handler: func(write member.Handler) member.Handler {
			return func(ctx context.Context, records []*kgo.Record) error {
				ack, err := member.Defer(ctx), write(ctx, records)
				time.AfterFunc(time.Second, func() { ack.Done(err) })
				return nil
			}
		}},
		"OnFailure": {
			write: func(context.Context, []*kgo.Record) error { return errInvalid },
			cfg: member.Config{OnFailure: func(_ context.Context, f member.Failure) member.Decision {
				clear(f.Records[0].Value)
				return member.DeadLetter
			}},
		},
		"OrderKey": {write: overwriting(nil), cfg: member.Config{Order: member.ByKey, OrderKey: func(r *kgo.Record) []byte {
			clear(r.Value)
			return r.Key
		}}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				for range 20 {
					headers := []kgo.RecordHeader{{Key: "h", Value: []byte("header")}}
					w.kafka.ProduceRecords(&kgo.Record{Topic: "in", Key: []byte("key"), Value: []byte("1"), Headers: headers})
				}
				handler := member.Handler(func(ctx context.Context, records []*kgo.Record) error {
					if contains(records, -1) {
						w.Error("got a record with an overwritten value, want none")
					}
					return c.write(ctx, records)
				})
				if c.handler != nil {
					handler = c.handler(handler)
				}
				w.wantStopped(w.start(c.cfg, handler), "clone")
				w.want(outcome{})
			})
		})
	}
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
