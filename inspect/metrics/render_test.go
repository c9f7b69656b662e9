package metrics

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/topicpart"
)

func TestStalledPartitionsKeepTheirSeriesLongest(t *testing.T) {
	e := New(nil, Options{MaxSeries: perGroup + 2*perPartition})
	g := e.group("orders")
	for n, lag := range []int64{5, 1, 9, 7} {
		g.partitions[topicpart.Of("orders", int32(n))] = &partition{lag: lag}
	}
	g.stalled[topicpart.Of("orders", 1)] = stall{since: time.Now().Add(-time.Minute)}
	text := string(e.Text())
	for partition, want := range map[string]bool{"0": false, "1": true, "2": true, "3": false} {
		if got := strings.Contains(text, `groupkit_partition_lag{group="orders",topic="orders",partition="`+partition+`"}`); got != want {
			t.Errorf("partition %s has series: %v, want %v", partition, got, want)
		}
	}
	if !strings.Contains(text, `groupkit_partition_stalled_seconds{group="orders",topic="orders",partition="1"} 60`) || !strings.Contains(text, `groupkit_left_out{what="partitions"} 2`) {
		t.Errorf("want partition 1 stalled for 60s and 2 partitions omitted, got:\n%s", text)
	}
}

func TestMaxSeriesReservesNothingForAGaugeThatNoGroupHas(t *testing.T) {
	const fitting = 50
	e := New(nil, Options{MaxSeries: fitting * (perGroup + 3)})
	for i := range 2 * fitting {
		e.group(fmt.Sprint("g", i)).members = memberGauges{utilization: new(0.5), warmUpAge: new(time.Minute)}
	}
	if groups, _, _ := e.rows(); len(groups) != fitting {
		t.Errorf("got %d groups, want %d", len(groups), fitting)
	}
}
