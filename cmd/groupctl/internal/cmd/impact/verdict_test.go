package impact

import (
	"strings"
	"testing"

	"github.com/groupkit/groupkit/inspect/predict"
)

func TestVerdictOfARollingRestart(t *testing.T) {
	on := func(minISR int, replicas, isr []int32) predict.Partition {
		return predict.Partition{Topic: "a", Replicas: replicas, ISR: isr, Leader: isr[0], MinISR: minISR}
	}
	one, two, three := []int32{1}, []int32{1, 2}, []int32{1, 2, 3}
	lossy := on(1, two, one)
	lossy.Unclean = true
	for name, test := range map[string]struct {
		partition predict.Partition
		isCrash   bool
		voterDown bool
		start, in string
	}{
		"healthy":              {partition: on(2, three, three), start: "SAFE"},
		"a voter is down":      {partition: on(2, three, three), voterDown: true, start: "UNSAFE", in: "quorum"},
		"below the minimum":    {partition: on(2, two, two), start: "UNSAFE", in: `min.insync.replicas ("a-0")`},
		"a follower lags":      {partition: on(2, three, two), start: "UNSAFE", in: `min.insync.replicas ("a-0")`},
		"below it already":     {partition: on(2, three, []int32{3}), start: "SAFE"},
		"last in-sync replica": {partition: on(1, two, one), start: "UNSAFE", in: `offline ("a-0")`},
		"one replica":          {partition: on(1, one, one), start: "SAFE", in: `one replica would be offline meanwhile ("a-0")`},
		"one replica crashes":  {partition: on(1, one, one), isCrash: true, start: "UNSAFE", in: `offline ("a-0")`},
		"unclean election":     {partition: lossy, start: "SAFE", in: `unclean election ("a-0")`},
	} {
		c := predict.Cluster{
			Brokers:    []predict.Broker{{ID: 1}, {ID: 2}, {ID: 3}},
			Voters:     []predict.Voter{{ID: 1}, {ID: 2}, {ID: 9, Down: test.voterDown}},
			Partitions: []predict.Partition{test.partition},
		}
		h := scenario{down: one, clean: !test.isCrash, rolling: true}
		r, err := predict.Roll(c, h.steps()...)
		if err != nil {
			t.Fatal(err)
		}
		judged := newVerdict(h.clean)
		judged.add(r)
		if got := judged.text(true); !strings.HasPrefix(got, test.start) || !strings.Contains(got, test.in) {
			t.Errorf("%s: got %q, want %s with %q", name, got, test.start, test.in)
		}
	}
}
