package scenarios

import (
	"context"
	"net"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

const offsetsTopic = "__consumer_offsets"

// waitTimeout bounds every wait in the tests.
const waitTimeout = 2 * time.Minute

func newFake(t testing.TB, options ...kfake.Opt) *kafkatest.Cluster {
	t.Helper()
	return kafkatest.NewCluster(t, append([]kfake.Opt{kfake.ClusterID("fake")}, options...)...)
}

func newClient(t testing.TB, fake *kafkatest.Cluster, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	return fake.NewClient(t, options...)
}

func testContext(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	t.Cleanup(cancel)
	return ctx
}

// writeLog appends records to a group's partition of __consumer_offsets.
func writeLog(t testing.TB, fake *kafkatest.Cluster, group string, records ...kgo.Record) {
	t.Helper()
	kafkatest.WriteLog(t, fake, inspect.OffsetsPartition(group, 50), records...)
}

// commitRecord returns an offset commit record.
func commitRecord(group string, n int) kgo.Record {
	key := kmsg.NewOffsetCommitKey()
	key.Version = 1
	key.Group = group
	key.Topic = "orders"
	key.Partition = int32(n % 8)
	value := kmsg.NewOffsetCommitValue()
	value.Version = 3
	value.Offset = int64(n)
	return kgo.Record{Key: key.AppendTo(nil), Value: value.AppendTo(nil)}
}

// joinGroup starts a consumer, and waits until the group is stable with the given member count.
func joinGroup(t testing.TB, fake *kafkatest.Cluster, group string, members int, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client := newClient(t, fake, append([]kgo.Opt{
		kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"), kgo.ClientID("member-" + strconv.Itoa(members)),
	}, options...)...)
	polling, stop := context.WithCancel(context.Background())
	polled := make(chan struct{})
	go func() {
		defer close(polled)
		for polling.Err() == nil {
			client.PollFetches(polling)
		}
	}()
	t.Cleanup(func() { stop(); <-polled })
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	if _, err := fake.WaitGroupStable(ctx, group, members); err != nil {
		t.Fatal(err)
	}
	return client
}

func codes(problems []inspect.Problem) []inspect.Code {
	all := []inspect.Code{}
	for _, p := range problems {
		all = append(all, p.Code)
	}
	return all
}

// hideOffsetsTopic denies DESCRIBE on __consumer_offsets.
func hideOffsetsTopic(fake *kafkatest.Cluster) {
	fake.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		requested := req.(*kmsg.MetadataRequest)
		if len(requested.Topics) != 1 || requested.Topics[0].Topic == nil || *requested.Topics[0].Topic != offsetsTopic {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.MetadataResponse)
		resp.Brokers = brokersOf(fake)
		topic := kmsg.NewMetadataResponseTopic()
		topic.Topic = requested.Topics[0].Topic
		topic.ErrorCode = kerr.TopicAuthorizationFailed.Code
		resp.Topics = append(resp.Topics, topic)
		return resp, nil, true
	})
}

// failListing makes ListGroups fail on the given brokers.
func failListing(fake *kafkatest.Cluster, err *kerr.Error, nodes ...int32) {
	fake.ControlKey(int16(kmsg.ListGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		if !slices.Contains(nodes, fake.CurrentNode()) {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.ListGroupsResponse)
		resp.ErrorCode = err.Code
		return resp, nil, true
	})
}

// brokersOf returns the fake's brokers as Metadata lists them.
func brokersOf(fake *kafkatest.Cluster) []kmsg.MetadataResponseBroker {
	var brokers []kmsg.MetadataResponseBroker
	for node, address := range fake.ListenAddrs() {
		broker := kmsg.NewMetadataResponseBroker()
		host, port, _ := net.SplitHostPort(address)
		number, _ := strconv.Atoi(port)
		broker.NodeID, broker.Host, broker.Port = int32(node), host, int32(number)
		brokers = append(brokers, broker)
	}
	return brokers
}
