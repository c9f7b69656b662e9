package kafkatest

import (
	"context"
	"fmt"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/internal/testutil/virtualtime"
)

// InVirtualTime runs a test in a testing/synctest bubble, whose clock advances when all goroutines
// are blocked. Create clusters and clients inside the bubble. Call t.Run and t.Parallel outside it,
// and decompress zstd outside it too: kgo closes its decoders in a finalizer, which crashes the
// process if they were created in a bubble. Without the synctests build tag, the test is skipped.
func InVirtualTime(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	virtualtime.Test(t, f)
}

// A Cluster is a fake cluster on an in-memory network, for tests in virtual time.
type Cluster struct {
	*kfake.Cluster
	network kfake.VirtualNetwork
	outages outages
}

// NewCluster starts a fake cluster, with three brokers by default, and closes it when the test
// ends.
func NewCluster(t testing.TB, options ...kfake.Opt) *Cluster {
	t.Helper()
	return newCluster(t, firstPort, options...)
}

const firstPort = 9092

func newCluster(t testing.TB, port int, options ...kfake.Opt) *Cluster {
	t.Helper()
	c := new(Cluster)
	listen := func(network, _ string) (net.Listener, error) {
		address := fmt.Sprintf("127.0.0.1:%d", port)
		port++ // the in-memory network does not allocate ports
		return c.network.Listen(network, address)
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

// NewLink returns a network for one client, on which a test can inject delays and faults. Pass its Dial to
// [kgo.Dialer]. The link is closed when the test ends.
func (c *Cluster) NewLink(t testing.TB) *greynet.Link {
	link := greynet.Over(c.Dial)
	t.Cleanup(link.Close)
	return link
}

// Client returns the options for connecting to this cluster, followed by more.
func (c *Cluster) Client(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.SeedBrokers(c.ListenAddrs()...), kgo.Dialer(c.Dial),
		kgo.DisableClientMetrics(), // client metrics add about 10% to test time
	}, more...)
}

// NewClient creates a client, and closes it when the test ends.
func (c *Cluster) NewClient(t testing.TB, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(c.Client(options...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}
