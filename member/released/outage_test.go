package released

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

// keyedTraffic is like traffic, with that many distinct keys.
func (w *world) keyedTraffic(perSecond, keys int, d time.Duration) {
	for range d / time.Second {
		next := time.After(time.Second)
		var records []*kgo.Record
		for range perSecond {
			key := w.produced % keys
			records = append(records, &kgo.Record{Topic: "in", Partition: int32(key % w.partitions), Key: fmt.Append(nil, key), Value: fmt.Append(nil, w.produced)})
			w.produced++
		}
		w.kafka.ProduceRecords(records...)
		<-next
	}
}

func TestOutageCostsAtMostTwoCallsPerPartitionInTenSeconds(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, c := range map[string]struct {
		order   member.Order
		handler func(member.Handler) member.Handler
	}{
		"Each":  {member.ByPartition, singly},
		"batch": {member.ByPartition, func(write member.Handler) member.Handler { return write }},
		"ByKey": {member.ByKey, singly},
		"ByKey, Defer": {member.ByKey, func(write member.Handler) member.Handler {
			return func(ctx context.Context, records []*kgo.Record) error {
				ack := member.Defer(ctx)
				go func() { ack.Done(write(ack.Context(), records)) }()
				return nil
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 4, func(w *world) {
				var calls counter
				down := outage(2 * time.Minute)
				m := w.start(member.Config{Order: c.order, StallTimeout: 30 * time.Second, OnStall: member.StallLeave}, c.handler(func(ctx context.Context, records []*kgo.Record) error {
					calls.add()
					if down() {
						time.Sleep(5 * time.Millisecond)
						return member.Unavailable(errDown)
					}
					return w.save(ctx, time.Millisecond, records...)
				}))
				w.keyedTraffic(20, 100_000, time.Minute)
				before := calls.get()
				w.keyedTraffic(20, 100_000, time.Minute)
				w.wantAtMost("calls in the second minute", calls.get()-before, 2*4*6)
				w.wantAllSavedAfter(15 * time.Second) // the longest backoff, and a commit
				w.wantReady(m)
			})
		})
	}
}

// Some keys or a partition are unavailable throughout. The others must be handled as fast as without that.
func TestOutageOfSomeKeysDelaysNoOthersInRandomCases(t *testing.T) {
	for seed := range uint64(randomtest.Size(6, 60)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			keys, rate := []int{8, 100, 100_000}[random.IntN(3)], []int{1, 5, 40}[random.IntN(3)]
			latency := time.Duration(1+random.IntN(50)) * time.Millisecond
			isDown := []func(key int) bool{
				func(key int) bool { return key == 1 },
				func(key int) bool { return key == 1 || key == 5 },
				func(key int) bool { return key%2 == 0 }, // a partition
				func(key int) bool { return key%19 == 3 },
				func(key int) bool { return key%32 < 24 }, // most shards
			}[seed%5]
			run(t, 2, func(w *world) {
				var mu sync.Mutex
				var longest time.Duration
				w.start(member.Config{Order: member.ByKey}, member.Each(func(ctx context.Context, r *kgo.Record) error {
					if isDown(id(r) % keys) {
						return member.Unavailable(errDown)
					}
					mu.Lock()
					longest = max(longest, time.Since(r.Timestamp))
					mu.Unlock()
					return w.save(ctx, latency, r)
				}))
				w.keyedTraffic(rate, keys, 90*time.Second)
				time.Sleep(time.Second)
				healthy := 0
				for id := range w.produced {
					if !isDown(id % keys) {
						healthy++
					}
				}
				w.wantEqual("saved records", len(w.saved()), healthy)
				mu.Lock()
				defer mu.Unlock()
				w.wantAtMost("the longest wait in ms", int(longest.Milliseconds()), 1000+rate*int(latency.Milliseconds()))
			})
		})
	}
}

func TestOutageOfABurstOfKeysStarvesNoLaterKey(t *testing.T) {
	slowtest.SkipIfShort(t)
	run(t, 1, func(w *world) {
		w.start(member.Config{Order: member.ByKey}, member.Each(func(ctx context.Context, r *kgo.Record) error {
			if id(r) < 300 {
				time.Sleep(5 * time.Millisecond)
				return member.Unavailable(errDown)
			}
			return w.save(ctx, time.Millisecond, r)
		}))
		w.keyedTraffic(300, 100_000, time.Second)
		w.keyedTraffic(2, 100_000, time.Minute)
		time.Sleep(time.Minute)
		w.wantEqual("saved records", len(w.saved()), 120)
	})
}

func TestOutageOutlastsOutputToAnotherDestination(t *testing.T) {
	run(t, 1, func(w *world) {
		var calls counter
		w.startWith(member.Config{Order: member.ByKey}, func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error {
				calls.add()
				if err := m.Client().ProduceSync(ctx, output(r)).FirstErr(); err != nil {
					return err
				}
				return member.Unavailable(errDown)
			})
		})
		w.keyedTraffic(2, 100_000, time.Minute)
		before := calls.get()
		time.Sleep(time.Minute)
		w.wantAtMost("calls in the second minute", calls.get()-before, 2*6)
	})
}

func TestOutageIsLoggedOnceAMinuteWithACount(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(30)
		var log capture.Log
		var failures counter
		cfg := member.Config{Order: member.ByKey}
		cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		cfg.OnEvent = func(e member.Event) {
			if e.Kind == member.EventHandlerFailed {
				failures.add()
			}
		}
		m := w.start(cfg, member.Each(func(_ context.Context, r *kgo.Record) error {
			if id(r) < 10 {
				return errInvalid
			}
			return errDown
		}))
		time.Sleep(170 * time.Second)
		w.stopWithin(time.Second, m, nil)

		lines := log.LinesWith("handler-failed")
		w.wantAtMost("logged failures", len(lines), 5)
		reported := len(lines)
		for _, match := range regexp.MustCompile(`omitted=(\d+)`).FindAllStringSubmatch(log.String(), -1) {
			omitted, _ := strconv.Atoi(match[1])
			reported += omitted
		}
		w.wantEqual("logged and omitted failures", reported, failures.get())
		w.wantEqual("logged dead letters", len(log.LinesWith("dead-lettered")), 10)
	})
}
