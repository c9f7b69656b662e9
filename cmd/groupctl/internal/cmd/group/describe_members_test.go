package group

import (
	"strings"
	"testing"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/private"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// membersShown renders the member table of a group.
func membersShown(t *testing.T, wide bool, g inspect.Group) string {
	t.Helper()
	var b strings.Builder
	if err := output.WriteTable(&b, wide, func(t *output.Table) { memberTable(t, []inspect.Group{g}, output.Name) }); err != nil {
		t.Fatal(err)
	}
	return strings.TrimPrefix(b.String(), "\n")
}

func TestMembersHaveALineForEachTopic(t *testing.T) {
	yes, no, epoch, lag := true, false, int32(4), int64(7)
	orders := inspect.TopicPartitions{Topic: "orders", Partitions: []int32{0, 1, 2, 5}}
	payments := inspect.TopicPartitions{Topic: "payments", Partitions: []int32{1}}
	g := inspect.Group{Group: "g", Generation: &epoch, Members: []inspect.Member{
		{ID: "worker-1", ClientID: "worker", Host: "/10.0.0.1", Leader: &yes, Epoch: &epoch, Lag: &lag, Topics: []string{"orders", "payments"}, Assigned: []inspect.TopicPartitions{orders, payments}},
		{ID: "日本-2", ClientID: "日本", Host: "/10.0.0.2", Leader: &no, Epoch: &epoch, Topics: []string{"orders", "payments"}, Assigned: []inspect.TopicPartitions{}},
	}}
	want := `MEMBER    LEADS  HOST      LAG  PARTITIONS  ASSIGNED
worker-1  yes    10.0.0.1  7    5           orders[0-2,5]
                                            payments[1]
日本-2    no     10.0.0.2  -    0           -
`
	if got := membersShown(t, false, g); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if got := membersShown(t, true, g); strings.Count(got, "\n") != 3 || !strings.Contains(got, "orders,payments  orders[0-2,5] payments[1]") || !strings.Contains(got, "CLIENT") || !strings.Contains(got, "EPOCH") {
		t.Errorf("want one line per member with CLIENT, EPOCH and all topics, got:\n%s", got)
	}

	// An old epoch, a pending target and an unassigned subscription each add a column.
	old := int32(3)
	g.Members[0].Epoch, g.Members[0].Target = &old, []inspect.TopicPartitions{payments}
	g.Members[1].Target, g.Members[1].Topics = []inspect.TopicPartitions{orders}, []string{"missing", "orders"}
	want = `MEMBER    LEADS  HOST      EPOCH  LAG  PARTITIONS  TOPICS           ASSIGNED       TARGET
worker-1  yes    10.0.0.1  3      7    5           orders,payments  orders[0-2,5]  -
                                                                    payments[1]    payments[1]
日本-2    no     10.0.0.2  4      -    0           missing,orders   -              orders[0-2,5]
`
	if got := membersShown(t, false, g); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestLongPartitionListsAreTruncated(t *testing.T) {
	var odd []int32
	for p := int32(1); p < 2000; p += 2 {
		odd = append(odd, p)
	}
	all := output.Ranges(odd)
	if got := truncateList(all); len(got) > 45 || !strings.HasSuffix(got, ",…") || !strings.HasPrefix(all, strings.TrimSuffix(got, "…")) {
		t.Errorf("got %q, want a short prefix that ends in ,…", got)
	}
	if got := truncateList("0-1999"); got != "0-1999" {
		t.Errorf("got %q, want 0-1999", got)
	}
}

func TestSeveralGroupsHaveAGroupColumn(t *testing.T) {
	var b strings.Builder
	groups := []inspect.Group{{Group: "a", Lag: &inspect.GroupLag{Partitions: []inspect.PartitionLag{{Topic: "t"}}}}, {Group: "b"}}
	if err := output.WriteTable(&b, false, func(t *output.Table) { groupTables(t, groups, false) }); err != nil || !strings.Contains(b.String(), "\na      t      1 ") {
		t.Errorf("got error %v, want a lag row that starts with the group:\n%s", err, b.String())
	}
}

func TestDescribeListsUnownedPartitions(t *testing.T) {
	const table = "\n\nUNOWNED  PARTITIONS  WAITING\nhidden   0           0+\nnew      0           7\norders   0-1         2080\n\n"
	some := map[topicpart.ID]*int64{
		topicpart.Of("hidden", 0): nil,
		topicpart.Of("new", 0):    new(int64(7)),
		topicpart.Of("orders", 0): new(int64(2000)),
		topicpart.Of("orders", 1): new(int64(80)),
	}
	for name, unowned := range map[string]map[topicpart.ID]*int64{"some": some, "none": {}, "unknown": nil} {
		lag := &inspect.GroupLag{Partitions: []inspect.PartitionLag{{Topic: "orders"}}}
		private.Set(lag, unowned)
		isListed := len(unowned) > 0
		for _, partitions := range []bool{false, true} {
			var b strings.Builder
			groups := []inspect.Group{{Group: "g", Lag: lag}}
			if err := output.WriteTable(&b, false, func(t *output.Table) { groupTables(t, groups, partitions) }); err != nil {
				t.Fatal(err)
			}
			if got := b.String(); strings.Contains(got, table) != isListed || strings.Contains(got, "UNOWNED") != isListed {
				t.Errorf("%s: want the table of unowned partitions = %t, got:\n%s", name, isListed, got)
			}
		}
	}
}
