package kafkatest

import (
	"context"
	"net"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// alias is the bootstrap address of a Failover.
const alias = "127.0.0.1:9000"

// A Failover is two clusters of one broker each, and a bootstrap address that leads to one of them. Nothing is
// copied between them, and their topics have different IDs.
type Failover struct {
	Source, Mirror *Cluster
	switched       atomic.Bool
}

// NewFailover returns clusters whose brokers have addresses of their own, as behind a DNS alias.
func NewFailover(t testing.TB, options ...kfake.Opt) *Failover {
	return newFailover(t, firstPort+100, options)
}

// NewProxiedFailover returns clusters whose brokers have the same address, as behind a proxy.
func NewProxiedFailover(t testing.TB, options ...kfake.Opt) *Failover {
	return newFailover(t, firstPort, options)
}

func newFailover(t testing.TB, mirrorPort int, options []kfake.Opt) *Failover {
	named := func(id string) []kfake.Opt {
		return append([]kfake.Opt{kfake.NumBrokers(1), kfake.ClusterID(id)}, options...)
	}
	return &Failover{Source: newCluster(t, firstPort, named("source")...), Mirror: newCluster(t, mirrorPort, named("mirror")...)}
}

// Switch leads new connections to the mirror, unless their address is only the source's. Open connections stay.
func (f *Failover) Switch() { f.switched.Store(true) }

// Client returns the options for connecting through the bootstrap address, followed by more.
func (f *Failover) Client(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{kgo.SeedBrokers(alias), kgo.Dialer(f.dial), kgo.DisableClientMetrics()}, more...)
}

func (f *Failover) dial(ctx context.Context, network, address string) (net.Conn, error) {
	current, other := f.Source, f.Mirror
	if f.switched.Load() {
		current, other = other, current
	}
	if address == alias {
		address = current.ListenAddrs()[0]
	}
	if slices.Contains(current.ListenAddrs(), address) {
		return current.Dial(ctx, network, address)
	}
	return other.Dial(ctx, network, address)
}
