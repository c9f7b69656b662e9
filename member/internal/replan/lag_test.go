package replan

import (
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/kgox"
)

func TestOnlyAnOldBacklogAddsWeight(t *testing.T) {
	topics := []assign.Topic{{Name: "t", Partitions: 3}}
	for name, test := range map[string]struct {
		logs []consumedLog
		want []float64
	}{
		"idle":                  {[]consumedLog{{}, {at: 5, recent: 5, end: 5}, {at: 7, recent: 7, end: 7}}, []float64{10, 10, 10}},
		"busy, and keeping up":  {[]consumedLog{{at: 1000, recent: 900, end: 3900}, {at: 900, recent: 900, end: 3900}, {at: 3900, recent: 900, end: 3900}}, []float64{3000, 3000, 3000}},
		"large backlog":         {[]consumedLog{{at: 0, recent: 5000, end: 5000}, {at: 5000, recent: 5000, end: 5000}, {at: 5000, recent: 5000, end: 5000}}, []float64{5010, 10, 10}},
		"backlog of one second": {[]consumedLog{{at: 900, recent: 1000, end: 4000}, {at: 1100, recent: 1000, end: 4000}, {at: 4000, recent: 1000, end: 4000}}, []float64{3100, 3000, 3000}},
		"unknown partition":     {[]consumedLog{{at: 0, recent: 40, end: 80}, {at: 40, recent: 40, end: 80}}, []float64{80, 40, 40}},
	} {
		logs := make(map[kgox.TopicPartition]*consumedLog)
		for p := range test.logs {
			logs[kgox.TP("t", int32(p))] = &test.logs[p]
		}
		if got := weighLag(topics, logs)["t"]; !slices.Equal(got, test.want) {
			t.Errorf("%s: got weights %v, want %v", name, got, test.want)
		}
	}
}
