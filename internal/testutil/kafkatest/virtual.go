package kafkatest

import (
	"context"
	"fmt"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/virtualtime"
)

// InVirtualTime runs a test in a bubble of testing/synctest, whose clock goes on as soon as
// everybody waits. Clusters and clients live inside; t.Run and t.Parallel are for outside, and
// so is decompressing zstd: kgo closes its decoders when they are collected, which ends the
// process if they were made in a bubble.
func InVirtualTime(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	virtualtime.Test(t, "`make unit`, or `go test -tags synctests`", f)
}

// A Cluster is a fake one on a network in memory, for tests in virtual time.
type Cluster struct {
	*kfake.Cluster
	network kfake.VirtualNetwork
	outages outages
}

// NewCluster starts a fake cluster, of three brokers unless the options say otherwise. It
// ends with the test.
func NewCluster(t testing.TB, options ...kfake.Opt) *Cluster {
	t.Helper()
	c := new(Cluster)
	port := 9091
	listen := func(network, _ string) (net.Listener, error) {
		port++ // the network in memory gives none by itself
		return c.network.Listen(network, fmt.Sprintf("127.0.0.1:%d", port))
	}
	var err error
	c.Cluster, err = kfake.NewCluster(append([]kfake.Opt{kfake.NumBrokers(3), kfake.ListenFn(listen)}, options...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// Dial connects to a broker; it is for [kgo.Dialer].
func (c *Cluster) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return c.outages.track(ctx, network, address, c.network.DialContext)
}

// Client returns the options of clients of this cluster, with more behind them.
func (c *Cluster) Client(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.SeedBrokers(c.ListenAddrs()...), kgo.Dialer(c.Dial),
		kgo.DisableClientMetrics(), // they cost a tenth of the time of tests
	}, more...)
}

// NewClient makes a client that ends with the test.
func (c *Cluster) NewClient(t testing.TB, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(c.Client(options...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}
