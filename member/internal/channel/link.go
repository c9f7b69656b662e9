package channel

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/sideclient"
)

// A link is a kgo client whose only seed is one broker. kgo does the handshakes, negotiates versions, and closes
// the connection after a timeout or when it is idle. It has one timeout for all requests, so the link applies
// the shorter timeout of Urgent requests.
type link struct {
	*kgo.Client
	channel *Channel
	conn    atomic.Pointer[net.Conn] // the last that was dialed

	mu       sync.Mutex
	priority Priority    // of the current request
	overdue  *time.Timer // nil unless an Urgent request awaits its response
}

func newLink(c *Channel, b Broker) (_ *link, err error) {
	k := &link{channel: c}
	k.Client, err = sideclient.Dialing(c.client, k.dial,
		kgo.WithContext(c.client.Context()), kgo.SeedBrokers(b.Address), kgo.RequestTimeoutOverhead(c.timeout(Normal)),
		kgo.MetadataMaxAge(time.Hour), kgo.WithHooks(k), sideclient.BrokerHooks(c.client, b.metadata(), c))
	return k, err
}

// openLink returns a connected link, or nil.
func openLink(c *Channel, b Broker) *link {
	k, err := newLink(c, b)
	if err != nil {
		return nil
	}
	if k.connect(Normal) != nil {
		k.Close()
		return nil
	}
	return k
}

func (k *link) dial(ctx context.Context, network, address string) (net.Conn, error) {
	k.mu.Lock()
	timeout := k.channel.timeout(k.priority)
	k.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := kgox.DialerOf(k.channel.client)(ctx, network, address)
	if err == nil {
		k.conn.Store(&conn)
	}
	return conn, err
}

// connect opens the connection unless it is open. The priority also applies to the next request.
func (k *link) connect(priority Priority) error {
	k.mu.Lock()
	k.priority = priority
	k.mu.Unlock()
	return kgox.ExplainRefusal(kgox.Connect(k.Context(), k.SeedBrokers()[0], kmsg.Metadata))
}

func (k *link) request(req kmsg.Request) (kmsg.Response, error) {
	return k.SeedBrokers()[0].Request(k.Context(), req)
}

func (k *link) interrupt() {
	if conn := k.conn.Load(); conn != nil {
		kgox.Interrupt(*conn)
	}
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (k *link) OnBrokerWrite(_ kgo.BrokerMetadata, _ int16, _ int, _, _ time.Duration, err error) {
	k.setAwaiting(err == nil)
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (k *link) OnBrokerRead(kgo.BrokerMetadata, int16, int, time.Duration, time.Duration, error) {
	k.setAwaiting(false)
}

func (k *link) setAwaiting(awaiting bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.overdue != nil {
		k.overdue.Stop()
		k.overdue = nil
	}
	if awaiting && k.priority == Urgent {
		k.overdue = time.AfterFunc(k.channel.timeout(Urgent), k.interrupt)
	}
}
