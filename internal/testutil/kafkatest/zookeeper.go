package kafkatest

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/internal/xtime"
)

// idleLimit is Kafka's default of connections.max.idle.ms.
const idleLimit = 10 * time.Minute

// WithoutKRaft makes a fake cluster show no sign of KRaft.
func WithoutKRaft() kfake.Opt { return kfake.MaxVersions(kversion.V2_7_0()) }

// A ZooKeeper is a link on which some requests wait while ZooKeeper is down, as do those behind them. Like Kafka, it
// closes a connection whose request has waited for ten minutes. Set its fields before the first dial.
type ZooKeeper struct {
	*greynet.Link
	// AccessTime is how long a request that needs ZooKeeper takes while ZooKeeper is up.
	AccessTime time.Duration
	// Controller delays ListPartitionReassignments, which waits without blocking a thread.
	Controller greynet.Gate
	// StopsController makes an outage hold Controller too.
	StopsController bool

	gate    greynet.Gate
	blocked atomic.Int32
}

// NewZooKeeper returns a link on which requests with the given keys need ZooKeeper.
func (c *Cluster) NewZooKeeper(t testing.TB, keys ...kmsg.Key) *ZooKeeper {
	z := &ZooKeeper{Link: c.NewLink(t)}
	z.OnRequest(func(conn *greynet.Conn, key kmsg.Key) {
		idle := time.AfterFunc(idleLimit, conn.Break)
		defer idle.Stop()
		switch {
		case slices.Contains(keys, key) && !isForBrokerConfigs(conn.Request()):
			z.access(t.Context())
		case key == kmsg.ListPartitionReassignments:
			z.Controller.Wait(t.Context().Done())
		}
	})
	return z
}

func (z *ZooKeeper) access(ctx context.Context) {
	if z.gate.Holds() {
		z.blocked.Add(1)
		z.gate.Wait(ctx.Done())
	}
	xtime.Sleep(ctx, z.AccessTime)
}

// isForBrokerConfigs reports whether req reads a broker's own configs, which the broker has in memory.
func isForBrokerConfigs(req kmsg.Request) bool {
	describe, ok := req.(*kmsg.DescribeConfigsRequest)
	return ok && slices.ContainsFunc(describe.Resources, func(r kmsg.DescribeConfigsRequestResource) bool {
		return r.ResourceType == kmsg.ConfigResourceTypeBroker
	})
}

// StopFor begins an outage.
func (z *ZooKeeper) StopFor(d time.Duration) {
	z.gate.Hold(d)
	if z.StopsController {
		z.Controller.Hold(d)
	}
}

// Blocked returns how many requests have had to wait. Each would have blocked a request thread.
func (z *ZooKeeper) Blocked() int { return int(z.blocked.Load()) }
