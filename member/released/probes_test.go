package released

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
	"github.com/groupkit/groupkit/member/transact"
)

func (w *world) wantProbes(m *membertest.Member, ready, live bool) {
	w.Helper()
	if health := m.Health(); health.Ready() != ready || health.Live() != live {
		w.Errorf("got ready %t and live %t, want %t and %t: %s", health.Ready(), health.Live(), ready, live, health)
	}
}

// afterTheFirst handles record 0, so that the member has shown that it works.
func afterTheFirst(handle func(context.Context) error) member.Handler {
	return member.Each(func(ctx context.Context, r *kgo.Record) error {
		if id(r) == 0 {
			return nil
		}
		return handle(ctx)
	})
}

func hang(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

func keepFailing(context.Context) error { return errDown }

func TestProbesOfABlockedMemberByDefault(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, handle := range map[string]func(context.Context) error{"hangs": hang, "fails": keepFailing} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(10)
				m := w.start(member.Config{OnStall: member.StallLeave, StartTimeout: time.Minute}, afterTheFirst(handle))
				time.Sleep(310 * time.Second)
				w.wantProbes(m, true, true)
				if m.Health().Err == nil {
					w.Error("got no error in the health, want the blocked partition's")
				}
			})
		})
	}
}

func TestProbesOfAReleaseThatHangsFromTheStart(t *testing.T) {
	slowtest.SkipIfShort(t)
	run(t, 1, func(w *world) {
		w.produce(10)
		m := w.start(member.Config{}, func(ctx context.Context, _ []*kgo.Record) error { return hang(ctx) })
		time.Sleep(290 * time.Second)
		w.wantProbes(m, true, true)
		time.Sleep(20 * time.Second)
		w.wantProbes(m, false, true)
	})
}

func TestProbesOfABrokenReleaseByDefault(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(10)
		m := w.start(member.Config{}, func(context.Context, []*kgo.Record) error { return errDown })
		time.Sleep(time.Second)
		w.wantUnready(m, member.HealthStarting)
		w.wantProbes(m, false, true)
	})
}

func TestProbesIgnoreAnOpenTransactionByDefault(t *testing.T) {
	slowtest.SkipIfShort(t)
	run(t, 1, func(w *world) {
		producer, err := kgo.NewClient(append(w.kafka.Client(), kgo.TransactionalID("p"), kgo.TransactionTimeout(14*time.Minute))...)
		w.wantError(err, nil)
		defer producer.Close()
		w.wantError(producer.BeginTransaction(), nil)
		w.wantError(producer.ProduceSync(w.Context(), &kgo.Record{Topic: "in"}).FirstErr(), nil)
		m := w.start(member.Config{}, w.saveEach(0))
		time.Sleep(7 * time.Minute)
		if got := m.Partitions()[0].Blocked; got != member.BlockedByTransaction {
			w.Errorf("got the blocker %q, want a transaction", got)
		}
		w.wantProbes(m, true, true)
	})
}

func TestProbesAfterStallTimeout(t *testing.T) {
	slowtest.SkipIfShort(t)
	cfg := member.Config{StallTimeout: 10 * time.Second}
	rejectWrites := func(w *world) {
		w.kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "out", Err: kerr.NotEnoughReplicas, Count: -1})
	}
	forward := func(with func(context.Context) context.Context) func(*world) *membertest.Member {
		return func(w *world) *membertest.Member {
			rejectWrites(w)
			return w.startWith(cfg, func(m *member.Member) member.Handler {
				return afterTheFirst(func(ctx context.Context) error {
					return m.Client().ProduceSync(with(ctx), &kgo.Record{Topic: "out"}).FirstErr()
				})
			})
		}
	}
	transform := func(w *world, f func(context.Context) error) *membertest.Member {
		return w.kafka.StartFunc(subscribed(cfg), func(ctx context.Context, m *member.Member) error {
			return transact.Run(ctx, m, func(ctx context.Context, r *kgo.Record) ([]*kgo.Record, error) {
				return []*kgo.Record{output(r)}, f(ctx)
			})
		})
	}
	for name, c := range map[string]struct {
		start func(*world) *membertest.Member
		live  bool
	}{
		"the handler hangs": {func(w *world) *membertest.Member { return w.start(cfg, afterTheFirst(hang)) }, false},
		"a sink hangs": {func(w *world) *membertest.Member {
			return w.start(cfg, member.Sink(member.SinkConfig{}, func(ctx context.Context, _ []*kgo.Record) error { return hang(ctx) }))
		}, false},
		"a transform hangs":         {func(w *world) *membertest.Member { return transform(w, hang) }, false},
		"the handler fails":         {func(w *world) *membertest.Member { return w.start(cfg, afterTheFirst(keepFailing)) }, true},
		"its output waits":          {forward(func(ctx context.Context) context.Context { return ctx }), true},
		"its untracked write waits": {forward(member.Untracked), true},
		"a transaction waits": {func(w *world) *membertest.Member {
			rejectWrites(w)
			return transform(w, func(context.Context) error { return nil })
		}, true},
		"the brokers are down": {func(w *world) *membertest.Member {
			m := w.start(cfg, w.saveEach(0))
			time.Sleep(5 * time.Second)
			w.kafka.Refuse()
			time.Sleep(time.Minute)
			return m
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(10)
				m := c.start(w)
				time.Sleep(20 * time.Second)
				w.wantProbes(m, false, c.live)
			})
		})
	}
}

func TestProbesAreLiveAsSoonAsAStallEnds(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		stallEnds := make(chan struct{})
		m := w.start(member.Config{StallTimeout: 5 * time.Minute}, member.Each(func(ctx context.Context, r *kgo.Record) error {
			<-stallEnds
			return w.save(ctx, time.Second, r)
		}))
		time.Sleep(345 * time.Second)
		w.wantProbes(m, false, false)
		close(stallEnds)
		time.Sleep(2500 * time.Millisecond)
		if !m.Health().Live() {
			w.Error("got a member that is not live, want a live one")
		}
	})
}

func TestProbesStayLiveUntilTheMemberHasClosed(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(10)
		m := w.start(member.Config{StallTimeout: 2 * time.Second}, afterTheFirst(hang))
		time.Sleep(time.Second)
		go m.Stop()
		time.Sleep(10 * time.Second)
		w.wantProbes(m, false, true)
		w.wantError(m.Wait(), nil)
		w.wantProbes(m, false, false)
	})
}

func TestStatusHasNoLagUntilItIsKnown(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(10)
		w.kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch, kmsg.ListOffsets}, Err: kerr.LeaderNotAvailable, Count: -1})
		m := w.start(member.Config{}, w.saveEach(0))
		time.Sleep(time.Minute)
		w.wantEqual("lag", int(m.Partitions()[0].Lag), -1)
	})
}

func TestStatusHoldsNoRecordInAnyFormat(t *testing.T) {
	run(t, 1, func(w *world) {
		secret := []byte("card 4111")
		w.kafka.Produce("in", string(secret))
		m := w.start(member.Config{Attempts: 1, OnFailure: always(member.StopPartition)}, afterTheFirst(keepFailing))
		time.Sleep(time.Minute)

		values := []any{m.Health(), m.Partitions(), m.Events()}
		var out bytes.Buffer
		for _, value := range values {
			w.wantError(json.NewEncoder(&out).Encode(value), nil)
			fmt.Fprintf(&out, "%+v", value)
			slog.New(slog.NewJSONHandler(&out, nil)).Info("", "value", value)
			slog.New(slog.NewTextHandler(&out, nil)).Info("", "value", value)
		}
		for _, form := range []string{string(secret), base64.StdEncoding.EncodeToString(secret), fmt.Sprint(secret)} {
			if strings.Contains(out.String(), form) {
				w.Errorf("got the record's value as %s, want only the error's message", form)
			}
		}
		if !strings.Contains(out.String(), `"Stopped":"the handler failed`) {
			w.Errorf("got %s, want the errors as text", &out)
		}
	})
}
