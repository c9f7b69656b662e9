package scenarios

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// produceEachSecond writes one record to each of the given partitions of topic t.
func produceEachSecond(k *membertest.Kafka, seconds int, partitions ...int32) {
	for range seconds {
		var records []*kgo.Record
		for _, p := range partitions {
			records = append(records, &kgo.Record{Topic: "t", Partition: p})
		}
		k.ProduceRecords(records...)
		time.Sleep(time.Second)
	}
}

func TestTheNextLeaderContinuesTheScale(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
		k.CreateTopic("t", 2)
		cfg := member.Config{Concurrency: 1}
		leader := runAutoBalanced(t, k, cfg, 500*time.Millisecond)
		time.Sleep(5 * time.Second)
		follower := runAutoBalanced(t, k, cfg, 500*time.Millisecond)
		time.Sleep(10 * time.Second)
		if got, ok := leader.Scale(); ok {
			t.Errorf("got %+v before the first record, want no estimate", got)
		}
		produceEachSecond(k, 135, 0, 1)
		if got, ok := leader.Scale(); !ok || got.Needed != 2 || got.Work < 0.9 || got.Work > 1.1 || got.Limit.String() != "none" {
			t.Errorf("got %+v and %t from the leader, want 2 members, work of 1 and no limit", got, ok)
		}
		if got, ok := follower.Scale(); ok {
			t.Errorf("got %+v from the follower, want no estimate", got)
		}

		if err := leader.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		produceEachSecond(k, 15, 0, 1)
		if got, ok := follower.Scale(); !ok || got.Needed != 2 {
			t.Errorf("got %+v and %t from the next leader, want its predecessor's 2 members", got, ok)
		}
	})
}

// Two records arrive per second.
func TestScaleOfDeferredWork(t *testing.T) {
	slowtest.SkipIfShort(t)
	sink := func(cfg member.SinkConfig, perRecord time.Duration) member.Handler {
		return member.Sink(cfg, func(_ context.Context, records []*kgo.Record) error {
			time.Sleep(time.Duration(len(records)) * perRecord)
			return nil
		})
	}
	for name, test := range map[string]struct {
		handler func() member.Handler
		demand  float64
		needed  int
	}{
		"a sink that waits for MaxWait": {func() member.Handler { return sink(member.SinkConfig{MaxWait: 40 * time.Second}, 50*time.Millisecond) }, 0.1, 1},
		"a sink that falls behind":      {func() member.Handler { return sink(member.SinkConfig{MaxRecords: 4}, 600*time.Millisecond) }, 1.2, 2},
		"expensive work before a sink": {func() member.Handler {
			inner := sink(member.SinkConfig{}, time.Millisecond)
			return func(ctx context.Context, records []*kgo.Record) error {
				time.Sleep(time.Duration(len(records)) * 470 * time.Millisecond)
				return inner(ctx, records)
			}
		}, 0.94, 2},
		"Defer": {handler: func() member.Handler {
			return func(ctx context.Context, _ []*kgo.Record) error {
				time.Sleep(10 * time.Millisecond)
				ack := member.Defer(ctx)
				time.AfterFunc(time.Second, func() { ack.Done(nil) })
				return nil
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
				k.CreateTopic("t", 2)
				m := k.Start(member.Config{Group: "g", Topics: []string{"t"}, AutoBalance: true, Concurrency: 1}, test.handler())
				produceEachSecond(k, 190, 0, 1)
				if got := m.Load(); math.Abs(got.Demand-test.demand) > 0.1*test.demand {
					t.Errorf("got %+v, want a demand of %v", got, test.demand)
				}
				if got, _ := m.Scale(); got.Needed != test.needed {
					t.Errorf("got %+v, want %d members", got, test.needed)
				}
			})
		})
	}
}

// A backlog of 2,000 s arrives, in two partitions that share one slot.
func TestScaleCountsABacklogUnlessItsOwnerIsHeldUp(t *testing.T) {
	slowtest.SkipIfShort(t)
	for trouble, counts := range map[string]bool{"slow": true, "failing": false, "hung": false, "paused": false} {
		t.Run(trouble, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
				k.CreateTopic("t", 2)
				var troubled atomic.Bool
				over := make(chan struct{})
				defer close(over)
				cfg := member.Config{Group: "g", Topics: []string{"t"}, AutoBalance: true, Concurrency: 1, MaxBatch: 25,
					OnFailure: func(context.Context, member.Failure) member.Decision { return member.Retry }}
				m := k.Start(cfg, func(_ context.Context, records []*kgo.Record) error {
					takes := time.Duration(len(records)) * 2 * time.Second
					switch {
					case !troubled.Load():
					case trouble == "failing":
						return errors.New("down")
					case trouble == "hung":
						takes = time.Hour
					}
					select {
					case <-time.After(takes):
					case <-over:
					}
					return nil
				})
				produceEachSecond(k, 1, 0, 1)
				time.Sleep(150 * time.Second)
				troubled.Store(true)
				if trouble == "paused" {
					m.PauseAll()
				}
				produceEachSecond(k, 1, slices.Repeat([]int32{0, 1}, 500)...)
				time.Sleep(195 * time.Second)
				want := 0.0
				if counts {
					want = 2
				}
				if got, ok := m.Scale(); !ok || math.Abs(got.Work-want) > 0.2 {
					t.Errorf("got %+v and %t, want work of %v", got, ok, want)
				}
			})
		})
	}
}
