package scenarios

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// A movingCluster has brokers that can change address, and a bootstrap name that follows them.
type movingCluster struct {
	*kafkatest.Cluster
	link   *greynet.Link
	silent bool     // old addresses drop packets, instead of refusing connections
	old    sync.Map // addresses
}

func (c *movingCluster) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if _, old := c.old.Load(address); old && c.silent {
		ctx, cancel := context.WithTimeout(ctx, kgox.DialTimeout)
		defer cancel()
		<-ctx.Done()
		return nil, &net.OpError{Op: "dial", Net: network, Err: ctx.Err()}
	}
	if address == "bootstrap:9092" {
		address = c.ListenAddrs()[0]
	}
	return c.link.Dial(ctx, network, address)
}

// move gives new addresses to the brokers with the IDs below n.
func (c *movingCluster) move(t *testing.T, n int) {
	for node, address := range c.ListenAddrs()[:n] {
		c.old.Store(address, true)
		if err := c.RemoveNode(int32(node)); err != nil {
			t.Fatal(err)
		}
		if _, _, err := c.AddNode(int32(node), 0); err != nil {
			t.Fatal(err)
		}
	}
	for _, conn := range c.link.Conns() {
		if _, old := c.old.Load(conn.Address); old && c.silent {
			conn.Drop()
		} else if old {
			conn.Reset()
		}
	}
}

// withMovingBrokers runs test for each kind of move, and expects it to return within a limit after the move.
func withMovingBrokers(t *testing.T, test func(t *testing.T, fake *kafkatest.Cluster, client *kgo.Client, move func())) {
	for _, c := range []struct {
		brokers, moved int
		silent         bool
	}{{3, 1, false}, {3, 1, true}, {3, 3, false}, {3, 3, true}, {12, 12, false}, {12, 12, true}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.NumBrokers(c.brokers))
				cluster := &movingCluster{Cluster: fake, link: fake.NewLink(t), silent: c.silent}
				var moved time.Time
				test(t, fake, newClient(t, fake, kgo.SeedBrokers("bootstrap:9092"), kgo.Dialer(cluster.dial)), func() {
					time.Sleep(20 * time.Second)
					cluster.move(t, c.moved)
					moved = time.Now()
				})
				limit := 15 * time.Second
				if c.silent {
					limit = time.Minute // each old address costs a timeout
				}
				if took := time.Since(moved); took > limit {
					t.Errorf("recovered after %s, want at most %s", took, limit)
				}
			})
		})
	}
}

func TestWatchFollowsBrokersThatChangeAddress(t *testing.T) {
	t.Parallel()
	withMovingBrokers(t, func(t *testing.T, fake *kafkatest.Cluster, client *kgo.Client, move func()) {
		w := startWatching(t, inspect.New(client), inspect.Watched{Elections: true})
		move()
		if err := fake.CreateTopic("new", 1, nil); err != nil {
			t.Fatal(err)
		}
		w.await(t, "reports the new topic", func(e watch.Event) bool { return e.Topic != nil })
	})
}

// With a rate limit, all requests go to brokers by ID, so none of them updates the client's addresses.
func TestRepeatedCallsFollowBrokersThatChangeAddress(t *testing.T) {
	t.Parallel()
	for _, rate := range []float64{0, 10} {
		t.Run(fmt.Sprint("rate ", rate), func(t *testing.T) {
			withMovingBrokers(t, func(t *testing.T, _ *kafkatest.Cluster, client *kgo.Client, move func()) {
				in := inspect.New(client, inspect.Rate(rate))
				awaitAllBrokers := func() {
					for deadline := time.Now().Add(waitTimeout); ; time.Sleep(time.Second) {
						ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
						answer, err := in.Groups(ctx)
						cancel()
						if err == nil && len(answer.Errors) == 0 {
							return
						}
						if time.Now().After(deadline) {
							t.Fatalf("got %v and %v, want the groups of all brokers", err, answer.Errors)
						}
					}
				}
				awaitAllBrokers()
				move()
				awaitAllBrokers()
			})
		})
	}
}
