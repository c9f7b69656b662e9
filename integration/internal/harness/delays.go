package harness

import (
	"context"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/internal/xtime"
)

// Delays records how late the brokers responded to trivial requests. Tests subtract this
// machine-induced delay before they compare a duration with its limit.
type Delays struct {
	mu   sync.Mutex
	late map[int32][]lateness // by broker
}

// A lateness is the excess of one response time over that of an idle machine.
type lateness struct {
	until time.Time
	by    time.Duration
}

// MeasureDelays polls every broker until the test ends. It returns nil unless Benchmarking is true.
func MeasureDelays(t *testing.T, c *cluster.Cluster) *Delays {
	t.Helper()
	if !Benchmarking() {
		return nil
	}
	const pause, answered = 50 * time.Millisecond, 10 * time.Millisecond
	d := &Delays{late: map[int32][]lateness{}}
	client := NewClient(t, c)
	ctx, cancel := context.WithCancel(context.Background())
	var asking sync.WaitGroup
	for _, id := range c.NodeIDs() {
		asking.Go(func() {
			for ctx.Err() == nil {
				began := time.Now()
				xtime.Sleep(ctx, pause)
				req := kmsg.NewPtrMetadataRequest()
				req.Topics = []kmsg.MetadataRequestTopic{} // none
				_, err := client.Broker(int(id)).Request(ctx, req)
				now := time.Now()
				if by := now.Sub(began) - pause - answered; err == nil && by > 0 {
					d.mu.Lock()
					d.late[id] = append(d.late[id], lateness{now, by})
					d.mu.Unlock()
				}
			}
		})
	}
	t.Cleanup(func() { cancel(); asking.Wait() })
	return d
}

// Between returns the total delay of the slowest broker within an interval, or 0 if d is nil.
func (d *Delays) Between(from, to time.Time) (most time.Duration) {
	if d == nil {
		return 0
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, late := range d.late {
		sum := time.Duration(0)
		for _, l := range late {
			begin, end := l.until.Add(-l.by), l.until
			if begin.Before(from) {
				begin = from
			}
			if end.After(to) {
				end = to
			}
			sum += max(0, end.Sub(begin))
		}
		most = max(most, sum)
	}
	return most
}

// Benchmarking reports whether GROUPKIT_FIGURES is set. Tests then run at the scale of
// docs/reference/benchmarks.md and assert on durations. Otherwise they run at a tenth of that scale
// or less and only log durations, which depend on the machine.
func Benchmarking() bool { return os.Getenv("GROUPKIT_FIGURES") != "" }
