package simulate

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

func TestFallbackEndsWhenTheAssignorRecovers(t *testing.T) {
	for _, eager := range []bool{false, true} {
		t.Run(fmt.Sprint("eager=", eager), func(t *testing.T) {
			simulate(t, Setup{}, func(t *T, c *Cluster) {
				unloaded := errors.New("the ring is not loaded")
				var loaded atomic.Bool
				var cfg member.Config
				cfg.Protocols = []member.Protocol{{Eager: eager, Assignor: assign.Partial(assign.New("ring", func(g assign.Group) (assign.Plan, error) {
					if !loaded.Load() {
						return assign.Plan{}, unloaded
					}
					return assign.Balanced{}.Assign(g)
				}))}}
				leader := c.Host("leader").Join(cfg, nil)
				time.Sleep(30 * time.Second)
				other := c.Host("other").Join(cfg, nil)
				time.Sleep(15 * time.Minute)
				if n, h := len(leader.Events(member.EventPlanned)), leader.Health(); n > 10 || !h.Ready() || !errors.Is(h.Err, unloaded) {
					t.Errorf("got %d rebalances and health %q, want at most 10, and ready with the assignor's error", n, h)
				}
				loaded.Store(true)
				awaitOwned(t, 2, leader, other)
				if err := leader.Health().Err; err != nil {
					t.Errorf("got %v after the recovery, want no error", err)
				}
			})
		})
	}
}

func TestPostponedMovesFinishWithoutRedelivery(t *testing.T) {
	for name, a := range map[string]assign.Assignor{"cooperative": assign.Balanced{MaxMoves: 1}, "eager": assign.LimitMoves(assign.Range(), 1)} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Setup{Topics: map[string]int32{"t": 12}}, func(t *T, c *Cluster) {
				var l ledger
				var cfg member.Config
				cfg.Protocols = []member.Protocol{{Assignor: a}}
				c.Produce("t", time.Second)
				first := c.Host("first").Join(cfg, l.handler(20*time.Millisecond))
				awaitOwned(t, 12, first)
				began := time.Now()
				second := c.Host("second").Join(cfg, l.handler(20*time.Millisecond))
				awaitOwned(t, 6, first, second)
				if took := time.Since(began); took < 50*time.Second {
					t.Errorf("six moves took %s, want 10 s between them", took)
				}
				time.Sleep(time.Minute)
				if quiet := time.Since(lastOf(first, member.EventPlanned).Time); quiet < time.Minute {
					t.Errorf("the group rebalanced %s ago, want no rebalance after the last move", quiet)
				}
				if total, redelivered := l.awaitHandled(t, c); redelivered > 0 {
					t.Errorf("%d of %d records were redelivered, want 0", redelivered, total)
				}
			})
		})
	}
}

// With the longer timeout, a first refusal expires before the partition has visited every member.
func TestStallReleaseBacksOffIfARecordStallsEveryMember(t *testing.T) {
	fullOnly(t)
	for _, timeout := range []time.Duration{10 * time.Second, 3 * time.Minute} {
		t.Run(timeout.String(), func(t *testing.T) {
			simulate(t, Setup{Topics: map[string]int32{"t": 3}}, func(t *T, c *Cluster) {
				cfg := member.Config{StallTimeout: timeout, OnStall: member.StallRelease}
				var members []*Member
				for _, name := range []string{"a", "b", "c"} {
					members = append(members, c.Host(name).Join(cfg, func(ctx context.Context, records []*kgo.Record) error {
						if records[0].Partition == 0 {
							<-ctx.Done()
						}
						return ctx.Err()
					}))
				}
				awaitOwned(t, 1, members...)
				before := len(members[0].Events(member.EventAssigned))
				c.Produce("t", time.Minute)
				time.Sleep(time.Hour)
				n := len(members[0].Events(member.EventAssigned)) - before
				t.Logf("%d rebalances", n)
				if n > 20 {
					t.Errorf("got %d rebalances in an hour, want at most 20", n)
				}
				for i, m := range members {
					if len(m.Events(member.EventStalled)) == 0 {
						t.Errorf("member %d never stalled, want each to try the record", i)
					}
				}
			})
		})
	}
}
