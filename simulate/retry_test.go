package simulate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

var errDown = errors.New("the customer's service is down")

// An outage is a handler that fails one record in a hundred while the outage lasts, and records each attempt.
type outage struct {
	every  int64 // 0 for none
	over   time.Time
	delays []time.Duration

	mu      sync.Mutex
	tried   map[string][]time.Time // failure times, by the record's origin
	handled map[string]bool
	late    []time.Duration // latencies of the records that never failed
	early   []string
}

func (o *outage) handle(ctx context.Context, r *kgo.Record) error {
	topic, partition, offset := member.Origin(r)
	at := fmt.Sprintf("%s[%d] %d", topic, partition, offset)
	now := time.Now()
	o.mu.Lock()
	defer o.mu.Unlock()
	failed := o.tried[at]
	if r.Partition < 0 {
		if wrong := o.isEarly(r, failed, now); wrong != "" {
			o.early = append(o.early, at+" "+wrong)
		}
	}
	if o.every > 0 && offset%o.every == 7 && now.Before(o.over) {
		o.tried[at] = append(failed, now)
		return errDown
	}
	o.handled[at] = true
	if len(failed) == 0 {
		o.late = append(o.late, now.Sub(r.Timestamp))
	}
	return ctx.Err()
}

// isEarly returns an error text if a record of a retry topic is attempted too early. The record may have been
// written twice, so the delay counts from the failure that produced this copy.
func (o *outage) isEarly(r *kgo.Record, failed []time.Time, now time.Time) string {
	var attempts, due int64
	for _, h := range r.Headers {
		switch number := new(big.Int).SetBytes(h.Value).Int64(); h.Key {
		case "retry_topic-attempts":
			attempts = number
		case "retry_topic-backoff-timestamp":
			due = number
		}
	}
	if attempts < 2 || int(attempts) > len(o.delays)+1 {
		return fmt.Sprintf("reports %d attempts", attempts)
	}
	at := time.UnixMilli(due)
	since := at.Add(-o.delays[attempts-2])
	if now.Before(at) || !slices.ContainsFunc(failed, func(f time.Time) bool { return !f.After(since) && since.Sub(f) < 30*time.Second }) {
		return fmt.Sprintf("was tried at %v, was due at %v and had failed at %v", now, at, failed)
	}
	return ""
}

func newOutage(every int64, lasts time.Duration) *outage {
	return &outage{every: every, over: time.Now().Add(lasts), delays: []time.Duration{10 * time.Second, 30 * time.Second, time.Minute}, tried: map[string][]time.Time{}, handled: map[string]bool{}}
}

// awaitHandled waits until each record of "t" was handled.
func (o *outage) awaitHandled(t *T, c *Cluster) {
	t.Helper()
	await(t, "all records are handled", func() (bool, string) {
		o.mu.Lock()
		defer o.mu.Unlock()
		total, missing := 0, 0
		for _, p := range c.PartitionInfos("t") {
			for offset := range p.HighWatermark {
				if total++; !o.handled[fmt.Sprintf("t[%d] %d", p.Partition, offset)] {
					missing++
				}
			}
		}
		return total > 0 && missing == 0, fmt.Sprintf("%d of %d are missing", missing, total)
	})
}

// One record in a hundred fails for a minute and waits in retry topics. The other records are not delayed.
func TestFailingRecordsDelayNoOtherRecords(t *testing.T) {
	late := map[int64][]time.Duration{}
	// Both sizes have the same number of failures.
	interval, failEvery := sized(50*time.Millisecond, 25*time.Millisecond), sized[int64](50, 100)
	for _, every := range []int64{0, failEvery} {
		t.Run(fmt.Sprintf("one of %d fails", every), func(t *testing.T) {
			simulate(t, Setup{}, func(t *T, c *Cluster) {
				o := newOutage(every, 80*time.Second)
				for _, name := range []string{"a", "b"} {
					c.Host(name).Join(member.Config{RetryDelays: o.delays}, member.Each(o.handle))
				}
				time.Sleep(20 * time.Second)
				stop := c.Produce("t", interval)
				time.Sleep(70 * time.Second)
				stop()
				o.awaitHandled(t, c)
				if every > 0 && len(o.tried) < 50 {
					t.Errorf("%d records failed, want at least 50", len(o.tried))
				}
				slices.Sort(o.late)
				middle, most, last := o.late[len(o.late)/2], o.late[len(o.late)*99/100], o.late[len(o.late)-1]
				t.Logf("latency of %d records that did not fail: median %s, p99 %s, maximum %s; %d failed", len(o.late), middle, most, last, len(o.tried))
				late[every] = []time.Duration{middle, most, last}
			})
		})
	}
	const write = 20 * time.Millisecond // the time to write the previous record to its retry topic
	for i, of := range []string{"in the middle", "in 99 %", "at most"} {
		if without, with := late[0][i], late[failEvery][i]; with > without+write {
			t.Errorf("%s the other records have a latency of %s, want about the %s without failures", of, with, without)
		}
	}
}

// Members crash, restart and join while records wait for their retry delay.
func TestRecordsInRetryTopicsAreNeitherLostNorEarly(t *testing.T) {
	topics := map[string]int32{"t": 4} // the simulated coordinator does not learn of topics that members create
	for _, delay := range newOutage(0, 0).delays {
		topics[fmt.Sprintf("t-g-retry-%d", delay.Milliseconds())] = 4
	}
	onBoth(t, topics, func(t *T, c *Cluster, on member.Config) {
		o := newOutage(sized[int64](10, 20), 90*time.Second)
		on.RetryDelays = o.delays
		a := c.Host("a").Join(on, member.Each(o.handle))
		c.Host("b").Join(on, member.Each(o.handle))
		time.Sleep(20 * time.Second)
		stop := c.Produce("t", sized(200*time.Millisecond, 100*time.Millisecond))
		for i := range 4 {
			time.Sleep(7 * time.Second)
			c.Host(fmt.Sprintf("new-%d", i)).Join(on, member.Each(o.handle))
			time.Sleep(7 * time.Second)
			c.Host(fmt.Sprintf("dies-%d", i)).Join(on, member.Each(o.handle))
			time.Sleep(7 * time.Second)
			c.Host(fmt.Sprintf("dies-%d", i)).Cut(time.Hour)
		}
		shut(t, a)
		stop()
		o.awaitHandled(t, c)
		if len(o.early) > 0 {
			t.Errorf("%d records were retried early, want 0; the first: %s", len(o.early), o.early[0])
		}
		t.Logf("%d records failed, %d of them more than once", len(o.tried), len(slices.DeleteFunc(slices.Collect(maps.Values(o.tried)), func(times []time.Time) bool { return len(times) == 1 })))
	})
}
