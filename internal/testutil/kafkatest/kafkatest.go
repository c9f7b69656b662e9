// Package kafkatest makes kfake do what it does not by itself, for the tests of
// several packages: a quorum, the log of groups, and brokers that misbehave.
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

// Fake is a [Cluster], or one of kfake that listens on ports.
type Fake interface {
	ListenAddrs() []string
	ControlKey(key int16, answer func(kmsg.Request) (kmsg.Response, error, bool))
	KeepControl()
}

// clientOf connects to a fake cluster for as long as a function runs.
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

// ServeQuorum makes a fake cluster answer DescribeQuorum, in versions up to answer.Version if
// that is set.
func ServeQuorum(t testing.TB, fake Fake, answer *kmsg.DescribeQuorumResponse) {
	t.Helper()
	client := clientOf(t, fake)
	defer client.Close()
	asking := kmsg.NewPtrApiVersionsRequest()
	asking.ClientSoftwareName, asking.ClientSoftwareVersion = "kafkatest", "1"
	versions, err := asking.RequestWith(t.Context(), client)
	if err != nil {
		t.Fatal(err)
	}
	quorum := kmsg.NewApiVersionsResponseApiKey()
	quorum.ApiKey = answer.Key()
	quorum.MaxVersion = cmp.Or(answer.Version, answer.MaxVersion())
	versions.ApiKeys = append(versions.ApiKeys, quorum)
	fake.ControlKey(asking.Key(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		copied := *versions
		copied.Version = req.GetVersion()
		return &copied, nil, true
	})
	fake.ControlKey(answer.Key(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		copied := *answer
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

// GroupRecord is what a coordinator writes of a classic group when a rebalance
// completes.
func GroupRecord(group, leader string, generation int32) kgo.Record {
	value := kmsg.NewGroupMetadataValue()
	value.Version = 3
	value.ProtocolType = "consumer"
	value.Protocol = kmsg.StringPtr("range")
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
	// Not the test's context: whoever writes while the test ends is waited for.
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

// Listen serves each connection with a function until the test ends, and returns
// the address.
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

// Silence reads and never answers.
func Silence(conn net.Conn) {
	buffer := make([]byte, 1024)
	for {
		if _, err := conn.Read(buffer); err != nil {
			return
		}
	}
}

// notBrokers are ways to serve a connection as no broker does.
var notBrokers = map[string]func(net.Conn){
	"hangs up":     func(net.Conn) {},
	"says nothing": Silence,
	"talks garbage": func(conn net.Conn) {
		_, _ = conn.Read(make([]byte, 1024))
		_, _ = conn.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n"))
	},
	"answers with nonsense": func(conn net.Conn) {
		request := make([]byte, 1024)
		_, _ = conn.Read(request)
		_, _ = conn.Write(append([]byte{0, 0, 0, 12}, append(request[8:12], 9, 9, 9, 9, 9, 9, 9, 9)...))
	},
}

// BadBrokers are addresses at which there is no broker, each in its way.
func BadBrokers(t testing.TB) map[string]string {
	t.Helper()
	// The port of a connection that is open refuses others, and no other process can take it.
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

// BadNetworks lead to no broker at any address, each in its way. They are for [kgo.Dialer],
// in virtual time.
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
