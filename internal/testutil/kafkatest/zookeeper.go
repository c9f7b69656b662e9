package kafkatest

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
)

// WithoutKRaft makes a fake cluster show no sign of KRaft.
func WithoutKRaft() kfake.Opt { return kfake.MaxVersions(kversion.V2_7_0()) }

// A ZooKeeper is a link on which some requests wait while ZooKeeper is down, as do those behind them.
type ZooKeeper struct {
	*greynet.Link
	gate    greynet.Gate
	blocked atomic.Int32
}

// NewZooKeeper returns a link on which requests with the given keys need ZooKeeper.
func (c *Cluster) NewZooKeeper(t testing.TB, keys ...kmsg.Key) *ZooKeeper {
	z := &ZooKeeper{Link: c.NewLink(t)}
	z.OnRequest(func(_ *greynet.Conn, key kmsg.Key) {
		if slices.Contains(keys, key) && z.gate.Holds() {
			z.blocked.Add(1)
			z.gate.Wait(t.Context().Done())
		}
	})
	return z
}

// StopFor begins an outage.
func (z *ZooKeeper) StopFor(d time.Duration) { z.gate.Hold(d) }

// Blocked returns how many requests have had to wait. Each would have blocked a request thread.
func (z *ZooKeeper) Blocked() int { return int(z.blocked.Load()) }
