package scenarios

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// keyCounter counts the requests of one type that a client sends.
type keyCounter struct {
	key   kmsg.Key
	count atomic.Int64
}

func (c *keyCounter) hook() kgo.Opt { return kgo.WithHooks(c) }

func (c *keyCounter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == c.key.Int16() {
		c.count.Add(1)
	}
}

func TestMinISRAboveTheReplicasIsCappedSinceKafka37(t *testing.T) {
	for name, test := range map[string]struct {
		versions *kversion.Versions
		under    bool
	}{"3.6": {kversion.V3_6_0(), true}, "3.7": {kversion.V3_7_0(), false}} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.NumBrokers(1), kfake.MaxVersions(test.versions))
				if err := fake.CreateTopic(offsetsTopic, 1, map[string]string{"min.insync.replicas": "2"}); err != nil {
					t.Fatal(err)
				}
				in := inspect.New(newClient(t, fake))
				partitions, err := in.Partitions(testContext(t), offsetsTopic)
				if err != nil {
					t.Fatal(err)
				}
				if got := *partitions.Data[0].UnderMinISR; got != test.under {
					t.Errorf("Partitions: under min ISR %t, want %t", got, test.under)
				}
				coordinators, err := in.Coordinators(testContext(t), "orders")
				if got := slices.Contains(codes(coordinators.Errors), inspect.CodeUnderMinISR); err != nil || got != test.under {
					t.Errorf("Coordinators: errors %v, %v; want under min ISR %t", coordinators.Errors, err, test.under)
				}
				state, err := in.ElectionState(testContext(t))
				if err != nil {
					t.Fatal(err)
				}
				outcome, err := predict.Run(state.Data)
				if got := len(outcome.UnderMinISR) > 0; err != nil || got != test.under {
					t.Errorf("prediction: %v, %v; want under min ISR %t", outcome.UnderMinISR, err, test.under)
				}
			})
		})
	}
}

func TestCoordinatorsReportAPartitionUnderMinISR(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		if err := fake.CreateTopic(offsetsTopic, 1, map[string]string{"min.insync.replicas": "3"}); err != nil {
			t.Fatal(err)
		}
		leader := fake.CoordinatorFor("orders")
		fake.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.MetadataResponse)
			resp.Brokers = brokersOf(fake)
			resp.Topics = []kmsg.MetadataResponseTopic{{Topic: new(offsetsTopic), Partitions: []kmsg.MetadataResponseTopicPartition{
				{Leader: leader, Replicas: []int32{0, 1, 2}, ISR: []int32{leader, (leader + 1) % 3}},
			}}}
			return resp, nil, true
		})
		in := inspect.New(newClient(t, fake))
		answer, err := in.Coordinators(testContext(t), "orders")
		if got := codes(answer.Errors); err != nil || !slices.Equal(got, []inspect.Code{inspect.CodeUnderMinISR}) {
			t.Errorf("errors %v, %v; want %s", answer.Errors, err, inspect.CodeUnderMinISR)
		}

		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.TopicAuthorizationFailed, Count: -1})
		answer, err = in.Coordinators(testContext(t), "orders")
		if err != nil || len(answer.Errors) > 0 || !slices.Equal(codes(answer.Warnings), []inspect.Code{inspect.CodeNotAuthorized}) || answer.Data[0].UnderMinISR != nil {
			t.Errorf("without the ACL: %+v, %v; want a warning and no UnderMinISR", answer, err)
		}
	})
}

func TestReplicasThatAreBeingAddedDoNotCountAsMissing(t *testing.T) {
	for name, test := range map[string]struct {
		isr    []int32
		code   int16
		adding []int32
		under  bool
	}{
		"original replicas in sync": {isr: []int32{0, 1}, adding: []int32{2}},
		"an original replica lags":  {isr: []int32{0}, adding: []int32{2}, under: true},
		"reassignments denied":      {isr: []int32{0, 1}, code: kerr.ClusterAuthorizationFailed.Code, under: true},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.SeedTopics(1, "orders"))
				describePartitions(fake, func(resp *kmsg.DescribeTopicPartitionsResponse) {
					resp.Topics = []kmsg.DescribeTopicPartitionsResponseTopic{{Topic: new("orders"), Partitions: []kmsg.DescribeTopicPartitionsResponseTopicPartition{
						{Replicas: []int32{0, 2, 1}, ISR: test.isr},
					}}}
				})
				fake.ControlKey(int16(kmsg.ListPartitionReassignments), func(req kmsg.Request) (kmsg.Response, error, bool) {
					fake.KeepControl()
					resp := req.ResponseKind().(*kmsg.ListPartitionReassignmentsResponse)
					resp.ErrorCode = test.code
					resp.Topics = []kmsg.ListPartitionReassignmentsResponseTopic{{Topic: "orders", Partitions: []kmsg.ListPartitionReassignmentsResponseTopicPartition{
						{Replicas: []int32{0, 2, 1}, AddingReplicas: []int32{2}, RemovingReplicas: []int32{1}},
					}}}
					return resp, nil, true
				})
				answer, err := inspect.New(newClient(t, fake)).Partitions(testContext(t), "orders")
				if err != nil || len(answer.Errors)+len(answer.Warnings) > 0 {
					t.Fatalf("got error %v, errors %+v, warnings %+v; want none", err, answer.Errors, answer.Warnings)
				}
				if row := answer.Data[0]; row.UnderReplicated != test.under || !slices.Equal(row.AddingReplicas, test.adding) {
					t.Errorf("under-replicated %t and adding %v, want %t and %v", row.UnderReplicated, row.AddingReplicas, test.under, test.adding)
				}
			})
		})
	}
}
