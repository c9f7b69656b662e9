// Package scripted provides brokers whose responses a test writes, for tests in virtual time. Unlike with kfake,
// a response can take time without delaying other connections, and the brokers have no rules of their own.
package scripted

import (
	"context"
	"net"
	"net/netip"
	"os"
	"strconv"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
)

// The address of broker 0 on the in-memory network.
const (
	host      = "127.0.0.1"
	firstPort = 9092
)

// Brokers are numbered from 0. Their functions are called concurrently for different connections.
type Brokers struct {
	Count int32
	// Respond returns the response to a request, or nil to close the connection.
	Respond func(node int32, req kmsg.Request) kmsg.Response
	// IsDown, if set, reports whether a broker refuses connections.
	IsDown func(node int32) bool
}

// Options connect a client to the brokers until the test ends.
func (b Brokers) Options(t testing.TB) []kgo.Opt {
	link := greynet.New(func(_ context.Context, c *greynet.Conn) (greynet.Broker, error) {
		node := int32(netip.MustParseAddrPort(c.Address).Port()) - firstPort
		if b.IsDown != nil && b.IsDown(node) {
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
		}
		return connection{b, node}, nil
	})
	t.Cleanup(link.Close)
	var seeds []string
	for node := range int(b.Count) {
		seeds = append(seeds, net.JoinHostPort(host, strconv.Itoa(firstPort+node)))
	}
	return []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.Dialer(link.Dial), kgo.DisableClientMetrics()}
}

// NewClient creates a client, and closes it when the test ends.
func NewClient(t testing.TB, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

// Broker returns a broker as Metadata lists it.
func Broker(node int32) kmsg.MetadataResponseBroker {
	return kmsg.MetadataResponseBroker{NodeID: node, Host: host, Port: firstPort + node}
}

// Found returns the FindCoordinator result that names a broker.
func Found(key string, node int32) kmsg.FindCoordinatorResponseCoordinator {
	return kmsg.FindCoordinatorResponseCoordinator{Key: key, NodeID: node, Host: host, Port: firstPort + node}
}

// APIKeys returns the requests of Kafka 4.0, for an ApiVersions response.
func APIKeys() (keys []kmsg.ApiVersionsResponseApiKey) {
	versions.EachMaxKeyVersion(func(key, version int16) {
		keys = append(keys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: version})
	})
	return keys
}

var versions = kversion.V4_0_0()

type connection struct {
	brokers Brokers
	node    int32
}

// Serve implements greynet.Broker.
func (c connection) Serve(frame []byte) []byte {
	req, correlationID, err := greynet.DecodeRequest(frame)
	if err != nil {
		return nil
	}
	header := kbin.AppendInt32(nil, correlationID)
	resp := c.brokers.Respond(c.node, req)
	if resp == nil {
		return nil
	}
	if resp.IsFlexible() && resp.Key() != kmsg.ApiVersions.Int16() {
		header = append(header, 0) // no tags
	}
	return resp.AppendTo(header)
}

// Close implements greynet.Broker.
func (connection) Close() {}
