package buffer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const shareBytes = 6 << 20

// following returns a buffer for two partitions, and the account of one.
func following() (*Buffer, *Account) {
	b := New(2 * shareBytes)
	b.Divide(2)
	b.FollowDemand(true)
	return b, new(b.NewAccount())
}

func receive(a *Account, arrival Arrival) *Allocation {
	a.NoteArrival(arrival)
	return a.Allocate(1, arrival.Bytes, nil)
}

func TestDemandCoversTheWaitForAFetch(t *testing.T) {
	const ms, MB, deep = time.Millisecond, 1_000_000, 1 << 40
	for name, c := range map[string]struct {
		arrival    Arrival
		busy, idle time.Duration
		paused     bool
		want       int64
	}{
		"a slow handler":   {arrival: Arrival{Bytes: 1000, Backlog: deep}, busy: time.Second, want: shareBytes / fetchesPerShare},
		"large calls":      {arrival: Arrival{Bytes: 1000, Backlog: deep, Call: MB}, busy: time.Second, want: 2 * MB},
		"a fast handler":   {arrival: Arrival{Bytes: MB, Backlog: deep}, busy: 3 * ms, want: 8 * MB},
		"a distant broker": {arrival: Arrival{Bytes: MB, Backlog: deep}, busy: 10 * ms, idle: 50 * ms, want: 10 * MB},
		"after a pause":    {arrival: Arrival{Bytes: MB, Backlog: deep}, busy: 10 * ms, idle: 500 * ms, paused: true, want: 2 * MB},
		"a short backlog":  {arrival: Arrival{Bytes: MB, Backlog: MB}, want: 4 * MB},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, account := following()
			records := receive(account, c.arrival)
			if c.paused {
				account.NotePause()
			}
			time.Sleep(c.busy)
			records.Drop(1)
			time.Sleep(c.idle)
			receive(account, c.arrival)
			if got, limited := b.fetchBytes(); !limited || got < c.want-1 || got > c.want {
				t.Errorf("%s: got %d bytes and limited %t, want %d and true", name, got, limited, c.want)
			}
			account.EndBacklog()
			b.NewResponse()
			if _, limited := b.fetchBytes(); limited || b.ExpectsLongPauses() {
				t.Errorf("%s: got a limit or long pauses without a backlog, want neither", name)
			}
		})
	}
}

func TestDemandIsAwaitedUntilAFastHandlerRunsLow(t *testing.T) {
	for took, want := range map[time.Duration]bool{100 * time.Millisecond: true, 10 * time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			b, account := following()
			full := Arrival{Bytes: shareBytes, Backlog: shareBytes}
			first := receive(account, full)
			time.Sleep(took)
			first.Drop(1)
			if b.ShouldAwaitDemand() {
				t.Errorf("%v for a share: got a wait with an empty queue, want none", took)
			}
			second := receive(account, full)
			if got := b.ShouldAwaitDemand(); got != want {
				t.Errorf("%v for a share: got a wait %t, want %t", took, got, want)
			}
			time.AfterFunc(demandDelay+time.Millisecond, func() { second.Drop(1) })
			for _, want := range []time.Duration{demandDelay, time.Millisecond} {
				began := time.Now()
				b.AwaitDemand(t.Context())
				if got := time.Since(began); got != want {
					t.Errorf("got a wait of %v, want %v", got, want)
				}
			}
		})
	}
}

func TestDemandIsFetchedInWholeCompressedBatches(t *testing.T) {
	const batch = 20_000
	var stats batchStats
	stats.observe(kgo.FetchBatchMetrics{CompressedBytes: batch - batchHeaderBytes, UncompressedBytes: 8 * batch})
	stats.update(batch - batchHeaderBytes)
	for memory, want := range map[int64]int64{1: batch, 23 * batch: 2 * batch, 24 * batch: 3 * batch} {
		if got := stats.limitFor(memory); got != want {
			t.Errorf("%d bytes of memory: got a limit of %d, want %d", memory, got, want)
		}
	}
}

func TestDemandLeavesTheUsersPartitionLimit(t *testing.T) {
	for setsPartition, want := range map[bool]int32{true: shareBytes / firstExpansion, false: 1 << 20} {
		b, _ := following()
		s := Sizer{buffer: b, current: fetchSizes{8 << 20, 1 << 20}, setsPartition: setsPartition, update: func(_, _ int32) {}}
		s.Refresh()
		if s.applied.partition != want {
			t.Errorf("the member sets the limit %t: got %d, want %d", setsPartition, s.applied.partition, want)
		}
	}
}

func TestDemandOfAHungPartitionDelaysNoOther(t *testing.T) {
	b, hung := following()
	receive(hung, Arrival{Bytes: shareBytes, Backlog: shareBytes})
	b.NewResponse()
	receive(new(b.NewAccount()), Arrival{Bytes: 1})
	if b.ShouldAwaitDemand() || b.ExpectsLongPauses() {
		t.Error("got a wait or long pauses after a poll of live records, want neither")
	}
}
