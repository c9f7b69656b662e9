package members

import (
	"context"
	"slices"
	"strings"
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

// startAtListenerLimit runs a member with one record to handle. As at Kafka's max.connections, a connection
// beyond the limit gets no response until an earlier one closes.
func startAtListenerLimit(t *testing.T, limit int) (_ *member.Member, handled *atomic.Bool) {
	cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	if err := cluster.NewClient(t).ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	link := cluster.NewLink(t)
	link.SetLatency(10*time.Millisecond, 0)
	link.OnRequest(func(c *greynet.Conn, _ kmsg.Key) {
		for c.Open() && slices.Index(link.Conns(), c) >= limit {
			time.Sleep(100 * time.Millisecond)
		}
	})
	m, err := member.New(member.Config{Group: "g", Topics: []string{"t"}, Client: []kgo.Opt{
		kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(link.Dial),
	}})
	if err != nil {
		t.Fatal(err)
	}
	handled = new(atomic.Bool)
	var running sync.WaitGroup
	running.Go(func() {
		_ = m.Run(t.Context(), func(context.Context, []*kgo.Record) error {
			handled.Store(true)
			return nil
		})
	})
	t.Cleanup(func() {
		_ = m.Close(context.Background())
		running.Wait()
		time.Sleep(time.Second) // for the connections that wait
	})
	return m, handled
}

func TestListenerLimitThatFitsKgoCostsOneTimeout(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		m, handled := startAtListenerLimit(t, 4)
		time.Sleep(15 * time.Second)
		if !handled.Load() {
			t.Errorf("got no record within 15s, want one; the member is %v", m.Health())
		}
	})
}

func TestListenerLimitIsNamedInHealth(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		m, _ := startAtListenerLimit(t, 3)
		time.Sleep(45 * time.Second)
		if h := m.Health(); !strings.Contains(h.String(), "connection limit") {
			t.Errorf("the member is %v, want it to name the connection limit", h)
		}
	})
}
