package simulate

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// A release with RetryDelays is rolled back to one without, whose members crash and also commit through their clients.
func TestRetriesSurviveARollbackWithCrashes(t *testing.T) {
	const delay = time.Minute
	topics := map[string]int32{"t": 4, fmt.Sprintf("t-g-retry-%d", delay.Milliseconds()): 4}
	onBoth(t, topics, func(t *T, c *Cluster, on member.Config) {
		o := newOutage(10, 40*time.Second)
		o.delays = []time.Duration{delay}
		withRetries := on
		withRetries.RetryDelays = o.delays
		broken := c.Host("broken").Join(withRetries, member.Each(o.handle))
		time.Sleep(10 * time.Second)
		stop := c.Produce("t", 200*time.Millisecond)
		time.Sleep(30 * time.Second)

		slowly := member.Each(func(ctx context.Context, r *kgo.Record) error {
			time.Sleep(300 * time.Millisecond)
			return o.handle(ctx, r)
		})
		doomed := c.Host("doomed").Join(on, slowly)
		shut(t, broken)
		time.Sleep(20 * time.Second)
		c.Host("stays").Join(on, slowly)
		time.Sleep(10 * time.Second)
		if err := doomed.Client().CommitUncommittedOffsets(context.Background()); err != nil {
			t.Errorf("the commit through the client returned %v, want nil", err)
		}
		c.Host("doomed").Kill()
		stop()
		o.awaitHandled(t, c)
		if len(o.tried) < 10 || len(o.early) > 0 {
			t.Errorf("got %d failed records and the early retries %v, want at least 10 and none", len(o.tried), o.early)
		}
	})
}
