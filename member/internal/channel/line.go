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

// clientLifetime replaces a line's client before it refreshes its metadata, which kgo does at least hourly.
const clientLifetime = 50 * time.Minute

// A line is one connection to one broker. It is a kgo client whose only seed is that broker, so kgo does
// the handshakes, negotiates versions, and closes the connection after a timeout or when it is idle.
type line struct {
	channel *Channel
	broker  Broker
	timeout time.Duration // of each step of the handshake, and of each request

	link    atomic.Pointer[link] // replaced with the turn held
	failing atomic.Bool          // the last request got no response
	used    atomic.Pointer[time.Time]

	turn     xsync.Mutex // held until the response has arrived; guards the fields below
	failures int         // to connect, in a row
	failure  error
	retryAt  time.Time
}

// A link is a line's client, and the last connection that it dialed.
type link struct {
	*kgo.Client
	conn atomic.Pointer[net.Conn]
}

func (k *link) connect() error { return kgox.Connect(k.Context(), k.SeedBrokers()[0], kmsg.Metadata) }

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
		before := l.conn()
		if err := l.connect(); err != nil {
			l.failing.Store(true)
			return Response{}, err
		}
		if ctx.Err() != nil {
			return Response{}, ctx.Err()
		}
		k, sent := l.link.Load(), time.Now()
		resp, err := k.SeedBrokers()[0].Request(k.Context(), req)
		l.failing.Store(err != nil)
		// The broker or a proxy may have closed an old connection while it was idle.
		if err == nil || l.conn() != before || !isClosed(err) || ctx.Err() != nil {
			return Response{resp, l.broker, sent}, err
		}
	}
}

func isClosed(err error) bool {
	return kgo.IsRetryableBrokerErr(err) && !errors.Is(err, os.ErrDeadlineExceeded)
}

// conn returns the last connection that was dialed, or nil.
func (l *line) conn() *net.Conn {
	if k := l.link.Load(); k != nil {
		return k.conn.Load()
	}
	return nil
}

// connect opens the connection, unless it is open or has failed too recently. The caller holds the turn.
func (l *line) connect() error {
	if l.used.Store(new(time.Now())); time.Now().Before(l.retryAt) {
		return l.failure
	}
	if l.link.Load() == nil {
		k, err := l.newLink()
		if err != nil {
			return err
		}
		if !l.channel.spawn(func() { l.maintain(k) }) {
			k.Close()
			return kgo.ErrClientClosed
		}
		l.link.Store(k)
	}
	if l.failure = l.link.Load().connect(); l.failure == nil {
		l.failures = 0
		return nil
	}
	l.failures++
	l.retryAt = time.Now().Add(l.channel.backoff(l.failures))
	return l.failure
}

func (l *line) newLink() (_ *link, err error) {
	c, k := l.channel, new(link)
	dial := kgox.DialerOf(c.client)
	k.Client, err = sideclient.Dialing(c.client, func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, l.timeout)
		defer cancel()
		conn, err := dial(ctx, network, address)
		if err == nil {
			k.conn.Store(&conn)
		}
		return conn, err
	}, kgo.WithContext(c.client.Context()), kgo.SeedBrokers(l.broker.Address), kgo.RequestTimeoutOverhead(l.timeout),
		kgo.MetadataMaxAge(time.Hour), sideclient.BrokerHooks(c.client, l.broker.metadata(), c))
	return k, err
}

// maintain closes k after clientLifetime, or with the member's client. If the line is in use, a replacement
// connects first, because new connections may fail while the open ones work.
func (l *line) maintain(k *link) {
	ctx := l.channel.client.Context()
	for wait := clientLifetime; k != nil; {
		var next *link
		if xsync.Sleep(ctx, wait) && time.Since(*l.used.Load()) < time.Minute {
			if next, _ = l.newLink(); next != nil && next.connect() != nil { // the options have worked before
				next.Close()
				wait = time.Minute
				continue
			}
		}
		if l.turn.LockContext(ctx) {
			l.link.Store(next)
			l.turn.Unlock()
		}
		k.Close()
		k, wait = next, clientLifetime
	}
}

// interrupt fails the request in flight, which closes the connection.
func (l *line) interrupt() {
	if conn := l.conn(); conn != nil {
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
