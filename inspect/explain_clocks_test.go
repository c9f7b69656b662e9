package inspect

import (
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
)

func TestTheCoordinatorsClockIsMeasured(t *testing.T) {
	now, commit := time.Unix(1e9, 0), explain.Commit{Topic: "orders", Offset: 7}
	for _, test := range []struct {
		name     string
		entry    time.Duration // the timestamp of the last log entry, from now
		polled   bool          // a poll has just found that commit
		producer time.Duration
		want     string
	}{
		{"a poll is late", -time.Second, true, 0, ""},
		{"the last commit is old", -time.Hour, false, 0, ""},
		{"the local clock is ahead", -10 * time.Minute, true, -10 * time.Minute, "is 10m0s ahead of the coordinator's"},
		{"the local clock is behind", 10 * time.Minute, true, 10 * time.Minute, "is 10m0s behind the coordinator's"},
		{"an entry is from the future", 9 * time.Minute, false, 0, "is at least 9m0s behind"},
		{"so are new records", 9 * time.Minute, false, 10 * time.Minute, "is 10m0s behind the coordinator's"},
		{"only the producer is behind", 0, true, -time.Hour, `in "orders-0" are 1h0m0s behind`},
	} {
		var c clocks
		if test.producer != 0 {
			c.producers = map[rpc.PartitionID]time.Duration{{Topic: "orders"}: test.producer}
		}
		var polled []explain.Observation
		if test.polled {
			polled = []explain.Observation{{At: now, Commit: &commit}}
		}
		at := now.Add(test.entry)
		c.compareWithLog(polled, []explain.Observation{{At: at, Commit: &commit}}, map[explain.Commit]time.Time{commit: at}, now)
		got := c.warnings("g")
		if len(got) != min(len(test.want), 1) || test.want != "" && !strings.Contains(got[0].Message, test.want) {
			t.Errorf("%s: got the warnings %v, want %q", test.name, got, test.want)
		}
	}
}
