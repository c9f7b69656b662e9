package channel

import (
	"context"
	"errors"
	"net"
	"os"
	"reflect"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/sideclient"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// clientLifetime ends a line's client before it refreshes its metadata, which kgo does at least hourly.
const clientLifetime = 50 * time.Minute

// A line is one connection to one broker. It is a kgo client whose only seed is that broker, so kgo does
// the handshakes, negotiates versions, and closes the connection after a timeout or when it is idle.
type line struct {
	channel *Channel
	broker  Broker
	timeout time.Duration // of each step of the handshake, and of each request

	conn    atomic.Pointer[net.Conn] // the last one that was dialed
	failing atomic.Bool              // the last request got no response

	turn     xsync.Mutex // held until the response has arrived; guards the fields below
	client   *kgo.Client
	failures int // to connect, in a row
	failure  error
	retryAt  time.Time
}

// send sends req when it is its turn. If ctx is canceled after that, the request keeps the turn.
func (l *line) send(ctx context.Context, req kmsg.Request) (Response, error) {
	if !l.turn.LockContext(ctx) {
		return Response{}, ctx.Err()
	}
	var resp Response
	var err error
	done, req := make(chan struct{}), own(req)
	if !l.start(func() { resp, err = l.exchange(ctx, req) }, done) {
		return Response{}, kgo.ErrClientClosed
	}
	select {
	case <-done:
		return resp, err
	case <-ctx.Done():
		return Response{}, ctx.Err()
	}
}

// prepare connects in the background, unless the line is in use.
func (l *line) prepare() {
	if l.turn.TryLock() {
		l.start(func() { _ = l.connect() }, make(chan struct{})) // the next request tries again
	}
}

// start runs f on a goroutine, to which the caller passes the turn, and then closes done.
func (l *line) start(f func(), done chan<- struct{}) bool {
	started := l.channel.spawn(func() {
		defer close(done)
		defer l.turn.Unlock()
		f()
	})
	if !started {
		l.turn.Unlock()
	}
	return started
}

// own returns a copy of req, in which kgo may set the version while another line sends the original.
func own(req kmsg.Request) kmsg.Request {
	v := reflect.New(reflect.TypeOf(req).Elem())
	v.Elem().Set(reflect.ValueOf(req).Elem())
	if req = v.Interface().(kmsg.Request); req.Key() == int16(kmsg.OffsetFetch) {
		return kgox.ByTopicName(req)
	}
	return req
}

func (l *line) exchange(ctx context.Context, req kmsg.Request) (Response, error) {
	for {
		before := l.conn.Load()
		if err := l.connect(); err != nil {
			l.failing.Store(true)
			return Response{}, err
		}
		if ctx.Err() != nil {
			return Response{}, ctx.Err()
		}
		sent := time.Now()
		resp, err := l.client.SeedBrokers()[0].Request(l.client.Context(), req)
		l.failing.Store(err != nil)
		// The broker or a proxy may have closed an old connection while it was idle.
		if err == nil || l.conn.Load() != before || !isClosed(err) || ctx.Err() != nil {
			return Response{resp, l.broker, sent}, err
		}
	}
}

func isClosed(err error) bool {
	return kgo.IsRetryableBrokerErr(err) && !errors.Is(err, os.ErrDeadlineExceeded)
}

// connect opens the connection, unless it is open or has failed too recently. The caller holds the turn.
func (l *line) connect() (err error) {
	if time.Now().Before(l.retryAt) {
		return l.failure
	}
	if l.client == nil {
		if l.client, err = l.newClient(); err != nil {
			return err
		}
	}
	if l.failure = kgox.Connect(l.client.Context(), l.client.SeedBrokers()[0]); l.failure == nil {
		l.failures = 0
		return nil
	}
	l.failures++
	l.retryAt = time.Now().Add(l.channel.backoff(l.failures))
	return l.failure
}

func (l *line) newClient() (*kgo.Client, error) {
	c := l.channel
	ctx, dial := c.client.Context(), kgox.DialerOf(c.client)
	client, err := sideclient.Dialing(c.client, func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, l.timeout)
		defer cancel()
		conn, err := dial(ctx, network, address)
		if err == nil {
			l.conn.Store(&conn)
		}
		return conn, err
	}, kgo.WithContext(ctx), kgo.SeedBrokers(l.broker.Address), kgo.RequestTimeoutOverhead(l.timeout), kgo.MetadataMaxAge(time.Hour),
		sideclient.BrokerHooks(c.client, l.broker.metadata(), c))
	if err != nil {
		return nil, err
	}
	if !c.spawn(func() {
		if xsync.Sleep(ctx, clientLifetime) && l.turn.LockContext(ctx) {
			l.client = nil
			l.turn.Unlock()
		}
		client.Close()
	}) {
		client.Close()
		return nil, kgo.ErrClientClosed
	}
	return client, nil
}

// interrupt fails the request in flight, which closes the connection.
func (l *line) interrupt() {
	if conn := l.conn.Load(); conn != nil {
		kgox.Interrupt(*conn)
	}
}

// metadata returns b as kgo passes it to hooks.
func (b Broker) metadata() kgo.BrokerMetadata {
	host, port, err := net.SplitHostPort(b.Address)
	if err != nil { // a seed with the default port
		host, port = b.Address, "9092"
	}
	number, _ := strconv.Atoi(port)
	return kgo.BrokerMetadata{NodeID: b.ID, Host: host, Port: int32(number)}
}
