package group

import (
	"strings"
	"testing"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect"
)

func TestPartialGroupLag(t *testing.T) {
	of := func(lags ...*int64) string {
		g := inspect.Group{Lag: &inspect.GroupLag{}}
		for _, lag := range lags {
			g.Lag.Partitions = append(g.Lag.Partitions, inspect.PartitionLag{Lag: lag})
			if lag == nil {
				g.Lag.Unknown++
			} else {
				g.Lag.Records += *lag
			}
		}
		return groupLag(g)
	}
	if got := of(); got != "-" {
		t.Errorf("got %s for a group without partitions, want -", got)
	}
	for want, got := range map[string]string{"7": of(new(int64(7))), "7+": of(new(int64(7)), nil), "0+": of(new(int64), nil), "-": of(nil, nil), "0": of(new(int64))} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestWideListEndsWithTheOffsetsPartition(t *testing.T) {
	groups := []inspect.Group{{Group: "orders", OffsetsPartition: new(int32(35))}}
	for _, wide := range []bool{false, true} {
		var out strings.Builder
		if err := output.WriteTable(&out, wide, func(t *output.Table) { groupListTable(t, groups, true) }); err != nil {
			t.Fatal(err)
		}
		isShown := strings.Contains(out.String(), " OFFSETS-PARTITION\n") && strings.HasSuffix(out.String(), " 35\n")
		if isShown != wide {
			t.Errorf("got\n%swant the partition last: %t", &out, wide)
		}
	}
}
