// Package kafkatest extends kfake with features that tests in several packages need: a controller
// quorum, __consumer_offsets records, outages and faulty brokers.
package kafkatest

import (
	"cmp"
	"context"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Fake is a [Cluster], or a kfake cluster that listens on real ports.
type Fake interface {
	ListenAddrs() []string
	ControlKey(key int16, response func(kmsg.Request) (kmsg.Response, error, bool))
	KeepControl()
}

// clientOf connects to a fake cluster. The caller must close the client.
func clientOf(t testing.TB, fake Fake, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	options = append(options, kgo.SeedBrokers(fake.ListenAddrs()...))
	if virtual, ok := fake.(*Cluster); ok {
		options = append(options, kgo.Dialer(virtual.Dial))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// ServeQuorum makes a fake cluster respond to DescribeQuorum with response. If response.Version is set,
// it is the highest advertised version.
func ServeQuorum(t testing.TB, fake Fake, response *kmsg.DescribeQuorumResponse) {
	t.Helper()
	advertise(t, fake, kmsg.DescribeQuorum, cmp.Or(response.Version, response.MaxVersion()))
	fake.ControlKey(response.Key(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		copied := *response
		copied.Version = req.GetVersion()
		return &copied, nil, true
	})
}

// ShowZooKeeper makes a fake cluster with [WithoutKRaft] show that it uses ZooKeeper. Otherwise it shows neither mode.
func ShowZooKeeper(t testing.TB, fake Fake) {
	t.Helper()
	advertise(t, fake, kmsg.LeaderAndISR, 0)
}

// advertise adds a request to the fake cluster's ApiVersions response.
func advertise(t testing.TB, fake Fake, key kmsg.Key, maxVersion int16) {
	t.Helper()
	client := clientOf(t, fake)
	defer client.Close()
	request := kmsg.NewPtrApiVersionsRequest()
	request.ClientSoftwareName, request.ClientSoftwareVersion = "kafkatest", "1"
	versions, err := request.RequestWith(t.Context(), client)
	if err != nil {
		t.Fatal(err)
	}
	versions.ApiKeys = append(versions.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: maxVersion})
	fake.ControlKey(request.Key(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		copied := *versions
		copied.Version = req.GetVersion()
		return &copied, nil, true
	})
}

// GroupRecordKey is the key of a classic group's record in __consumer_offsets.
func GroupRecordKey(group string) []byte {
	key := kmsg.NewGroupMetadataKey()
	key.Version = 2
	key.Group = group
	return key.AppendTo(nil)
}

// GroupRecord returns the record that a coordinator writes when a classic group completes a
// rebalance.
func GroupRecord(group, leader string, generation int32) kgo.Record {
	value := kmsg.NewGroupMetadataValue()
	value.Version = 3
	value.ProtocolType = "consumer"
	value.Protocol = new("range")
	value.Generation = generation
	value.Leader = &leader
	member := kmsg.NewGroupMetadataValueMember()
	member.MemberID = leader
	value.Members = append(value.Members, member)
	return kgo.Record{Key: GroupRecordKey(group), Value: value.AppendTo(nil)}
}

// WriteLog appends records to a partition of __consumer_offsets, as its
// coordinator would.
func WriteLog(t testing.TB, fake Fake, partition int32, records ...kgo.Record) {
	t.Helper()
	client := clientOf(t, fake, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer client.Close()
	// Not t.Context(): a write that is in flight when the test ends must still complete.
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	written := make([]*kgo.Record, len(records))
	for i, r := range records {
		r.Topic, r.Partition = "__consumer_offsets", partition
		written[i] = &r
	}
	for batch := range slices.Chunk(written, 10) {
		if err := client.ProduceSync(ctx, batch...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
}

// EmptySegment makes each lookup of a time up to until find no record. Kafka does that if compaction has emptied a
// segment that was written until then.
func EmptySegment(fake Fake, until time.Time) {
	fake.ControlKey(kmsg.ListOffsets.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
		for _, t := range req.(*kmsg.ListOffsetsRequest).Topics {
			topic := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				if p.Timestamp < 0 || p.Timestamp > until.UnixMilli() {
					return nil, nil, false
				}
				none := kmsg.NewListOffsetsResponseTopicPartition()
				none.Partition = p.Partition
				topic.Partitions = append(topic.Partitions, none)
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return resp, nil, true
	})
}

// Listen calls serve for each connection until the test ends, and returns the listening address.
func Listen(t testing.TB, serve func(net.Conn)) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				serve(conn)
			}()
		}
	}()
	return listener.Addr().String()
}

// Silence reads requests and never responds.
func Silence(conn net.Conn) {
	buffer := make([]byte, 1024)
	for {
		if _, err := conn.Read(buffer); err != nil {
			return
		}
	}
}

// notBrokers holds connection handlers that violate the Kafka protocol.
var notBrokers = map[string]func(net.Conn){
	"hangs up":     func(net.Conn) {},
	"says nothing": Silence,
	"talks garbage": func(conn net.Conn) {
		_, _ = conn.Read(make([]byte, 1024))
		_, _ = conn.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n"))
	},
	"sends an invalid response": func(conn net.Conn) {
		request := make([]byte, 1024)
		_, _ = conn.Read(request)
		_, _ = conn.Write(append([]byte{0, 0, 0, 12}, append(request[8:12], 9, 9, 9, 9, 9, 9, 9, 9)...))
	},
}

// BadBrokers returns addresses that fail in different ways, keyed by a description.
func BadBrokers(t testing.TB) map[string]string {
	t.Helper()
	// The local port of an open connection refuses new connections, and no other process can bind
	// it.
	held, err := net.Dial("tcp", Listen(t, func(c net.Conn) { _, _ = c.Read(make([]byte, 1)) }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { held.Close() })
	addresses := map[string]string{"refuses": held.LocalAddr().String()}
	for name, serve := range notBrokers {
		addresses[name] = Listen(t, serve)
	}
	return addresses
}

// BadNetworks is the virtual-time equivalent of [BadBrokers]. It returns functions for
// [kgo.Dialer].
func BadNetworks() map[string]func(ctx context.Context, network, address string) (net.Conn, error) {
	networks := map[string]func(context.Context, string, string) (net.Conn, error){"refuses": new(Cluster).Dial}
	for name, serve := range notBrokers {
		networks[name] = func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			go func() {
				defer server.Close()
				serve(server)
			}()
			return client, nil
		}
	}
	return networks
}
