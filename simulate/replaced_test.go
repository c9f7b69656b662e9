package simulate

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// Static members with HandOver are replaced one at a time, including the leader. No record waits long or is
// redelivered, and each member gets its share back.
func TestMembersAreReplacedWithoutAPause(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 6}}, func(t *T, c *Cluster) {
		var l ledger
		start := func(name string) (m *member.Member, stop func()) {
			h := c.Host(name)
			m, err := member.New(member.Config{
				Group: "g", Topics: []string{"t"}, HandOver: true,
				Client: append(h.Opts(), kgo.InstanceID(name)),
			})
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			ctx, cancel := context.WithCancel(context.Background())
			stopped := make(chan error, 1)
			go func() { stopped <- m.RunUntil(ctx, h.handles("g", l.handler(time.Millisecond))) }()
			return m, func() {
				cancel()
				if err := <-stopped; err != nil {
					t.Errorf("%s: %v", name, err)
				}
			}
		}
		names := []string{"a", "b", "c"}
		members, stops := make([]*member.Member, len(names)), make([]func(), len(names))
		for i, name := range names {
			members[i], stops[i] = start(name)
		}
		awaitShares(t, members)
		c.Produce("t", 40*time.Millisecond)
		time.Sleep(10 * time.Second)
		check := l.watch(t, c)
		for i, name := range names {
			stops[i]()
			time.Sleep(5 * time.Second)
			check(name + " stopped")
			members[i], stops[i] = start(name)
			awaitShares(t, members)
			time.Sleep(5 * time.Second)
			check(name + " is back")
		}
		if total, redelivered := l.awaitHandled(t, c); redelivered > 0 {
			t.Errorf("%d of %d records were redelivered, want 0", redelivered, total)
		}
		for _, stop := range stops {
			stop()
		}
	})
}

// awaitShares waits until each of three members has two partitions.
func awaitShares(t *T, members []*member.Member) {
	t.Helper()
	await(t, "all members have their share", func() (bool, string) {
		var have []int
		for _, m := range members {
			have = append(have, m.Health().Owned)
		}
		return slices.Equal(have, []int{2, 2, 2}), fmt.Sprint(have)
	})
}

// watch samples the backlog of each partition every 40 ms, the interval at which records are written. The returned
// function fails the test if a backlog exceeded 7 records since its last call.
func (l *ledger) watch(t *T, c *Cluster) (check func(what string)) {
	worst := make(chan int64, 1)
	worst <- 0
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	go func() {
		for ctx.Err() == nil {
			most := int64(0)
			for _, p := range c.PartitionInfos("t") {
				l.mu.Lock()
				most = max(most, p.HighWatermark-int64(len(l.handled[p.Partition])))
				l.mu.Unlock()
			}
			worst <- max(most, <-worst)
			time.Sleep(40 * time.Millisecond)
		}
	}()
	return func(what string) {
		t.Helper()
		if n := <-worst; n > 7 {
			t.Errorf("%s: a partition had a backlog of %d records, want at most 7", what, n)
		}
		worst <- 0
	}
}
