package scenarios

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// A dialedConn stands for the *tls.Conn of a user's dialer.
type dialedConn struct{ net.Conn }

// A connectionHook counts connections, and checks their type.
type connectionHook struct {
	t                              *testing.T
	clients, connects, disconnects atomic.Int32
}

func (h *connectionHook) OnNewClient(*kgo.Client) { h.clients.Add(1) }

func (h *connectionHook) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	if err == nil {
		h.count("OnBrokerConnect", &h.connects, conn)
	}
}

func (h *connectionHook) OnBrokerDisconnect(_ kgo.BrokerMetadata, conn net.Conn) {
	h.count("OnBrokerDisconnect", &h.disconnects, conn)
}

func (h *connectionHook) count(method string, calls *atomic.Int32, conn net.Conn) {
	calls.Add(1)
	if _, ok := conn.(*dialedConn); !ok {
		h.t.Errorf("%s got a %T, want the dialer's *dialedConn", method, conn)
	}
}

func TestConnectionHooksGetTheDialersConnection(t *testing.T) {
	type closer interface{ Close(context.Context) error }
	for name, start := range map[string]func([]kgo.Opt) (closer, error){
		"Member": func(opts []kgo.Opt) (closer, error) {
			return member.New(member.Config{Group: "g", Topics: []string{"t"}, Client: opts})
		},
		"Elect": func(opts []kgo.Opt) (closer, error) { return member.Elect("g", member.ElectionConfig{Client: opts}) },
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster, hook := kafkatest.NewCluster(t, kfake.SeedTopics(1, "t")), &connectionHook{t: t}
				var dials atomic.Int32
				started, err := start(cluster.Client(kgo.WithHooks(hook), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
					conn, err := cluster.Dial(ctx, network, address)
					if err != nil {
						return nil, err
					}
					dials.Add(1)
					return &dialedConn{conn}, nil
				})))
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(10 * time.Second)
				if got, want := hook.connects.Load(), dials.Load(); got != want || got == 0 {
					t.Errorf("got %d calls of OnBrokerConnect, want one for each of %d connections", got, want)
				}
				if err := started.Close(t.Context()); err != nil {
					t.Error(err)
				}
				time.Sleep(time.Second)
				if got, want := hook.disconnects.Load(), hook.connects.Load(); got != want || hook.clients.Load() != 1 {
					t.Errorf("got %d calls of OnBrokerDisconnect and %d of OnNewClient, want %d and 1", got, hook.clients.Load(), want)
				}
			})
		})
	}
}
