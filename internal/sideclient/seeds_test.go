package sideclient_test

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/sideclient"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// A movingCluster has a bootstrap address, which leads to a current broker until it is retired.
type movingCluster struct {
	*kafkatest.Cluster
	t       *testing.T
	user    *kgo.Client
	retired atomic.Bool
}

const (
	bootstrap     = "127.0.0.1:1"
	movingBrokers = 8
)

func (c *movingCluster) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if address == bootstrap && !c.retired.Load() {
		address = c.ListenAddrs()[0]
	}
	conn, err := c.Dial(ctx, network, address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
	}
	return conn, nil
}

func (c *movingCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *movingCluster) refreshUser() {
	_, err := c.user.Request(c.t.Context(), kgox.MetadataRequest())
	c.must(err)
}

func (c *movingCluster) replaceBrokers() {
	c.Refuse()
	for node := range int32(movingBrokers) {
		_, _, err := c.AddNode(movingBrokers+node, 0)
		c.must(err)
		c.must(c.RemoveNode(node))
	}
}

func TestSeedsFollowTheCluster(t *testing.T) {
	for name, change := range map[string]func(*movingCluster){
		"the seed is gone":      func(c *movingCluster) { c.retired.Store(true) },
		"only the seed remains": (*movingCluster).replaceBrokers,
		"only the user's client has new seeds": func(c *movingCluster) {
			c.retired.Store(true)
			c.replaceBrokers()
			c.must(c.user.UpdateSeedBrokers(c.ListenAddrs()[0]))
			c.refreshUser()
		},
	} {
		for _, connected := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, connected %t", name, connected), func(t *testing.T) {
				kafkatest.InVirtualTime(t, func(t *testing.T) {
					c := &movingCluster{t: t, Cluster: kafkatest.NewCluster(t, kfake.NumBrokers(movingBrokers), kfake.SeedTopics(1, "t"))}
					c.user = c.NewClient(t, kgo.SeedBrokers(bootstrap), kgo.Dialer(c.dial))
					c.refreshUser()
					w := sideclient.NewWriter(c.user, kgo.AllowIdempotentProduceCancellation())
					defer w.Close()
					write := func() {
						ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
						defer cancel()
						if _, err := w.Write(ctx, &kgo.Record{Topic: "t"}); err != nil {
							t.Fatalf("got %v, want the record written", err)
						}
					}
					if connected {
						write()
					}
					change(c)
					write()
				})
			})
		}
	}
}
