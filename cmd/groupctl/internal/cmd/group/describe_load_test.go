package group

import (
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
)

func TestLoadCells(t *testing.T) {
	list := func(cells ...string) []string { return cells }
	for want, cells := range map[string][]string{
		"1.50 2 75%":   list(memberLoadCells(&inspect.MemberLoad{Demand: 1.5, Capacity: new(2.0), Utilization: new(0.75)})),
		"1.50+ 2 75%+": list(memberLoadCells(&inspect.MemberLoad{Demand: 1.5, Unmeasured: 1, Capacity: new(2.0), Utilization: new(0.75)})),
		"~1.50 2 ~75%": list(memberLoadCells(&inspect.MemberLoad{Demand: 1.5, Inherited: 1, Capacity: new(2.0), Utilization: new(0.75)})),
		"1.50 - -":     list(memberLoadCells(&inspect.MemberLoad{Demand: 1.5})),
		"- - -":        list(memberLoadCells(&inspect.MemberLoad{Unmeasured: 3})),

		"12000/s 0.042ms 0.50 0s":          partitionLoadCells(&inspect.PartitionLoad{Rate: 12000, Cost: 0.000042, Demand: 0.504}),
		"10/s 25ms 0.25 0s":                partitionLoadCells(&inspect.PartitionLoad{Rate: 9.999, Cost: 0.025, Demand: 0.25}),
		"0/s 2.5s 0.00 5m,stale,inherited": partitionLoadCells(&inspect.PartitionLoad{Cost: 2.5, Age: watch.Millis(5 * time.Minute), Stale: true, Inherited: true}),
		"4.0e+09/s 4.0e+09s 1.6e+19 0s":    partitionLoadCells(&inspect.PartitionLoad{Rate: 4e9, Cost: 4e9, Demand: 1.6e19}),
	} {
		if got := strings.Join(cells, " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
