package inspect

import (
	"reflect"
	"testing"

	"github.com/groupkit/groupkit/internal/private"
	"github.com/groupkit/groupkit/internal/topicpart"
)

func TestUnownedPartitionsAreUnassignedInAStableGroup(t *testing.T) {
	rows := []PartitionLag{
		{Topic: "former", Lag: new(int64(9))},
		{Topic: "new", Partition: 0, Uncommitted: true, Start: new(int64(3)), End: new(int64(10))},
		{Topic: "new", Partition: 1, Uncommitted: true, Start: new(int64(3))},
		{Topic: "orders", Partition: 0, Lag: new(int64(2000))},
		{Topic: "orders", Partition: 1, Start: new(int64(3)), End: new(int64(10))}, // its commit could not be read
		{Topic: "orders", Partition: 2, Lag: new(int64(5))},
	}
	owner := ownerOf("a", "orders", 2)
	owner.Topics = []string{"new", "orders"}
	ofOrders := unownedPartitions{topicpart.Of("orders", 0): new(int64(2000)), topicpart.Of("orders", 1): nil}
	all := unownedPartitions{
		topicpart.Of("new", 0): new(int64(7)), topicpart.Of("new", 1): nil,
		topicpart.Of("orders", 0): new(int64(2000)), topicpart.Of("orders", 1): nil,
	}
	none := unownedPartitions{}
	for name, test := range map[string]struct {
		kind, state string
		members     []Member
		want        unownedPartitions // nil for unknown
	}{
		"stable":                    {"classic", "Stable", []Member{owner}, all},
		"a share group":             {"share", "Stable", []Member{owner}, all},
		"a pattern":                 {"consumer", "Stable", []Member{ownerOf("a", "", 2)}, ofOrders},
		"a pattern matches nothing": {"consumer", "Stable", []Member{{ID: "a", Assigned: []TopicPartitions{}}}, none},
		"empty":                     {"classic", "Empty", []Member{}, none},
		"rebalancing":               {"consumer", "Reconciling", []Member{owner}, nil},
		"an assignment is unknown":  {"classic", "Stable", []Member{owner, {ID: "b"}}, nil},
		"the members are unknown":   {"classic", "Stable", nil, nil},
	} {
		group := &Group{Type: &test.kind, State: &test.state, Members: test.members, Lag: &GroupLag{Partitions: rows}}
		findUnowned(group)
		if got := private.Of(group.Lag); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: got %#v, want %#v", name, got, test.want)
		}
	}
}
