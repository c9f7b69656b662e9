package simulate

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
)

// The partition is idle, so each leader stores its token with the offset that sarama has committed.
func TestAnOutdatedEpochOfSaramaIsNotPassedOn(t *testing.T) {
	simulate(t, Setup{Brokers: 2, Topics: map[string]int32{"t": 1}}, func(t *T, c *Cluster) {
		produce := func() {
			stop := c.Produce("t", time.Second)
			time.Sleep(10 * time.Second)
			stop()
		}
		produce()
		first := c.PartitionInfo("t", 0)
		if err := c.MoveTopicPartition("t", 0, 1-first.Leader); err != nil {
			t.Fatal(err)
		}
		produce()
		time.Sleep(time.Minute)
		end := c.PartitionInfo("t", 0).HighWatermark
		var offsets kadm.Offsets
		offsets.AddOffset("t", 0, end, first.Epoch)
		admin := kadm.NewClient(c.Host("sarama").Client(kgo.MaxVersions(kversion.V4_0_0())))
		defer admin.Close()
		if err := admin.CommitAllOffsets(t.Context(), "g", offsets); err != nil || end <= first.HighWatermark {
			t.Fatalf("got %v and the end %d, want a commit past %d", err, end, first.HighWatermark)
		}

		var handled capture.Events[int64]
		join := func(host string) *Member {
			cfg := member.Config{Lead: func(ctx context.Context, _ member.Term) error {
				<-ctx.Done()
				return nil
			}}
			return c.Host(host).Join(cfg, member.Each(func(_ context.Context, r *kgo.Record) error {
				handled.Add(r.Offset)
				return nil
			}))
		}
		a := join("a")
		time.Sleep(time.Minute)
		join("b")
		c.Move(1, 5*time.Second)
		time.Sleep(time.Minute)
		shut(t, a)
		time.Sleep(time.Minute)
		produce()
		if got := handled.All(); len(got) == 0 || got[0] != end {
			t.Errorf("got the offsets %v, want only those from %d on", got, end)
		}
	})
}
