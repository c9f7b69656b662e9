package members

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

func TestConnectionLimitThatFitsKgoDoesNotDelayTheStart(t *testing.T) {
	const limit = 4 // kgo's seed, ordinary, JoinGroup and Fetch connections
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
		if err := cluster.NewClient(t).ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		link := cluster.NewLink(t)
		link.SetLatency(10*time.Millisecond, 0)
		link.OnRequest(func(c *greynet.Conn, key kmsg.Key) {
			if key == kmsg.ApiVersions && len(link.Conns()) > limit {
				c.Break()
			}
		})
		m, err := member.New(member.Config{Group: "g", Topics: []string{"t"}, Client: []kgo.Opt{
			kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(link.Dial),
		}})
		if err != nil {
			t.Fatal(err)
		}
		var running sync.WaitGroup
		defer running.Wait()
		defer m.Close(t.Context())
		var handled atomic.Bool
		running.Go(func() {
			_ = m.Run(t.Context(), func(context.Context, []*kgo.Record) error {
				handled.Store(true)
				return nil
			})
		})
		time.Sleep(10 * time.Second)
		if !handled.Load() {
			t.Errorf("got no record within 10s, want one; the traffic was %v", link.Counts())
		}
	})
}
