package cmdline

import (
	"slices"
	"testing"

	"github.com/groupkit/groupkit/inspect/predict"
)

func TestParsePartitions(t *testing.T) {
	got, err := ParsePartitions([]string{"orders:0,3", "payments", "a.b-c_d:2147483647"})
	want := []predict.TopicPartition{{Topic: "orders"}, {Topic: "orders", Partition: 3}, {Topic: "payments", Partition: predict.AllPartitions}, {Topic: "a.b-c_d", Partition: 2147483647}}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v and error %v, want %v", got, err, want)
	}
}
