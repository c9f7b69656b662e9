package scenarios

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// handsOver configures a member with HandOver, which is static unless instance is empty.
func handsOver(instance string) member.Config {
	cfg := member.Config{Group: "g", Topics: []string{"t"}, HandOver: true}
	if instance != "" {
		cfg.Client = []kgo.Opt{kgo.InstanceID(instance)}
	}
	return cfg
}

// A member that stops at any time during its join leaves no partition unconsumed for long.
func TestAMemberStopsWhileItJoins(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, instance := range []string{"", "b"} {
		for after := time.Duration(0); after < 4*time.Second; after += time.Second {
			t.Run(fmt.Sprint(instance, " after ", after), func(t *testing.T) {
				membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
					kafka.CreateTopic("t", handOverPartitions)
					w := &watch{}
					kafka.Start(handsOver(""), member.Each(w.handle))
					time.Sleep(10 * time.Second)
					defer write(t.Context(), t, kafka.Client(), handOverPartitions, 400*time.Millisecond)()
					time.Sleep(time.Second)
					w.longest()
					m := kafka.Start(handsOver(instance), member.Each(w.handle))
					time.Sleep(after)
					if err := m.Stop(); err != nil {
						t.Error(err)
					}
					time.Sleep(10 * time.Second)
					if gap := w.longest(); gap > 4*time.Second {
						t.Errorf("a partition was paused for %s, want at most 4s", gap)
					}
				})
			})
		}
	}
}

// A handler outlasts the time for the handover. The other member still gets all partitions once it returns.
func TestASlowHandlerIsHandedOver(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, instance := range []string{"", "b"} {
		t.Run(instance, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", handOverPartitions)
				w := &watch{}
				slow := kafka.Start(handsOver(instance), func(ctx context.Context, records []*kgo.Record) error {
					time.Sleep(12 * time.Second)
					for _, r := range records {
						_ = w.handle(ctx, r)
					}
					return nil
				})
				time.Sleep(10 * time.Second)
				kafka.Start(handsOver(""), member.Each(w.handle))
				time.Sleep(10 * time.Second)
				defer write(t.Context(), t, kafka.Client(), handOverPartitions, time.Second)()
				time.Sleep(30 * time.Second)
				w.longest()
				if err := slow.Stop(); err != nil {
					t.Error(err)
				}
				time.Sleep(10 * time.Second)
				if gap := w.longest(); gap > 17*time.Second {
					t.Errorf("a partition was paused for %s, want at most 17s", gap)
				}
			})
		})
	}
}

// A second RunUntil is rejected, and must not start a handover.
func TestARejectedRunUntilStartsNoHandover(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 2)
		a, b := kafka.Start(handsOver(""), ignore), kafka.Start(handsOver(""), ignore)
		time.Sleep(20 * time.Second)
		ended, end := context.WithCancel(t.Context())
		end()
		if err := a.RunUntil(ended, ignore); err == nil {
			t.Error("the second RunUntil returned nil, want an error")
		}
		time.Sleep(20 * time.Second)
		if n := len(a.Partitions()); n != 1 {
			t.Errorf("the member has %d partitions, want 1; the other has %d", n, len(b.Partitions()))
		}
	})
}

// SetTraits during a handover, as a program calls it when its load changes, does not cancel the handover.
func TestSetTraitsDuringAHandover(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 2)
		var m *membertest.Member
		var stopping atomic.Bool
		cfg := handsOver("")
		cfg.OnEvent = func(e member.Event) {
			if e.Kind == member.EventJoining && stopping.Swap(false) {
				if err := m.SetTraits(member.Traits{Capacity: 2}); err != nil {
					t.Error(err)
				}
			}
		}
		m = kafka.Start(cfg, ignore)
		kafka.Start(handsOver(""), ignore)
		time.Sleep(20 * time.Second)
		stopping.Store(true)
		began := time.Now()
		if err := m.Stop(); err != nil {
			t.Error(err)
		}
		if stopping.Load() {
			t.Error("SetTraits was not called during the handover, want one call")
		}
		if took := time.Since(began); took > 4*time.Second {
			t.Errorf("the shutdown took %s, want at most 4s", took)
		}
	})
}

// Static members leave the group if nobody takes their partitions, so that members with other instance IDs
// need not wait for their sessions to expire.
func TestStaticMembersThatNobodyReplacesLeave(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, stopping := range []int{1, 3} {
		t.Run(fmt.Sprint(stopping, " at once"), func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", handOverPartitions)
				var members []*membertest.Member
				for i := range stopping {
					members = append(members, kafka.Start(handsOver(fmt.Sprint("old-", i)), ignore))
				}
				time.Sleep(20 * time.Second)
				var stops sync.WaitGroup
				for _, m := range members {
					stops.Go(func() {
						if err := m.Stop(); err != nil {
							t.Error(err)
						}
					})
				}
				stops.Wait()
				next := kafka.Start(handsOver("new"), ignore)
				time.Sleep(10 * time.Second)
				if n := len(next.Partitions()); n != handOverPartitions {
					t.Errorf("the next member has %d partitions after 10 s, want %d", n, handOverPartitions)
				}
			})
		})
	}
}

// The rebalance waits for the crashed member, so the handover fails, and keeps starting calls until it ends.
func TestHandOverLeavesHandlersTheirDrainTime(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 2)
		m := kafka.Start(handsOver(""), func(ctx context.Context, _ []*kgo.Record) error {
			select {
			case <-time.After(14 * time.Second):
			case <-ctx.Done():
				t.Error("a call was canceled within 14 s, want it to have the DrainTimeout of 15 s")
			}
			return ctx.Err()
		})
		peer := kafka.Start(handsOver(""), ignore)
		time.Sleep(20 * time.Second)
		peer.Crash()
		time.AfterFunc(3*time.Second, func() {
			kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: 0}, &kgo.Record{Topic: "t", Partition: 1})
		})
		if err := m.Stop(); err != nil || len(m.Handled()) != 1 {
			t.Errorf("Stop returned %v after %d records, want nil and 1", err, len(m.Handled()))
		}
	})
}
