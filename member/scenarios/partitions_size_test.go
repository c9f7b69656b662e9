package scenarios

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/growthtest"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

// One member owns up to 5,000 partitions, handles three records of each, and checks for stalls.
func TestTenTimesThePartitionsTakeAMemberTenTimesTheWork(t *testing.T) {
	slowtest.SkipIfShort(t)
	growthtest.TenTimes(t, 20, 500, func(t *testing.T, partitions int, work *growthtest.Work) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			cluster := fakeCluster(t, int32(partitions))
			work.During(func() {
				m, err := member.New(member.Config{
					Group: "g", Topics: []string{"t"}, Client: cluster.Client(kgo.WithHooks(work)), StallTimeout: time.Minute,
				})
				if err != nil {
					t.Fatal(err)
				}
				var handled atomic.Int64
				done := make(chan error, 1)
				go func() {
					done <- m.Run(context.Background(), func(_ context.Context, records []*kgo.Record) error {
						handled.Add(int64(len(records)))
						return nil
					})
				}()
				for range 3 {
					produce(t, cluster, partitions, 1)
					time.Sleep(10 * time.Second)
				}
				eventually(t, "all records are handled", func() bool { return handled.Load() == int64(3*partitions) })
				m.Health()
				m.Partitions()
				if err := m.Close(context.Background()); err != nil {
					t.Error(err)
				}
				if err := <-done; err != nil {
					t.Error(err)
				}
			})
		})
	})
}
