package inspect

import (
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

func TestExplainChecksTheProgressOfAShareGroup(t *testing.T) {
	for _, test := range []struct {
		groupType string
		age       time.Duration
		advance   int64
		failures  int
	}{
		{"share", time.Hour, 0, 1},
		{"share", time.Hour, 1, 0},
		{"share", time.Second, 0, 0},
		{"classic", time.Hour, 0, 0},
	} {
		row := PartitionLag{Topic: "orders", Committed: new(int64(2)), End: new(int64(9)), Age: new(watch.Millis(test.age))}
		group := &Group{Type: &test.groupType, Members: []Member{{ID: "a"}}, Lag: &GroupLag{Partitions: []PartitionLag{row}}}
		var samples lagSamples
		samples.add(group)
		*row.Committed += test.advance
		samples.add(group)
		if got := checkShareProgress(group, samples, time.Minute); len(got) != test.failures {
			t.Errorf("%+v: got %+v, want %d failed checks", test, got, test.failures)
		}
	}
}
