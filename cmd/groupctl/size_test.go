package main

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/growthtest"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// A group of up to 200 members with 5,000 partitions of one topic.
func TestTenTimesTheMembersTakeTenTimesTheWork(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, args := range [][]string{
		{"group", "describe", "group-0", "--partitions"},
		{"group", "explain", "group-0", "--for", "3s"},
		// Both sizes need the same number of polls, so no rate limit applies, and the watch ends between two polls.
		{"watch", "groups", "group-0", "--for", "29.3s", "--rate", "1000"},
	} {
		t.Run(args[1], func(t *testing.T) {
			growthtest.TenTimes(t, 10, 20, func(t *testing.T, members int, work *growthtest.Work) {
				kafkatest.InVirtualTime(t, func(t *testing.T) {
					crowd := kafkatest.Crowd{Groups: 1, Members: members, Topics: 1, Partitions: 25 * members}
					fake := cluster{kafkatest.NewCluster(t, crowd.Seed(), kfake.SeedTopics(50, "__consumer_offsets"))}
					crowd.Serve(t, fake.Cluster)
					kafkatest.WriteLog(t, fake.Cluster, inspect.OffsetsPartition("group-0", 50), history(members)...)
					time.Sleep(time.Second) // or the history and the first poll have the same time, and either order
					work.During(func() {
						result := fake.run(t, args...)
						result.wantCode(exit.OK)
						work.Add("bytes printed", len(result.stdout))
					})
				})
			})
		})
	}
}

// history returns ten generations of a group. Generation n lacks member n, if it exists, and one
// generation replaces all members.
func history(members int) []kgo.Record {
	var records []kgo.Record
	for generation := range int32(10) {
		value := kmsg.NewGroupMetadataValue()
		value.Version, value.ProtocolType, value.Protocol, value.Generation = 3, "consumer", new("range"), generation
		for n := range members {
			if n == int(generation) {
				continue
			}
			id := n
			if generation == 5 {
				id += members
			}
			member := kmsg.NewGroupMetadataValueMember()
			member.MemberID, member.ClientID, member.ClientHost = kafkatest.MemberID("group-0", id), fmt.Sprint("client-", n), "/10.0.0.7"
			value.Members = append(value.Members, member)
		}
		value.Leader = &value.Members[0].MemberID
		records = append(records, kgo.Record{Key: kafkatest.GroupRecordKey("group-0"), Value: value.AppendTo(nil)})
	}
	return records
}
