package harness

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
)

// DescribeAssignment returns the state of a classic group and the assignment of each member.
func DescribeAssignment(t *testing.T, c *cluster.Cluster, admin *kadm.Client, group string) (state string, members assign.Assignment) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	defer cancel()
	groups, err := admin.DescribeGroups(ctx, group)
	if err != nil {
		t.Fatal(err)
	}
	one := groups[group]
	members = make(assign.Assignment)
	for _, m := range one.Members {
		members[m.MemberID] = []assign.TopicPartitions{}
		assigned, ok := m.Assigned.AsConsumer()
		if !ok {
			continue
		}
		for _, topic := range assigned.Topics {
			members[m.MemberID] = append(members[m.MemberID], assign.TopicPartitions{Topic: topic.Topic, Partitions: slices.Clone(topic.Partitions)})
		}
	}
	members.Sort()
	return one.State, members
}

// WaitStable waits until the group is stable with the given number of members and every partition has
// exactly one owner. It returns the assignment.
func WaitStable(t *testing.T, c *cluster.Cluster, group, topic string, members, partitions int) assign.Assignment {
	t.Helper()
	admin := kadm.NewClient(NewClient(t, c))
	var found assign.Assignment
	Eventually(t, fmt.Sprintf("group %s is stable with %d members and one owner for each of %d partitions", group, members, partitions), func() (bool, string) {
		var state string
		state, found = DescribeAssignment(t, c, admin, group)
		total := 0
		for id := range found {
			total += found.Count(id)
		}
		seen := fmt.Sprintf("state %s, %d members, %v", state, len(found), found)
		return state == "Stable" && len(found) == members && total == partitions && len(found.Owners()[topic]) == partitions, seen
	})
	return found
}

// CommittedSum returns the sum of a group's committed offsets.
func CommittedSum(t *testing.T, c *cluster.Cluster, group string) (sum int64) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	defer cancel()
	offsets, err := kadm.NewClient(NewClient(t, c)).FetchOffsets(ctx, group)
	if err != nil {
		t.Fatal(err)
	}
	offsets.Each(func(o kadm.OffsetResponse) { sum += o.At })
	return sum
}

// SetGroupConfig sets a group config, and waits until all brokers know it.
func SetGroupConfig(t *testing.T, c *cluster.Cluster, group, name, value string) {
	t.Helper()
	const groupResource = 32
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	resource := kmsg.NewIncrementalAlterConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceType(groupResource), group
	config := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	config.Name, config.Value = name, &value
	resource.Configs = append(resource.Configs, config)
	req.Resources = append(req.Resources, resource)
	resp, err := req.RequestWith(t.Context(), NewClient(t, c))
	if err != nil || resp.Resources[0].ErrorCode != 0 {
		t.Fatal(err, resp)
	}
	client := NewClient(t, c)
	for _, id := range c.NodeIDs() {
		Eventually(t, fmt.Sprintf("broker %d knows %s of the group", id, name), func() (bool, string) {
			describe := kmsg.NewPtrDescribeConfigsRequest()
			wanted := kmsg.NewDescribeConfigsRequestResource()
			wanted.ResourceType = resource.ResourceType
			wanted.ResourceName = group
			wanted.ConfigNames = []string{config.Name}
			describe.Resources = append(describe.Resources, wanted)
			described, err := describe.RequestWith(t.Context(), client.Broker(int(id)))
			if err != nil || len(described.Resources) != 1 || len(described.Resources[0].Configs) != 1 {
				return false, fmt.Sprintf("%v: %+v", err, described)
			}
			got := described.Resources[0].Configs[0].Value
			return got != nil && *got == value, fmt.Sprintf("%+v", described.Resources[0])
		})
	}
}

// GroupAt returns a group name that the broker coordinates: the first such name of preferred, or else a unique
// name. If the broker leads no partition of __consumer_offsets, as after it was fenced on a busy machine,
// GroupAt runs a preferred leader election.
func GroupAt(t *testing.T, c *cluster.Cluster, broker int32, preferred ...string) (group string) {
	t.Helper()
	client := NewClient(t, c)
	in := inspect.New(client, inspect.CreateInternalTopics())
	names := slices.Clone(preferred)
	for range 100 {
		names = append(names, UniqueName(t, "group"))
	}
	Eventually(t, fmt.Sprintf("a group is coordinated by broker %d", broker), func() (bool, string) {
		found, err := in.Coordinators(t.Context(), names...)
		for _, row := range found.Data {
			if err == nil && found.Err() == nil && row.Coordinator != nil && *row.Coordinator == broker {
				group = row.Name
				return true, ""
			}
		}
		_, elected := kadm.NewClient(client).ElectLeaders(t.Context(), kadm.ElectPreferredReplica, nil)
		return false, fmt.Sprint(err, found.Err(), elected)
	})
	return group
}
