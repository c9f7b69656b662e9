// Package greynet simulates a slow or half-broken network between a Kafka client and its brokers, for tests in
// virtual time. Give each client its own [Link]:
//
//	link := cluster.NewLink(t) // a kafkatest.Cluster
//	opts := cluster.Client(kgo.Dialer(link.Dial))
//	link.SetLatency(300*time.Millisecond, 0)
//	link.Slow(cluster.ListenAddrs()[0], 2*time.Second)
//	link.OnRequest(func(c *greynet.Conn, key kmsg.Key) {
//		if key == kmsg.JoinGroup && !dropped.Swap(true) {
//			c.Drop()
//		}
//	})
//
// Like Kafka, a broker serves the requests of a connection one at a time, including requests that were sent before
// the client closed the connection. Connections do not delay each other, except that they share the bandwidth.
//
// A link reads Kafka's frames and expects a response to each request, so it supports neither TLS nor acks=0.
package greynet

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/xtime"
)

// dialTimeout is that of kgo's default dialer. kgo sets no timeout for a custom one.
const dialTimeout = 10 * time.Second

// A Link is the network of one client machine. It starts without faults or latency. Its methods may be called at
// any time, from any goroutine, and also affect open connections.
type Link struct {
	// Up and Down stall all requests and all responses. Up also stalls dials.
	Up, Down Gate
	// Logf, if it is set before the first dial, logs each dial, request and response.
	Logf func(format string, args ...any)

	connect  func(context.Context, *Conn) (Broker, error)
	alive    context.Context // canceled by Close
	close    context.CancelFunc
	up, down wire
	losing   atomic.Bool

	mu                sync.Mutex
	random            *rand.Rand
	roundTrip, jitter time.Duration
	service           map[string]time.Duration // by address
	onRequest         func(*Conn, kmsg.Key)
	conns             []*Conn
	counts            Counts
}

// Counts describes the traffic of a link.
type Counts struct {
	Requests     map[kmsg.Key]int // sent by the client, whether or not they arrived
	Dials        int              // including those that failed
	LongestQueue int              // the most requests that waited on one connection, without the one being served
}

// Total returns the number of requests of all types.
func (c Counts) Total() (requests int) {
	for _, n := range c.Requests {
		requests += n
	}
	return requests
}

// String implements fmt.Stringer.
func (c Counts) String() string {
	var requests []string
	for _, key := range slices.Sorted(maps.Keys(c.Requests)) {
		requests = append(requests, fmt.Sprintf("%d %s", c.Requests[key], key.Name()))
	}
	return fmt.Sprintf("%d requests (%s), %d dials, longest queue %d", c.Total(), strings.Join(requests, ", "), c.Dials, c.LongestQueue)
}

// New returns a link that calls connect for the broker's end of each connection. Close it. For brokers that
// accept connections themselves, use [Over].
func New(connect func(context.Context, *Conn) (Broker, error)) *Link {
	l := &Link{
		connect: connect, random: rand.New(rand.NewPCG(1, 1)),
		service: map[string]time.Duration{}, counts: Counts{Requests: map[kmsg.Key]int{}},
	}
	l.alive, l.close = context.WithCancel(context.Background())
	return l
}

// Dial is for kgo.Dialer. It takes one round trip.
func (l *Link) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	l.mu.Lock()
	l.counts.Dials++
	c := newConn(l, l.counts.Dials, address)
	l.mu.Unlock()
	c.logf("dial")
	if !xtime.SleepOrStop(l.delay()+l.delay(), ctx.Done()) || !l.Up.Wait(ctx.Done()) {
		return nil, ctx.Err()
	}
	broker, err := l.connect(ctx, c)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.alive.Err() != nil {
		broker.Close()
		return nil, &net.OpError{Op: "dial", Net: network, Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	l.conns = append(l.conns, c)
	go c.serve(broker)
	go c.deliver()
	return c.client, nil
}

// SetLatency makes each round trip take between roundTrip and roundTrip plus jitter. As with TCP, the data of a
// connection still arrives in order.
func (l *Link) SetLatency(roundTrip, jitter time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.roundTrip, l.jitter = roundTrip, jitter
}

// delay draws a one-way delay.
func (l *Link) delay() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.jitter == 0 {
		return l.roundTrip / 2
	}
	return (l.roundTrip + time.Duration(l.random.Int64N(int64(l.jitter)))) / 2
}

// SetBandwidth limits each direction to the given bytes per second, which busy connections share equally. Zero
// removes the limit.
func (l *Link) SetBandwidth(bytesPerSecond int) {
	l.up.setBandwidth(bytesPerSecond)
	l.down.setBandwidth(bytesPerSecond)
}

// Slow makes the broker at address take perRequest before it handles each request. Zero ends the fault. To slow
// down one type of request, sleep in [Link.OnRequest].
func (l *Link) Slow(address string, perRequest time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.service[address] = perRequest
}

// Stall delays all traffic in both directions for d. Nothing is lost.
func (l *Link) Stall(d time.Duration) {
	l.Up.Hold(d)
	l.Down.Hold(d)
}

// LoseRequests sets whether requests are silently discarded as the client sends them. Dials succeed, and the
// responses to earlier requests arrive.
func (l *Link) LoseRequests(on bool) { l.losing.Store(on) }

// LosesRequests returns the setting of [Link.LoseRequests].
func (l *Link) LosesRequests() bool { return l.losing.Load() }

// OnRequest sets a function that is called when it is a request's turn at the broker. Time that f takes is service
// time. If f drops, resets or breaks the connection, the broker does not get the request. Calls for different
// connections are concurrent.
func (l *Link) OnRequest(f func(c *Conn, key kmsg.Key)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.onRequest = f
}

// Conns returns the connections in the order of their creation, including closed ones whose requests are still
// being served; see [Conn.Open].
func (l *Link) Conns() []*Conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.conns)
}

// Counts returns the traffic since the link was created.
func (l *Link) Counts() Counts {
	l.mu.Lock()
	defer l.mu.Unlock()
	counts := l.counts
	counts.Requests = maps.Clone(counts.Requests)
	return counts
}

// Close breaks all connections and refuses new ones, as if the client's machine had crashed.
func (l *Link) Close() {
	l.close()
	for _, c := range l.Conns() {
		c.Break()
	}
}
