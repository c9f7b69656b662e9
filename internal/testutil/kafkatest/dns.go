package kafkatest

import (
	"context"
	"net"
	"slices"
	"sync/atomic"
)

// A DNS leads the connections of some clients to the brokers of a cluster.
type DNS struct {
	cluster   *Cluster
	addresses []string
	outdated  atomic.Bool
}

// NewDNS returns a DNS whose records are correct.
func (c *Cluster) NewDNS() *DNS { return &DNS{cluster: c, addresses: c.ListenAddrs()} }

// Dial is for kgo.Dialer.
func (d *DNS) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if d.outdated.Load() {
		next := slices.Index(d.addresses, address) + 1
		address = d.addresses[next%len(d.addresses)]
	}
	return d.cluster.Dial(ctx, network, address)
}

// Misroute closes all of the cluster's connections, and leads new ones to another broker, as after a restart in
// which the brokers have swapped their IP addresses.
func (d *DNS) Misroute() {
	d.outdated.Store(true)
	d.cluster.outages.cut(d.addresses)
}

// Update corrects the records. Connections to the wrong broker stay open.
func (d *DNS) Update() { d.outdated.Store(false) }
