package groupmeta

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/fuzztest"
)

// A list of refused partitions that is written again reads the same.
func FuzzRefused(f *testing.F) {
	f.Add(`{"orders":[3,1,1],"audit":[0]}`)
	parseRefused := func(label string) []assign.TopicPartitions {
		return List(memberbytes.Refused(map[string]string{memberbytes.RefusedLabel: label}))
	}
	f.Fuzz(func(t *testing.T, label string) {
		fuzztest.Bounded(t, len(label), func() { parseRefused(label) })
		want, byTopic := parseRefused(label), map[string][]int32{}
		for _, tp := range want {
			byTopic[tp.Topic] = tp.Partitions
		}
		written, _ := json.Marshal(byTopic)
		if got := parseRefused(string(written)); len(got)+len(want) > 0 && !reflect.DeepEqual(got, want) {
			t.Errorf("got %v from %s, want %v", got, written, want)
		}
	})
}
