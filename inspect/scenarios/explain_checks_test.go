package scenarios

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// describeSubscriber makes the fake describe a stable group whose only member owns partitions of "orders".
func describeSubscriber(fake *kafkatest.Cluster, topics []string, partitions ...int32) {
	subscription := kmsg.ConsumerMemberMetadata{Topics: topics}
	assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "orders", Partitions: partitions}}}
	fake.ControlKey(int16(kmsg.DescribeGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeGroupsResponse)
		resp.Groups = []kmsg.DescribeGroupsResponseGroup{{
			Group: "workers", State: "Stable", ProtocolType: "consumer", Protocol: "range",
			Members: []kmsg.DescribeGroupsResponseGroupMember{{MemberID: "a", ProtocolMetadata: subscription.AppendTo(nil), MemberAssignment: assignment.AppendTo(nil)}},
		}}
		return resp, nil, true
	})
}

// degradeOrders makes the fake describe orders-0 with the given leader, and no in-sync replica.
func degradeOrders(fake *kafkatest.Cluster, leader int32) {
	fake.ControlKey(int16(kmsg.DescribeTopicPartitions), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeTopicPartitionsResponse)
		resp.Topics = []kmsg.DescribeTopicPartitionsResponseTopic{{
			Topic:      new("orders"),
			Partitions: []kmsg.DescribeTopicPartitionsResponseTopicPartition{{LeaderID: leader, Replicas: []int32{0, 1}}},
		}}
		return resp, nil, true
	})
}

// degradeOffsetsTopic is like degradeOrders for all of __consumer_offsets.
func degradeOffsetsTopic(fake *kafkatest.Cluster, leader int32) {
	fake.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		requested := req.(*kmsg.MetadataRequest).Topics
		if len(requested) != 1 || requested[0].Topic == nil || *requested[0].Topic != offsetsTopic {
			return nil, nil, false
		}
		topic := kmsg.MetadataResponseTopic{Topic: new(offsetsTopic)}
		for p := range int32(50) {
			topic.Partitions = append(topic.Partitions, kmsg.MetadataResponseTopicPartition{Partition: p, Leader: leader, Replicas: []int32{0, 1, 2}})
		}
		resp := req.ResponseKind().(*kmsg.MetadataResponse)
		resp.Brokers = brokersOf(fake)
		resp.Topics = append(resp.Topics, topic)
		return resp, nil, true
	})
}

func TestExplainChecksFromTheBottomUp(t *testing.T) {
	slowtest.SkipIfShort(t)
	t.Parallel()
	type cluster = *kafkatest.Cluster
	coordinator := func(c cluster) int32 { return c.CoordinatorFor("workers") }
	leader := func(c cluster) int32 { return (coordinator(c) + 1) % 3 }
	for _, test := range []struct {
		name  string
		fault func(cluster)
		cause explain.Cause
		texts []string
	}{
		{"healthy", func(cluster) {}, explain.Fine, []string{"certain", "enough in-sync replicas", "has a leader", "topic exists", "has an owner", "keeps up"}},
		{"old records without a commit", func(cluster) {}, explain.Unexplained, []string{"possible"}},
		{"no coordinator", func(c cluster) { degradeOffsetsTopic(c, -1) }, explain.BrokerFault, []string{"has no coordinator"}},
		{"coordinator cannot write", func(c cluster) { degradeOffsetsTopic(c, coordinator(c)) }, explain.BrokerFault, []string{"min.insync.replicas"}},
		{"coordinator hangs", func(c cluster) { c.Hang(coordinator(c)) }, explain.BrokerFault, []string{"listed as a coordinator"}},
		{"no leader", func(c cluster) { degradeOrders(c, -1) }, explain.BrokerFault, []string{`no leader for "orders-0"`}},
		{"leader cannot write", func(c cluster) { degradeOrders(c, leader(c)) }, explain.BrokerFault, []string{`acks=all fail, in "orders-0"`}},
		{"leader hangs", func(c cluster) { c.Hang(leader(c)) }, explain.BrokerFault, []string{`listed as the leader of "orders-0"`}},
		{"leader hangs while polling", func(c cluster) { time.AfterFunc(2500*time.Millisecond, func() { c.Hang(leader(c)) }) }, explain.BrokerFault, []string{`listed as the leader of "orders-0"`}},
		{"leader is dead", func(c cluster) { c.Refuse(leader(c)) }, explain.BrokerFault, []string{`listed as the leader of "orders-0"`}},
		{"misspelled topic", func(c cluster) { describeSubscriber(c, []string{"orders", "refnuds"}, 0, 1) }, explain.MissingTopic, []string{"refnuds"}},
		{"partial assignment", func(c cluster) { describeSubscriber(c, []string{"orders"}, 0) }, explain.UnownedPartitions, []string{`no member owns "orders-1", with a backlog of 3`}},
	} {
		t.Run(test.name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.SeedTopics(2, "orders"), kfake.SeedTopics(50, offsetsTopic))
				if err := fake.MoveTopicPartition("orders", 0, leader(fake)); err != nil {
					t.Fatal(err)
				}
				fill(t, fake, "orders", 1, 3)
				commit(t, fake, "workers", "orders", 0)
				if test.name == "healthy" {
					commit(t, fake, "workers", "orders", 0, 3)
				}
				joinGroup(t, fake, "workers", 1, kgo.DisableAutoCommit())
				test.fault(fake)
				defer fake.Recover()
				ctx, cancel := context.WithTimeout(t.Context(), 13*time.Second) // the default of groupctl
				defer cancel()
				answer, err := inspect.New(newClient(t, fake)).Explain(ctx, "workers", inspect.Explaining{})
				verdicts := answer.Data.Verdicts
				if err != nil || len(verdicts) != 1 || verdicts[0].Cause != test.cause {
					t.Fatalf("got %v and %+v, want only %s", err, answer, test.cause)
				}
				for _, text := range test.texts {
					if !strings.Contains(fmt.Sprint(verdicts[0]), text) {
						t.Errorf("got %+v, want %q in it", verdicts[0], text)
					}
				}
			})
		})
	}
}

func TestExplainReportsOffsetsPastTheEnd(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders"), kfake.SeedTopics(50, offsetsTopic))
		fill(t, fake, "orders", 0, 3)
		commit(t, fake, "workers", "orders", 900)
		describeSubscriber(fake, []string{"orders"}, 0)
		answer, err := inspect.New(newClient(t, fake)).Explain(t.Context(), "workers", inspect.Explaining{})
		got := answer.Data.Verdicts
		if err != nil || answer.Err() != nil || got[0].Cause != explain.OffsetsOutOfRange || !strings.Contains(fmt.Sprint(got), "900 in orders-0") {
			t.Errorf("got %v and %+v, want no error, and %s with the offset", err, answer, explain.OffsetsOutOfRange)
		}
	})
}

func TestExplainOmitsADeniedAgeUnderARateLimit(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders"), kfake.SeedTopics(50, offsetsTopic))
		fill(t, fake, "orders", 0, 5)
		commit(t, fake, "workers", "orders", 1)
		describeSubscriber(fake, []string{"orders"}, 0)
		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "orders", Err: kerr.TopicAuthorizationFailed, Count: -1})
		answer := explained(t, inspect.New(newClient(t, fake), inspect.Rate(100)), "workers", 0)
		if got := fmt.Sprint(answer.Data.Unknown, answer.Warnings, answer.Errors); strings.Contains(got, "not authorized") {
			t.Errorf("got %s, want no denial", got)
		}
	})
}

func TestExplainBlamesNoBrokerForASlowLink(t *testing.T) {
	t.Parallel()
	for _, roundTrip := range []time.Duration{100 * time.Millisecond, 300 * time.Millisecond, 600 * time.Millisecond, time.Second} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newFake(t, kfake.SeedTopics(6, "orders"), kfake.SeedTopics(50, offsetsTopic))
			joinGroup(t, fake, "workers", 1)
			link := fake.NewLink(t)
			link.SetLatency(roundTrip, 0)
			ctx, cancel := context.WithTimeout(t.Context(), 13*time.Second)
			defer cancel()
			answer, err := inspect.New(newClient(t, fake, kgo.Dialer(link.Dial))).Explain(ctx, "workers", inspect.Explaining{})
			if err != nil || answer.Data.Verdicts[0].Cause == explain.BrokerFault {
				t.Errorf("with a round trip of %s: got %v and %+v, want no broker fault", roundTrip, err, answer.Data)
			}
		})
	}
}

func TestExplainFindsGrowingLagDespiteAnUnownedPartition(t *testing.T) {
	t.Parallel()
	// Only partition 0 has an owner.
	for growing, want := range []explain.Cause{explain.FallingBehind, explain.UnownedPartitions} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newFake(t, kfake.SeedTopics(2, "orders"), kfake.SeedTopics(50, offsetsTopic))
			fill(t, fake, "orders", 1, 1)
			commit(t, fake, "workers", "orders", 0, 0)
			describeSubscriber(fake, []string{"orders"}, 0)
			in := inspect.New(newClient(t, fake))
			diagnosed := make(chan explain.Diagnosis, 1)
			go func() {
				answer, err := in.Explain(t.Context(), "workers", inspect.Explaining{For: 10 * time.Second})
				if err != nil {
					t.Error(err)
				}
				diagnosed <- answer.Data
			}()
			for i := range int64(11) {
				fill(t, fake, "orders", 0, 1)
				fill(t, fake, "orders", int32(growing), 10)
				commit(t, fake, "workers", "orders", i+1)
				time.Sleep(time.Second)
			}
			if got := (<-diagnosed).Verdicts; len(got) == 0 || got[0].Cause != want {
				t.Errorf("with growing lag in partition %d: got %+v, want %s first", growing, got, want)
			}
		})
	}
}
