package simulate

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/member"
)

// With these versions, a probe cannot show the group's type.
func TestFallbackToOldVersionsJoinsAConvertedGroup(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 6}}, func(t *T, c *Cluster) {
		c.Produce("t", time.Second)
		cfg := member.Config{GroupProtocol: member.ConsumerProtocol}
		c.Host("kip848").Join(cfg, nil)
		time.Sleep(10 * time.Second)
		var losses atomic.Int32
		cfg.Client = []kgo.Opt{kgo.MaxVersions(kversion.V3_4_0())}
		cfg.OnEvent = func(e member.Event) {
			if e.Kind == member.EventLost {
				losses.Add(1)
			}
		}
		a := c.Host("a").Join(cfg, nil)
		time.Sleep(2 * time.Minute)
		if len(a.Partitions()) != 3 || losses.Load() > 0 {
			t.Errorf("got %d partitions after %d losses, want 3 after none", len(a.Partitions()), losses.Load())
		}
	})
}

// The last KIP-848 member leaves just after the member's SyncGroup, which therefore looks left over.
func TestFallbackRedeliversNothingInADowngrade(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 6}}, func(t *T, c *Cluster) {
		c.Produce("t", time.Second)
		cfg := member.Config{GroupProtocol: member.ConsumerProtocol, CommitInterval: time.Hour}
		first := c.Host("first").Join(cfg, nil)
		last := c.Host("last").Join(cfg, nil)
		time.Sleep(10 * time.Second)

		var seen sync.Map
		var redelivered atomic.Int32
		cfg.Client = []kgo.Opt{withoutKIP848()}
		a := c.Host("a").Join(cfg, member.Each(func(_ context.Context, r *kgo.Record) error {
			if _, again := seen.LoadOrStore(fmt.Sprint(r.Partition, r.Offset), true); again {
				redelivered.Add(1)
			}
			return nil
		}))
		time.Sleep(30 * time.Second)

		syncing := make(chan struct{})
		delayResponse := sync.OnceFunc(func() {
			a.host.Down.Hold(300 * time.Millisecond)
			close(syncing)
		})
		a.host.OnRequest(func(_ *greynet.Conn, key kmsg.Key) {
			if key == kmsg.SyncGroup {
				delayResponse()
			}
		})
		first.host.closed(first.Close)
		<-syncing
		time.Sleep(50 * time.Millisecond)
		last.host.closed(last.Close)
		time.Sleep(30 * time.Second)
		if len(a.Partitions()) != 6 || redelivered.Load() > 0 {
			t.Errorf("got %d partitions and %d redeliveries, want 6 and none", len(a.Partitions()), redelivered.Load())
		}
	})
}

// kgo's balancer uses the leader's cached partition counts, which can be kgo.MetadataMaxAge old.
func TestFallbackLeaderAssignsNewPartitions(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 4}}, func(t *T, c *Cluster) {
		first := c.Host("first").Join(member.Config{}, nil)
		time.Sleep(10 * time.Second)
		next := c.Host("next").Join(member.Config{GroupProtocol: member.ConsumerProtocol, Client: []kgo.Opt{withoutKIP848()}}, nil)
		time.Sleep(30 * time.Second)
		c.SetPartitions("t", 5)
		first.host.closed(first.Close)
		time.Sleep(30 * time.Second)
		if got := len(next.Partitions()); got != 5 {
			t.Errorf("got %d partitions, want all 5", got)
		}
	})
}
