package simulate

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// kgo's idempotent producer ignores the context of an in-flight record. The member must not wait for that record
// and then blame the handler.
func TestAMemberStopsWhileADeadLetterIsInFlight(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 1, "dead-letters": 1}}, func(t *T, c *Cluster) {
		c.CheckCommits()
		host, calls := c.Host("a"), 0
		m := host.Join(member.Config{
			DeadLetterTopic: "dead-letters",
			OnFailure:       func(context.Context, member.Failure) member.Decision { return member.DeadLetter },
		}, func(context.Context, []*kgo.Record) error {
			if calls++; calls == 2 { // the producer is connected by now
				host.Down.Hold(time.Hour)
			}
			return member.Permanent(errDown)
		})
		c.ledger.handled("g", []*kgo.Record{{Topic: "t", Offset: 0}}) // only this dead-letter record is acknowledged
		time.Sleep(10 * time.Second)
		c.Produce("t", 5*time.Second)
		time.Sleep(7 * time.Second)
		if stored := c.PartitionInfo("dead-letters", 0).HighWatermark; stored != 2 {
			t.Errorf("%d dead-letter records are stored, want 2", stored)
		}
		host.closed(m.Close)
		if err := m.Wait(); err != nil || len(m.Events(member.EventAbandoned)) > 0 {
			t.Errorf("Run returned %v after %d abandoned handlers, want nil and none", err, len(m.Events(member.EventAbandoned)))
		}
	})
}
