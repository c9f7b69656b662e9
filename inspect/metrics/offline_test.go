package metrics_test

import (
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/metrics"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// The exporter starts during the outage, so it has never seen the affected group.
func TestOfflineOffsetsAreExported(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, test := range []struct {
		groups []string
		want   float64
	}{
		{nil, 2},
		{[]string{"healthy", "lost"}, 1},
		{[]string{"healthy"}, 0},
	} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newFake(t)
			produce(t, fake, 5)
			commit(t, fake, "healthy", 2)
			replicas := map[int32][]int32{3: {7}, inspect.OffsetsPartition("lost", 50): {7}}
			end := kafkatest.OffsetsOutage{Replicas: replicas, Groups: []string{"lost"}}.Begin(t, fake)
			exporter := start(t, fake.NewClient(t), metrics.Options{Groups: test.groups})
			check := func(when string, want float64) {
				t.Helper()
				if got := scrape(t, exporter)["groupkit_offline_offsets_partitions"]; got != want {
					t.Fatalf("groups %q, %s: got %v offline partitions, want %v", test.groups, when, got, want)
				}
			}
			await(t, exporter, `groupkit_group_lag{group="healthy"}`, 3)
			for range 20 { // a gap would reset the alert's timer
				check("during the outage", test.want)
				time.Sleep(15 * time.Second)
			}

			end()
			time.Sleep(3 * time.Minute)
			check("after the outage", 0)
		})
	}
}
