package inspect

import (
	"strings"
	"testing"
)

func TestUnsubscribedRetryTopicKeepsItsOffsets(t *testing.T) {
	for topic, wantDeletion := range map[string]bool{
		"orders-billing-retry-5000":  false,
		"orders.again-5000":          false,
		"orders-retry":               false,
		"refunds.again-5000":         false, // its source is no longer consumed either
		"expired-billing-retry-5000": false,
		"orders-archive":             true,
		"events-2024":                true,
	} {
		group := &Group{
			Group: "billing", State: new(stateStable), Members: []Member{ownerOf("a", "orders", 0)},
			Lag: &GroupLag{Partitions: []PartitionLag{{Topic: "refunds", Lag: new(int64(0))}, {Topic: topic, Lag: new(int64(3))}}},
		}
		warnings := markUnsubscribed(group)
		if len(warnings) != 1 || strings.Contains(warnings[0].Message, "delete-offsets") != wantDeletion {
			t.Errorf("%s: got %+v, want one warning that suggests delete-offsets: %t", topic, warnings, wantDeletion)
		}
	}
}
