package scenarios

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

func TestPartitionsFollowALeaderAtOnce(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(3, "orders"))
		in := inspect.New(newClient(t, fake))
		for _, leader := range []int32{0, 1, 2, 0} {
			if err := fake.MoveTopicPartition("orders", 1, leader); err != nil {
				t.Fatal(err)
			}
			answer, err := in.Partitions(testContext(t), "orders")
			if err != nil || answer.Err() != nil {
				t.Fatalf("got error %v, errors %+v; want none", err, answer.Errors)
			}
			if got := *answer.Data[1].Leader; got != leader {
				t.Errorf("got leader %d, want %d: the metadata is stale", got, leader)
			}
		}
	})
}

func TestPartitionsNeverCreateATopic(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.AllowAutoTopicCreation(), kfake.SeedTopics(1, "orders"))
		in := inspect.New(newClient(t, fake))
		answer, err := in.Partitions(testContext(t), "missing", "orders", "not a name!")
		if err != nil {
			t.Fatal(err)
		}
		if fake.TopicInfo("missing") != nil {
			t.Error("the missing topic was created, want it to stay absent")
		}
		if len(answer.Data) != 1 || answer.Data[0].Topic != "orders" {
			t.Errorf("got data %+v, want one row of orders", answer.Data)
		}
		for _, p := range answer.Errors {
			if p.Code != inspect.CodeTopicNotFound {
				t.Errorf("got error %+v, want TOPIC_NOT_FOUND", p)
			}
		}
		if len(answer.Errors) != 2 {
			t.Errorf("got errors %+v, want 2", answer.Errors)
		}
	})
}

func TestPartitionsOmitInternalTopics(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(2, "b", "a"))
		if err := fake.CreateTopic("hidden", 1, map[string]string{"kfake.is_internal": "true"}); err != nil {
			t.Fatal(err)
		}
		in := inspect.New(newClient(t, fake))
		answer, err := in.Partitions(testContext(t))
		if err != nil {
			t.Fatal(err)
		}
		var topics []string
		for _, row := range answer.Data {
			topics = append(topics, row.Topic)
		}
		if !slices.Equal(topics, []string{"a", "a", "b", "b"}) {
			t.Errorf("got topics %v, want [a a b b]", topics)
		}
		answer, err = in.Partitions(testContext(t), "hidden")
		if err != nil || len(answer.Data) != 1 {
			t.Errorf("named internal topic: got error %v, rows %+v; want one row", err, answer.Data)
		}
	})
}

func TestPartitionsThatAreOffline(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		describePartitions(fake, func(resp *kmsg.DescribeTopicPartitionsResponse) {
			topic := kmsg.NewDescribeTopicPartitionsResponseTopic()
			topic.Topic = new("orders")
			down := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
			down.ErrorCode = kerr.LeaderNotAvailable.Code
			down.LeaderID = -1
			down.LeaderEpoch = 7
			down.Replicas = []int32{2, 1, 5}
			down.EligibleLeaderReplicas = []int32{1}
			down.LastKnownELR = []int32{}
			down.OfflineReplicas = []int32{2, 1, 5}
			bare := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
			bare.Partition = 1
			bare.LeaderID = 1
			bare.LeaderEpoch = -1
			hidden := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
			hidden.Partition = 2
			hidden.LeaderID = -1
			hidden.ErrorCode = kerr.ListenerNotFound.Code
			topic.Partitions = append(topic.Partitions, hidden, bare, down)
			resp.Topics = append(resp.Topics, topic)
		})
		answer, err := inspect.New(newClient(t, fake)).Partitions(testContext(t), "orders")
		if err != nil || len(answer.Data) != 3 {
			t.Fatalf("got error %v, answer %+v; want 3 rows", err, answer)
		}
		down, bare := answer.Data[0], answer.Data[1]
		if down.Leader != nil || !down.Offline || !down.NotPreferred() || !down.UnderReplicated || *down.LeaderEpoch != 7 || *down.Preferred != 2 || len(down.ISR) != 0 || down.ISR == nil {
			t.Errorf("got offline partition %+v, want no leader, epoch 7, preferred replica 2 and an empty ISR", down)
		}
		if !slices.Equal(down.ELR, []int32{1}) || down.LastKnownELR == nil || len(down.LastKnownELR) != 0 {
			t.Errorf("got eligible leaders %v, last known %v; want [1] and an empty list", down.ELR, down.LastKnownELR)
		}
		if len(down.Racks) != 3 || *down.Racks[0] != *down.Racks[1] || down.Racks[2] != nil {
			t.Errorf("got racks %v, want two equal racks and nil", down.Racks)
		}
		if bare.LeaderEpoch != nil || bare.Preferred != nil || bare.NotPreferred() || bare.Offline || bare.OfflineReplicas == nil || bare.ELR != nil {
			t.Errorf("got minimal partition %+v, want it online with no epoch, preferred replica or ELR", bare)
		}
		if got := codes(answer.Errors); !slices.Equal(got, []inspect.Code{"LISTENER_NOT_FOUND"}) {
			t.Errorf("got errors %v, want LISTENER_NOT_FOUND", got)
		}
		// The topic does not exist in kfake, so its configuration cannot be read.
		if down.MinISR != nil || down.UnderMinISR != nil {
			t.Errorf("got %+v, want nil MinISR and UnderMinISR", down)
		}
	})
}

func TestPartitionsOfABrokerWhosePagesDoNotEnd(t *testing.T) {
	slowtest.SkipIfShort(t)
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.NumBrokers(1))
		pages := 0
		describePartitions(fake, func(resp *kmsg.DescribeTopicPartitionsResponse) {
			pages++
			topic := kmsg.NewDescribeTopicPartitionsResponseTopic()
			topic.Topic = new("orders")
			resp.Topics = append(resp.Topics, topic)
			resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: fmt.Sprintf("topic-%09d", pages)}
		})
		answer, err := inspect.New(newClient(t, fake)).Partitions(testContext(t))
		if err != nil || len(answer.Errors) != 1 || !strings.Contains(answer.Errors[0].Message, "does not end: read 10000 pages") || pages != 10_000 {
			t.Errorf("got errors %v, %+v after %d pages; want one error at the limit of 10000", err, answer.Errors, pages)
		}
	})
}

func TestPartitionsBelowTheirMinISR(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		for topic, least := range map[string]string{"one": "1", "two": "2", "many": "9"} {
			if err := fake.CreateTopic(topic, 1, map[string]string{"min.insync.replicas": least}); err != nil {
				t.Fatal(err)
			}
		}
		describePartitions(fake, func(resp *kmsg.DescribeTopicPartitionsResponse) {
			for _, name := range []string{"many", "one", "two"} {
				topic := kmsg.NewDescribeTopicPartitionsResponseTopic()
				topic.Topic = &name
				partition := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
				partition.LeaderID, partition.Replicas, partition.ISR = 1, []int32{1, 2}, []int32{1}
				complete := partition
				complete.Partition, complete.ISR = 1, []int32{2, 1}
				topic.Partitions = append(topic.Partitions, partition, complete)
				resp.Topics = append(resp.Topics, topic)
			}
		})
		answer, err := inspect.New(newClient(t, fake)).Partitions(testContext(t), "two", "one", "many")
		if err != nil || answer.Err() != nil || len(answer.Warnings) > 0 || len(answer.Data) != 6 {
			t.Fatalf("got error %v, answer %+v; want 6 rows and no problems", err, answer)
		}
		var got []bool
		for _, row := range answer.Data {
			got = append(got, *row.UnderMinISR)
		}
		// Brokers cap a minimum of nine at the two replicas.
		if want := []bool{true, false, false, false, true, false}; !slices.Equal(got, want) {
			t.Errorf("got UnderMinISR %v, want %v", got, want)
		}
		if *answer.Data[0].MinISR != 2 || *answer.Data[4].MinISR != 9 {
			t.Errorf("got rows %+v, want MinISR 2 for the first topic and 9 for the last", answer.Data)
		}
	})
}

func TestPartitionsWithoutDescribeConfigs(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "a", "b", "c", "d", "e"))
		fake.ControlKey(int16(kmsg.DescribeConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
			resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
			for _, requested := range req.(*kmsg.DescribeConfigsRequest).Resources {
				resource := kmsg.NewDescribeConfigsResponseResource()
				resource.ResourceName, resource.ResourceType = requested.ResourceName, requested.ResourceType
				resource.ErrorCode = kerr.TopicAuthorizationFailed.Code
				resp.Resources = append(resp.Resources, resource)
			}
			return resp, nil, true
		})
		answer, err := inspect.New(newClient(t, fake)).Partitions(testContext(t))
		if err != nil || answer.Err() != nil || len(answer.Data) != 5 {
			t.Fatalf("got error %v, answer %+v; want 5 rows and no errors", err, answer)
		}
		if len(answer.Warnings) != 1 || answer.Warnings[0].Code != inspect.CodeNotAuthorized || answer.Warnings[0].Target != "cluster" ||
			!strings.Contains(answer.Warnings[0].Message, "DESCRIBE_CONFIGS") || !strings.Contains(answer.Warnings[0].Message, `"a", "b", "c" and 2 more`) {
			t.Errorf("got warnings %+v, want one that names DESCRIBE_CONFIGS and the topics", answer.Warnings)
		}
		if row := answer.Data[0]; row.MinISR != nil || row.UnderMinISR != nil || *row.Leader < 0 {
			t.Errorf("got row %+v, want a leader, and nil MinISR and UnderMinISR", row)
		}
	})
}

func TestSkipMinISR(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders"))
		read := fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Observe: true, Count: -1})
		answer, err := inspect.New(newClient(t, fake), inspect.SkipMinISR()).Partitions(testContext(t))
		if err != nil || answer.Err() != nil || len(answer.Warnings) > 0 || len(answer.Data) != 1 || answer.Data[0].MinISR != nil {
			t.Fatalf("got error %v, answer %+v; want one row without MinISR, and no problems", err, answer)
		}
		if hits := read.Hits(); hits != 0 {
			t.Errorf("got %d DescribeConfigs requests, want 0", hits)
		}
	})
}

func TestPartitionsComeInPages(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1500, "a", "b", "c"), kfake.SeedTopics(1, "d"))
		pages := fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeTopicPartitions}, Observe: true, Count: -1})
		in := inspect.New(newClient(t, fake))
		for _, topics := range [][]string{nil, {"d", "b", "c", "a", "missing"}, {"b"}} {
			answer, err := in.Partitions(testContext(t), topics...)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			next := int32(0)
			for _, row := range answer.Data {
				if len(got) == 0 || got[len(got)-1] != row.Topic {
					got = append(got, row.Topic)
					next = 0
				}
				if row.Partition != next {
					t.Fatalf("got %s-%d, want partition %d", row.Topic, row.Partition, next)
				}
				next++
			}
			want, rows := []string{"a", "b", "c", "d"}, 4501
			if topics != nil {
				want = slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return topic == "missing" })
			}
			if len(topics) == 1 {
				rows = 1500
			}
			if !slices.Equal(got, want) || len(answer.Data) != rows {
				t.Errorf("topics %v with %d rows, want %v with %d", got, len(answer.Data), want, rows)
			}
		}
		if got := pages.Hits(); got != 3*(3+3+1) {
			t.Errorf("got %d requests, want 3 for each of 7 pages", got)
		}
	})
}

func TestPartitionsOfPagesThatDoNotAdvance(t *testing.T) {
	for name, next := range map[string][]string{
		"the same again":      {"orders", "orders"},
		"topic not requested": {"nonsense"},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "orders", "payments"))
				for _, cursor := range next {
					fake.ControlKey(int16(kmsg.DescribeTopicPartitions), func(req kmsg.Request) (kmsg.Response, error, bool) {
						resp := req.ResponseKind().(*kmsg.DescribeTopicPartitionsResponse)
						topic := kmsg.NewDescribeTopicPartitionsResponseTopic()
						topic.Topic = new("orders")
						partition := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
						partition.Partition = 8
						topic.Partitions = append(topic.Partitions, partition)
						resp.Topics = append(resp.Topics, topic)
						resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: cursor}
						return resp, nil, true
					})
				}
				answer, err := inspect.New(newClient(t, fake)).Partitions(testContext(t), "orders", "payments")
				if err != nil || len(answer.Data) != 1 || answer.Data[0].Partition != 8 {
					t.Fatalf("got error %v, answer %+v; want the row from the first page", err, answer)
				}
				if len(answer.Errors) != 1 || answer.Errors[0].Target != "payments" || !strings.Contains(answer.Errors[0].Message, "does not advance") {
					t.Errorf("got errors %+v, want one for payments, that the cursor does not advance", answer.Errors)
				}
			})
		})
	}
}

func TestPartitionsWithoutELRSupport(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(3, "orders"), kfake.MaxVersions(kversion.V3_3_0()))
		answer, err := inspect.New(newClient(t, fake)).Partitions(testContext(t), "orders", "missing")
		if err != nil || len(answer.Data) != 3 {
			t.Fatalf("got error %v, answer %+v; want 3 rows", err, answer)
		}
		if row := answer.Data[2]; row.ELR != nil || row.LastKnownELR != nil || len(row.ISR) == 0 || *row.MinISR != 1 || *row.UnderMinISR || len(row.Racks) != len(row.Replicas) {
			t.Errorf("got row %+v, want an ISR, racks and MinISR 1, but no ELR", row)
		}
		if got := codes(answer.Warnings); !slices.Equal(got, []inspect.Code{inspect.CodeUnsupported}) {
			t.Errorf("got warnings %v, want UNSUPPORTED", answer.Warnings)
		}
		if got := codes(answer.Errors); !slices.Equal(got, []inspect.Code{inspect.CodeTopicNotFound}) {
			t.Errorf("got errors %v, want TOPIC_NOT_FOUND", answer.Errors)
		}
	})
}

// During an upgrade or a KRaft migration, the client may pick an old or a new broker.
func TestPartitionsWithMixedELRSupport(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.NumBrokers(3), kfake.SeedTopics(3, "orders"))
		fake.ControlKey(int16(kmsg.ApiVersions), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			if fake.CurrentNode() != 1 {
				return nil, nil, false
			}
			resp := req.ResponseKind().(*kmsg.ApiVersionsResponse)
			for _, key := range []kmsg.Key{kmsg.Produce, kmsg.ApiVersions, kmsg.Metadata, kmsg.DescribeConfigs} {
				resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: int16(key), MaxVersion: kmsg.RequestForKey(int16(key)).MaxVersion()})
			}
			return resp, nil, true
		})
		kinds := map[bool]int{}
		for range 40 {
			time.Sleep(time.Millisecond) // clients created at the same instant pick the same broker
			answer, err := inspect.New(newClient(t, fake)).Partitions(testContext(t), "orders")
			if err != nil || len(answer.Data) != 3 || answer.Err() != nil {
				t.Fatalf("got error %v, answer %+v; want 3 rows and no errors", err, answer)
			}
			kinds[len(answer.Warnings) > 0]++
		}
		if kinds[true] == 0 || kinds[false] == 0 {
			t.Errorf("got call counts %v by fallback, want both old and new brokers used", kinds)
		}
	})
}

// describePartitions serves every DescribeTopicPartitions request with a response built by fill.
func describePartitions(fake *kafkatest.Cluster, fill func(*kmsg.DescribeTopicPartitionsResponse)) {
	fake.ControlKey(int16(kmsg.DescribeTopicPartitions), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeTopicPartitionsResponse)
		fill(resp)
		return resp, nil, true
	})
}
