package main

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
)

var firstOrders = key{member.Partition{Topic: "orders"}, [16]byte{1}}

// A testCache is a cache whose copies all share one state. Each Sync takes loadTime.
type testCache struct {
	*cache
	log                capture.Log
	broken             atomic.Bool
	syncing, discarded atomic.Int32
}

func (c *testCache) Sync(ctx context.Context) error {
	c.syncing.Add(1)
	defer c.syncing.Add(-1)
	if c.broken.Load() {
		return errUnreachable
	}
	return sleep(ctx, loadTime)
}

func (c *testCache) Start(context.Context, member.FencingToken) (int64, error) { return 0, nil }
func (c *testCache) Handle(context.Context, []*kgo.Record) error               { return nil }
func (c *testCache) Discard()                                                  { c.discarded.Add(1) }

func inCache(t *testing.T, f func(*testing.T, *testCache)) {
	synctest.Test(t, func(t *testing.T) {
		c := &testCache{}
		c.cache = newCache(func(key) state { return c }, 2*loadTime, slog.New(slog.NewTextHandler(&c.log, nil)))
		defer c.close()
		c.setTopic("orders", topic{firstOrders.topicID, 1})
		f(t, c)
	})
}

// requireLoaded sweeps, waits for the loads, and checks the report.
func (c *testCache) requireLoaded(t *testing.T, after time.Duration, want ...int32) {
	t.Helper()
	c.sweep()
	time.Sleep(after)
	if got := c.report().Loaded; !slices.Equal(got, want) {
		t.Errorf("got the loaded numbers %v, want %v", got, want)
	}
}

func TestCacheLogsAndRetriesFailedLoads(t *testing.T) {
	inCache(t, func(t *testing.T, c *testCache) {
		for range 2 { // the first load fails, and then a refresh
			c.broken.Store(true)
			c.setStandbys([]int32{0})
			logged := len(c.log.String())
			c.requireLoaded(t, 2*loadTime)
			if got := c.log.String()[logged:]; !strings.Contains(got, "partition=orders[0] err=unreachable") {
				t.Errorf("got the log %q, want the partition and the error", got)
			}
			if _, err := c.open(t.Context(), firstOrders); !errors.Is(err, errUnreachable) {
				t.Errorf("open returned %v, want %v", err, errUnreachable)
			}
			c.broken.Store(false)
			c.requireLoaded(t, 2*loadTime, 0)
		}
	})
}

func TestCacheCancelsLoadsThatNobodyNeeds(t *testing.T) {
	inCache(t, func(t *testing.T, c *testCache) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := c.open(ctx, firstOrders); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("open returned %v, want the context's error", err)
		}
		time.Sleep(sweepInterval)
		c.sweep()
		if c.syncing.Load() != 0 || c.discarded.Load() != 1 {
			t.Errorf("got %d running loads and %d discarded copies, want 0 and 1", c.syncing.Load(), c.discarded.Load())
		}
	})
}

func TestCacheNeverDropsABorrowedCopy(t *testing.T) {
	inCache(t, func(t *testing.T, c *testCache) {
		h, err := c.open(t.Context(), firstOrders)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)
		c.sweep()
		if _, err := h.Start(t.Context(), member.FencingToken{}); err != nil || c.syncing.Load() != 0 {
			t.Errorf("Start returned %v with %d running refreshes, want nil and 0", err, c.syncing.Load())
		}
		c.close()
		if c.discarded.Load() != 0 {
			t.Error("the copy was discarded, want it to stay until Close")
		}
		if err := h.Close(t.Context(), member.ErrLost); err != nil || c.discarded.Load() != 1 {
			t.Errorf("Close returned %v after %d calls of Discard, want nil and 1", err, c.discarded.Load())
		}
	})
}

func TestCacheReportsOnlyCompleteCopiesOfCurrentTopics(t *testing.T) {
	inCache(t, func(t *testing.T, c *testCache) {
		c.setStandbys([]int32{-1, 0, 1}) // only 0 exists
		c.requireLoaded(t, 2*loadTime, 0)
		for _, name := range []string{"payments", "orders"} { // a joined topic appears, and the first is recreated
			c.setTopic(name, topic{[16]byte{2}, 1})
			c.requireLoaded(t, time.Second)
			c.requireLoaded(t, loadTime, 0)
		}
	})
}

type panickingState struct{ state }

func (panickingState) Sync(context.Context) error { panic("corrupt row") }

func TestCacheTreatsAPanicInALoadAsAnError(t *testing.T) {
	inCache(t, func(t *testing.T, c *testCache) {
		c.newState = func(key) state { return panickingState{c} }
		if _, err := c.open(t.Context(), firstOrders); err == nil || !strings.Contains(err.Error(), "corrupt row") {
			t.Errorf("open returned %v, want the panic as an error", err)
		}
	})
}

func TestCacheUnlocksAfterAPanicInOpen(t *testing.T) {
	c := newCache(func(key) state { panic("unknown topic") }, time.Minute, slog.Default())
	defer func() {
		_ = recover() // as RunPartitions does
		if !c.mu.TryLock() {
			t.Error("the cache is locked, want it free for JoinData")
		}
	}()
	_, _ = c.open(t.Context(), firstOrders)
}

func TestKeptCopiesAreCheckedEverLessOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCache(nil, time.Minute, slog.New(slog.DiscardHandler))
		c.setKept([]int32{1})
		var minutes []int
		for minute := range 60 {
			if kept := c.takeOverdue(); kept != nil {
				minutes = append(minutes, minute)
				c.setKept(kept)
			}
			time.Sleep(time.Minute)
		}
		if want := []int{1, 3, 7, 15, 31, 47}; !slices.Equal(minutes, want) {
			t.Errorf("got checks in the minutes %v, want %v", minutes, want)
		}
	})
}
