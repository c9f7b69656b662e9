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

// A brokerClient is a kgo client whose only seed is one broker. kgo does the handshakes, negotiates versions, and closes
// the connection after a timeout or when it is idle. It has one timeout for all requests, so this type applies
// the shorter timeout of Urgent requests.
type brokerClient struct {
	*kgo.Client
	channel *Channel
	conn    atomic.Pointer[net.Conn] // the last that was dialed
	suspect chan struct{}            // capacity 1: conn may lead to the wrong broker

	mu       sync.Mutex
	priority Priority    // of the current request
	overdue  *time.Timer // nil unless an Urgent request awaits its response
}

func newBrokerClient(c *Channel, b Broker) (_ *brokerClient, err error) {
	bc := &brokerClient{channel: c, suspect: make(chan struct{}, 1)}
	bc.Client, err = sideclient.Dialing(c.client, bc.dial,
		kgo.WithContext(c.client.Context()), kgo.SeedBrokers(b.Address), kgo.RequestTimeoutOverhead(c.timeout(Normal)),
		kgo.MetadataMaxAge(time.Hour), kgo.WithHooks(bc), sideclient.BrokerHooks(c.client, b.metadata(), c.cfg.Hook))
	return bc, err
}

// openBrokerClient returns a connected brokerClient, or nil.
func openBrokerClient(c *Channel, b Broker) *brokerClient {
	bc, err := newBrokerClient(c, b)
	if err != nil {
		return nil
	}
	if bc.connect(Normal) != nil {
		bc.Close()
		return nil
	}
	return bc
}

func (bc *brokerClient) dial(ctx context.Context, network, address string) (net.Conn, error) {
	bc.mu.Lock()
	timeout := bc.channel.timeout(bc.priority)
	bc.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := kgox.DialerOf(bc.channel.client)(ctx, network, address)
	if err == nil {
		bc.conn.Store(&conn)
	}
	return conn, err
}

// connect opens the connection unless it is open. The priority also applies to the next request.
func (bc *brokerClient) connect(priority Priority) error {
	bc.mu.Lock()
	bc.priority = priority
	bc.mu.Unlock()
	return bc.channel.ExplainRefusal(kgox.Connect(bc.Context(), bc.SeedBrokers()[0], kmsg.Metadata))
}

func (bc *brokerClient) request(req kmsg.Request) (kmsg.Response, error) {
	return bc.SeedBrokers()[0].Request(bc.Context(), req)
}

func (bc *brokerClient) interrupt() {
	if conn := bc.conn.Load(); conn != nil {
		kgox.Interrupt(*conn)
	}
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (bc *brokerClient) OnBrokerWrite(_ kgo.BrokerMetadata, _ int16, _ int, _, _ time.Duration, err error) {
	bc.setAwaiting(err == nil)
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (bc *brokerClient) OnBrokerRead(kgo.BrokerMetadata, int16, int, time.Duration, time.Duration, error) {
	bc.setAwaiting(false)
}

func (bc *brokerClient) setAwaiting(awaiting bool) {
	bc.mu.Lock()
	defer bc.mu.Unlock()
	if bc.overdue != nil {
		bc.overdue.Stop()
		bc.overdue = nil
	}
	if awaiting && bc.priority == Urgent {
		bc.overdue = time.AfterFunc(bc.channel.timeout(Urgent), bc.interrupt)
	}
}
