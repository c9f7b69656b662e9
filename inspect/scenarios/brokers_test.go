package scenarios

import (
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// Until the controller fences them, metadata lists dead brokers as alive. Here eight of nine refuse
// connections.
func TestOneBrokerOfManyIsUp(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
		addresses := fake.ListenAddrs()
		for port := 1; port <= 8; port++ {
			addresses = append(addresses, "127.0.0.1:"+strconv.Itoa(port))
		}
		fake.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.MetadataResponse)
			for node, address := range addresses {
				broker := kmsg.NewMetadataResponseBroker()
				host, port, _ := net.SplitHostPort(address)
				number, _ := strconv.Atoi(port)
				broker.NodeID, broker.Host, broker.Port = int32(node), host, int32(number)
				resp.Brokers = append(resp.Brokers, broker)
			}
			for _, requested := range req.(*kmsg.MetadataRequest).Topics {
				topic := kmsg.NewMetadataResponseTopic()
				topic.Topic = requested.Topic
				topic.Partitions = append(topic.Partitions, kmsg.NewMetadataResponseTopicPartition())
				resp.Topics = append(resp.Topics, topic)
			}
			return resp, nil, true
		})
		in := inspect.New(newClient(t, fake, kgo.RequestRetries(1)))
		for range 3 {
			answer, err := in.Brokers(testContext(t))
			if err != nil || answer.Err() != nil || len(answer.Warnings) > 0 || len(answer.Data) != 9 || answer.Data[0].Leads == nil {
				t.Fatalf("got error %v, errors %v, warnings %v; want 9 brokers with their load, and no problems", err, answer.Errors, answer.Warnings)
			}
			coordinators, err := in.Coordinators(testContext(t), "workers")
			if err != nil || coordinators.Err() != nil || coordinators.Data[0].Coordinator == nil {
				t.Fatalf("got error %v, errors %v; want a coordinator and no errors", err, coordinators.Errors)
			}
		}
	})
}

func TestBrokerLoad(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(4, "orders"), kfake.SeedTopics(2, offsetsTopic))
		for topic, partitions := range map[string]int32{"orders": 4, offsetsTopic: 2} {
			for p := range partitions {
				if err := fake.MoveTopicPartition(topic, p, p%2); err != nil {
					t.Fatal(err)
				}
			}
		}
		answer, err := inspect.New(newClient(t, fake)).Brokers(testContext(t))
		if err != nil || answer.Err() != nil || len(answer.Warnings) > 0 {
			t.Fatalf("got error %v, errors %+v, warnings %+v; want none", err, answer.Errors, answer.Warnings)
		}
		if len(answer.Data) != 3 {
			t.Fatalf("got brokers %+v, want 3", answer.Data)
		}
		for i, b := range answer.Data {
			leads, skew := 3, 0.5
			if i == 2 {
				leads, skew = 0, -1
			}
			if b.ID != int32(i) || !b.Up || net.JoinHostPort(*b.Host, strconv.Itoa(int(*b.Port))) != fake.ListenAddrs()[i] || b.Rack == nil || *b.Leads != leads || math.Abs(*b.Skew-skew) > 1e-9 || *b.Replicas != 6 {
				t.Errorf("broker %d: got leads %d, skew %v, %+v; want it up with an address, a rack, 6 replicas, leads %d and skew %v", i, *b.Leads, *b.Skew, b, leads, skew)
			}
		}
	})
}

func TestBrokersThatAreDown(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		fake.ControlKey(int16(kmsg.DescribeCluster), func(req kmsg.Request) (kmsg.Response, error, bool) {
			resp := req.ResponseKind().(*kmsg.DescribeClusterResponse)
			if !req.(*kmsg.DescribeClusterRequest).IncludeFencedBrokers {
				t.Error("got IncludeFencedBrokers false, want true")
			}
			for _, b := range []struct {
				id     int32
				fenced bool
			}{{1, false}, {7, true}, {2, true}} {
				broker := kmsg.NewDescribeClusterResponseBroker()
				broker.NodeID, broker.Host, broker.Port, broker.Rack, broker.IsFenced = b.id, "far", 9092, new("r7"), b.fenced
				resp.Brokers = append(resp.Brokers, broker)
			}
			return resp, nil, true
		})
		describePartitions(fake, func(resp *kmsg.DescribeTopicPartitionsResponse) {
			topic := kmsg.NewDescribeTopicPartitionsResponseTopic()
			topic.Topic = new("orders")
			partition := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
			partition.LeaderID, partition.Replicas, partition.ISR = 1, []int32{7, 1, 9}, []int32{1}
			topic.Partitions = append(topic.Partitions, partition)
			resp.Topics = append(resp.Topics, topic)
		})
		answer, err := inspect.New(newClient(t, fake)).Brokers(testContext(t))
		if err != nil || answer.Err() != nil {
			t.Fatalf("got error %v, errors %+v; want none", err, answer.Errors)
		}
		var ids []int32
		for _, b := range answer.Data {
			ids = append(ids, b.ID)
		}
		if !slices.Equal(ids, []int32{0, 1, 2, 7, 9}) {
			t.Fatalf("got brokers %v, want [0 1 2 7 9]", ids)
		}
		fenced, unknown := answer.Data[3], answer.Data[4]
		if fenced.Up || *fenced.Host != "far" || *fenced.Rack != "r7" || *fenced.Preferred != 1 || *fenced.Leads != 0 || fenced.Skew != nil {
			t.Errorf("got fenced broker %+v, want it down with its address and rack, preferred for one partition", fenced)
		}
		if unknown.Up || unknown.Host != nil || unknown.Port != nil || *unknown.Replicas != 1 {
			t.Errorf("broker known only as a replica: got %+v, want it down with one replica and no address", unknown)
		}
		// If Metadata and DescribeCluster disagree, Metadata wins.
		if !answer.Data[2].Up {
			t.Errorf("got broker %+v, want it up", answer.Data[2])
		}
	})
}

func TestBrokersPartialResults(t *testing.T) {
	t.Run("partitions may not be read", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newFake(t)
			describePartitions(fake, func(resp *kmsg.DescribeTopicPartitionsResponse) {
				resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: "again"}
			})
			answer, err := inspect.New(newClient(t, fake)).Brokers(testContext(t))
			if err != nil || len(answer.Data) != 3 || len(answer.Errors) != 1 {
				t.Fatalf("got error %v, answer %+v; want 3 brokers and one error", err, answer)
			}
			if b := answer.Data[0]; b.Leads != nil || b.Skew != nil || b.Host == nil {
				t.Errorf("got broker %+v, want an address but no load", b)
			}
		})
	})
	t.Run("of an old cluster", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newFake(t, kfake.SeedTopics(3, "orders"), kfake.MaxVersions(kversion.V2_4_0()))
			answer, err := inspect.New(newClient(t, fake)).Brokers(testContext(t))
			if err != nil || answer.Err() != nil || len(answer.Warnings) > 0 || len(answer.Data) != 3 || answer.Data[0].Leads == nil {
				t.Fatalf("got error %v, answer %+v; want 3 brokers with their load, and no problems", err, answer)
			}
		})
	})
}

func TestBrokersThatShareAnAddress(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.NumBrokers(3))
		brokers := brokersOf(fake)
		brokers[2].Port = brokers[0].Port
		fake.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.MetadataResponse)
			resp.Brokers = brokers
			return resp, nil, true
		})
		in := inspect.New(newClient(t, fake))
		listed, _ := in.Brokers(testContext(t))
		groups, _ := in.DescribeGroups(testContext(t), inspect.GroupDetails{})
		for _, got := range [][]inspect.Problem{listed.Warnings, groups.Warnings} {
			if len(got) != 1 || !strings.Contains(got[0].Message, "[0 2]") || !strings.Contains(got[0].Message, "advertised.listeners") {
				t.Errorf("got the warnings %v, want one about advertised.listeners of the brokers 0 and 2", got)
			}
		}
	})
}

func TestInspectorKeepsTheSoftwareName(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders"))
		fake.ControlKey(int16(kmsg.ApiVersions), func(req kmsg.Request) (kmsg.Response, error, bool) {
			if got := req.(*kmsg.ApiVersionsRequest).ClientSoftwareName; got != "billing" {
				t.Errorf("got the software %q, want the client's", got)
			}
			return nil, nil, false
		})
		in := inspect.New(newClient(t, fake, kgo.SoftwareNameAndVersion("billing", "2")))
		if answer, err := in.Partitions(testContext(t), "orders"); err != nil || answer.Data[0].MinISR == nil {
			t.Errorf("got %+v and %v, want a MinISR", answer, err)
		}
	})
}
