package main

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func newLagCluster(t *testing.T) cluster {
	return cluster{kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(2, "orders", "secret"), kfake.SeedTopics(1, "__consumer_offsets"))}
}

// describeAs makes the coordinator describe "g" with one member. It rebalances until the given time.
func describeAs(fake cluster, stableAt time.Time, topics ...string) {
	subscription := kmsg.ConsumerMemberMetadata{Topics: topics}
	assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "orders", Partitions: []int32{0, 1}}}}
	fake.ControlKey(int16(kmsg.DescribeGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		group := kmsg.DescribeGroupsResponseGroup{Group: "g", State: "PreparingRebalance", ProtocolType: "consumer"}
		member := kmsg.DescribeGroupsResponseGroupMember{MemberID: "m"}
		if !time.Now().Before(stableAt) {
			group.State, group.Protocol = "Stable", "range"
			member.ProtocolMetadata, member.MemberAssignment = subscription.AppendTo(nil), assignment.AppendTo(nil)
		}
		group.Members = append(group.Members, member)
		resp := req.ResponseKind().(*kmsg.DescribeGroupsResponse)
		resp.Groups = append(resp.Groups, group)
		return resp, nil, true
	})
}

func TestLimitsCoverTheWholeTopicsOfAStoppedGroup(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newLagCluster(t)
		produceAndCommit(t, fake, "g", 0, 10, 10)
		fake.run(t, "group", "describe", "g", "--max-lag", "0").wantCode(exit.OK).wantNotInStdout("+") // the other partition is empty

		produceAndCommit(t, fake, "other", 1, 10, 10)
		for _, command := range []string{"group describe g", "group list --lag", "group list --lag --topic orders"} {
			fake.run(t, strings.Fields(command)...).wantCode(exit.OK).wantStdout(" 0+ ")
			for _, limit := range []string{" --max-lag 9", " --max-age 1h"} {
				fake.run(t, strings.Fields(command+limit)...).wantCode(exit.Partial).wantStderr("--strict=false")
				fake.run(t, strings.Fields(command+limit+" --strict=false")...).wantCode(exit.OK)
			}
		}
	})
}

func TestLimitsWaitForARebalance(t *testing.T) {
	for _, command := range []string{"group describe g", "group list", "group list --topic orders"} {
		for rebalance, want := range map[time.Duration]int{5 * time.Second: exit.OK, time.Minute: exit.Partial} {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newLagCluster(t)
				produceAndCommit(t, fake, "g", 0, 10, 10)
				describeAs(fake, time.Now().Add(rebalance), "orders")
				result := fake.run(t, strings.Fields(command+" --max-lag 0")...).wantCode(want)
				if want == exit.Partial {
					result.wantStderr("until its rebalance ends")
				}
			})
		}
	}
}

func TestLimitsWaitForAGroupThatMayConsumeTheTopic(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newLagCluster(t)
		produceAndCommit(t, fake, "g", 0, 10, 10)
		describeAs(fake, time.Now().Add(5*time.Second), "orders", "secret")
		fake.run(t, "group", "list", "--topic", "secret", "--max-lag", "0").wantCode(exit.OK).wantStdout("Stable")
	})
}

func TestLimitsTellAHiddenTopicFromAnAbsentOne(t *testing.T) {
	for topic, want := range map[string]int{"absent": exit.OK, "secret": exit.Partial} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newLagCluster(t)
			produceAndCommit(t, fake, "g", 0, 10, 10)
			describeAs(fake, time.Now(), "orders", topic)
			fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata, kmsg.DescribeTopicPartitions}, Topic: "secret", Err: kerr.TopicAuthorizationFailed, Count: -1})
			fake.run(t, "group", "describe", "g", "--max-lag", "0").wantCode(want)
		})
	}
}
