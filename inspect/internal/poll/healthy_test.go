package poll

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyARepeatedHealthyTopicIsSkipped(t *testing.T) {
	type topic = kmsg.MetadataResponseTopic
	for _, test := range []struct {
		name    string
		change  func(*topic)
		healthy bool
	}{
		{"ID", func(t *topic) { t.TopicID[0]++ }, true},
		{"number", func(t *topic) { t.Partitions[0].Partition++ }, true},
		{"leader", func(t *topic) { t.Partitions[0].Leader++ }, true},
		{"epoch", func(t *topic) { t.Partitions[0].LeaderEpoch++ }, true},
		{"replicas", func(t *topic) { t.Partitions[0].Replicas = []int32{2, 1} }, true},
		{"ISR", func(t *topic) { t.Partitions[0].ISR = []int32{2, 1} }, true},
		{"degraded", func(t *topic) { t.Partitions[0].ISR = []int32{1} }, false},
		{"leaderless", func(t *topic) { t.Partitions[0].Leader = -1 }, false},
		{"offline replica", func(t *topic) { t.Partitions[0].OfflineReplicas = []int32{2} }, false},
		{"error", func(t *topic) { t.ErrorCode = 3 }, false},
	} {
		resp := &kmsg.MetadataResponse{Topics: []topic{{
			Topic:      new("orders"),
			Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1, 2}}},
		}}}
		var h healthyTopics
		skips := func() bool { return h.unchanged(resp)["orders"] }
		first, repeated := skips(), skips()
		test.change(&resp.Topics[0])
		if got, want := [...]bool{first, repeated, skips(), skips()}, [...]bool{false, true, false, test.healthy}; got != want {
			t.Errorf("%s: got skips %v in two polls before and two after the change, want %v", test.name, got, want)
		}
	}
}

func TestHealthyTopicIsSkippedInAnyPartitionOrder(t *testing.T) {
	partitions := []kmsg.MetadataResponseTopicPartition{{Partition: 0, Leader: 1}, {Partition: 1, Leader: 2}}
	resp := &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{{Topic: new("orders"), Partitions: partitions}}}
	var h healthyTopics
	h.unchanged(resp)
	slices.Reverse(partitions)
	if !h.unchanged(resp)["orders"] {
		t.Error("got a change for reordered partitions, want none")
	}
	partitions[0].Leader, partitions[1].Leader = partitions[1].Leader, partitions[0].Leader
	if h.unchanged(resp)["orders"] {
		t.Error("got no change for swapped leaders, want one")
	}
}
