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
		"idle":                  {[]consumedLog{{}, {5, 5, 5}, {7, 7, 7}}, []float64{10, 10, 10}},
		"busy, and keeping up":  {[]consumedLog{{1000, 900, 3900}, {900, 900, 3900}, {3900, 900, 3900}}, []float64{3000, 3000, 3000}},
		"large backlog":         {[]consumedLog{{0, 5000, 5000}, {5000, 5000, 5000}, {5000, 5000, 5000}}, []float64{5010, 10, 10}},
		"backlog of one second": {[]consumedLog{{900, 1000, 4000}, {1100, 1000, 4000}, {4000, 1000, 4000}}, []float64{3100, 3000, 3000}},
		"unknown partition":     {[]consumedLog{{0, 40, 80}, {40, 40, 80}}, []float64{80, 40, 40}},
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
