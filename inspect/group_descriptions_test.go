package inspect

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
)

//go:fix inline
func ptr[T any](v T) *T { return new(v) }

func TestShareGroups(t *testing.T) {
	group := kmsg.NewShareGroupDescribeResponseGroup()
	group.GroupID, group.GroupState, group.Assignor, group.GroupEpoch = "queue", "Stable", "simple", 7
	group.AssignmentEpoch = 6
	member := kmsg.NewShareGroupDescribeResponseGroupMember()
	member.MemberID, member.ClientID, member.ClientHost = "a", "reader", "/10.0.0.7"
	member.SubscribedTopicNames = []string{"payments", "orders", "orders"}
	for _, tp := range []struct {
		topic      string
		partitions []int32
	}{{"payments", []int32{2, 0}}, {"orders", []int32{1}}} {
		assigned := kmsg.NewShareGroupDescribeResponseGroupMemberAssignmentTopicPartition()
		assigned.Topic, assigned.Partitions = tp.topic, tp.partitions
		member.Assignment.TopicPartitions = append(member.Assignment.TopicPartitions, assigned)
	}
	group.Members = append(group.Members, member, kmsg.NewShareGroupDescribeResponseGroupMember())
	empty := kmsg.NewShareGroupDescribeResponseGroup()
	empty.GroupID, empty.GroupEpoch = "empty", -1
	missing := kmsg.NewShareGroupDescribeResponseGroup()
	missing.GroupID, missing.ErrorCode = "missing", kerr.GroupIDNotFound.Code
	resp := kmsg.NewPtrShareGroupDescribeResponse()
	resp.Groups = append(resp.Groups, group, empty, missing)

	checkDescribed(t, resp, []described{
		{name: "queue", group: serverAssigned(6, &Group{
			Group: "queue", Type: new("share"), State: new("Stable"), ProtocolType: new("share"), Assignor: new("simple"),
			Generation: new(int32(7)), Coordinator: new(int32(3)),
			Members: []Member{
				{ID: "a", ClientID: "reader", Host: "/10.0.0.7", Topics: []string{"orders", "payments"}, Assigned: []TopicPartitions{
					{Topic: "orders", Partitions: []int32{1}}, {Topic: "payments", Partitions: []int32{0, 2}},
				}},
				{Topics: []string{}, Assigned: []TopicPartitions{}},
			},
		})},
		{name: "empty", group: serverAssigned(0, &Group{Group: "empty", Type: new("share"), ProtocolType: new("share"), Coordinator: new(int32(3)), Members: []Member{}})},
		{name: "missing", err: kerr.GroupIDNotFound},
	})
}

func TestStreamsGroups(t *testing.T) {
	tasks := func(subtopology string, partitions ...int32) kmsg.TaskIDs {
		ids := kmsg.NewTaskIDs()
		ids.SubtopologyID, ids.Partitions = subtopology, partitions
		return ids
	}
	subtopology := func(id string, repartition string, sources ...string) kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology {
		sub := kmsg.NewStreamsGroupDescribeResponseGroupTopologySubtopology()
		sub.SubtopologyID, sub.SourceTopics = id, sources
		if repartition != "" {
			topic := kmsg.NewTopicInfo()
			topic.Topic = repartition
			sub.RepartitionSourceTopics = append(sub.RepartitionSourceTopics, topic)
		}
		return sub
	}
	member := func(id string, active ...kmsg.TaskIDs) kmsg.StreamsGroupDescribeResponseGroupMember {
		m := kmsg.NewStreamsGroupDescribeResponseGroupMember()
		m.MemberID, m.ClientID, m.Assignment.ActiveTasks = id, "app", active
		return m
	}
	group := kmsg.NewStreamsGroupDescribeResponseGroup()
	group.Group, group.State, group.AssignorName, group.Epoch = "app", "Stable", new("sticky"), 4
	group.AssignmentEpoch = 4
	topology := kmsg.NewStreamsGroupDescribeResponseGroupTopology()
	topology.Subtopologies = append(topology.Subtopologies, subtopology("0", "", "orders", "payments"), subtopology("1", "app-joined"))
	group.Topology = &topology
	static := member("b", tasks("0", 1), tasks("unheard of", 5))
	static.InstanceID = new("two")
	group.Members = append(group.Members, member("a", tasks("1", 1, 0), tasks("0", 0)), static, member("idle"))
	starting := kmsg.NewStreamsGroupDescribeResponseGroup()
	starting.Group, starting.State, starting.Epoch, starting.AssignorName = "starting", "NotReady", -1, new("")
	starting.Members = append(starting.Members, member("a", tasks("0", 0)))
	unready := kmsg.NewStreamsGroupDescribeResponseGroup()
	unready.Group = "unready"
	bare := kmsg.NewStreamsGroupDescribeResponseGroupTopology()
	unready.Topology = &bare
	unready.Members = append(unready.Members, member("a"))
	forbidden := kmsg.NewStreamsGroupDescribeResponseGroup()
	forbidden.Group, forbidden.ErrorCode = "forbidden", kerr.GroupAuthorizationFailed.Code
	resp := kmsg.NewPtrStreamsGroupDescribeResponse()
	resp.Groups = append(resp.Groups, group, starting, unready, forbidden)

	all := []string{"app-joined", "orders", "payments"}
	checkDescribed(t, resp, []described{
		{name: "app", group: serverAssigned(4, &Group{
			Group: "app", Type: new("streams"), State: new("Stable"), ProtocolType: new("streams"), Assignor: new("sticky"),
			Generation: new(int32(4)), Coordinator: new(int32(3)),
			Members: []Member{
				{ID: "a", ClientID: "app", Topics: all, Assigned: []TopicPartitions{
					{Topic: "app-joined", Partitions: []int32{0, 1}}, {Topic: "orders", Partitions: []int32{0}}, {Topic: "payments", Partitions: []int32{0}},
				}},
				{ID: "b", Instance: new("two"), ClientID: "app", Topics: all, Assigned: []TopicPartitions{
					{Topic: "orders", Partitions: []int32{1}}, {Topic: "payments", Partitions: []int32{1}},
				}},
				{ID: "idle", ClientID: "app", Topics: all, Assigned: []TopicPartitions{}},
			},
		})},
		{name: "starting", group: serverAssigned(0, &Group{
			Group: "starting", Type: new("streams"), State: new("NotReady"), ProtocolType: new("streams"), Coordinator: new(int32(3)),
			Members: []Member{{ID: "a", ClientID: "app"}},
		})},
		{name: "unready", group: serverAssigned(0, &Group{
			Group: "unready", Type: new("streams"), ProtocolType: new("streams"), Generation: new(int32(0)), Coordinator: new(int32(3)),
			Members: []Member{{ID: "a", ClientID: "app"}},
		})},
		{name: "forbidden", err: kerr.GroupAuthorizationFailed},
	})
}

// serverAssigned adds the fields common to groups with server-side assignment, for members at epoch
// 0 without a target.
func serverAssigned(targetEpoch int32, group *Group) *Group {
	group.Epoch, group.TargetEpoch = group.Generation, &targetEpoch
	for i := range group.Members {
		m := &group.Members[i]
		m.Leader, m.Epoch = new(false), new(int32(0))
		if *group.Type == wire.TypeStreams {
			m.Classic = new(false)
			if m.Topics != nil {
				m.Owned, m.Target = m.Assigned, []TopicPartitions{}
			}
		}
	}
	return group
}

// checkDescribed decodes resp as if it came from broker 3, and compares the result with want.
func checkDescribed(t *testing.T, resp kmsg.Response, want []described) {
	t.Helper()
	got := readDescriptions(resp, 3)
	if len(got) != len(want) {
		t.Fatalf("%d groups, want %d", len(got), len(want))
	}
	for i := range want {
		if got[i].name != want[i].name || got[i].err != want[i].err || !reflect.DeepEqual(got[i].group, want[i].group) || len(got[i].warnings) > 0 {
			t.Errorf("%s: got %+v %+v %v, want %+v", want[i].name, got[i], got[i].group, got[i].warnings, want[i].group)
		}
	}
}

func TestUnexpectedResponseTypeDescribesNothing(t *testing.T) {
	if got := readDescriptions(kmsg.NewPtrMetadataResponse(), 1); got != nil {
		t.Errorf("got %+v, want nil", got)
	}
}

func TestAGroupThatIsOnlyListed(t *testing.T) {
	listed := rpc.ListedGroup{GroupType: "share", State: "Empty", Coordinator: 2}
	if got, want := listedRow("queue", listed), (&Group{Group: "queue", Type: new("share"), State: new("Empty"), Coordinator: new(int32(2))}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := listedRow("unknown", rpc.ListedGroup{Coordinator: -1}); !reflect.DeepEqual(got, &Group{Group: "unknown"}) {
		t.Errorf("empty listing: got %+v, want only the name", got)
	}
}
