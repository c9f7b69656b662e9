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
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// clientLifetime replaces a line's client before it refreshes its metadata, which kgo does at least hourly.
const clientLifetime = 50 * time.Minute

// A line is one connection to one broker, which is opened again when a request needs it.
type line struct {
	channel *Channel
	broker  Broker
	ctx     context.Context // canceled by close, and with the member's client
	close   context.CancelFunc

	link atomic.Pointer[link] // replaced with inUse held
	used atomic.Pointer[time.Time]

	inUse    xsync.Mutex // held until the response has arrived; guards the fields below
	failures int         // to connect, in a row
	failure  error
	retryAt  time.Time
}

func newLine(c *Channel, b Broker) *line {
	l := &line{channel: c, broker: b}
	l.ctx, l.close = context.WithCancel(c.client.Context())
	return l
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

// errUnsent means that a request's context was canceled before it was written.
var errUnsent = errors.New("the request was not sent")

// exchange sends req, and waits for the response even if ctx is canceled meanwhile.
func (l *line) exchange(ctx context.Context, priority Priority, req kmsg.Request) (Response, error) {
	l.inUse.Lock()
	defer l.inUse.Unlock()
	for {
		before := l.conn()
		if err := l.connect(priority); err != nil {
			return Response{}, err
		}
		if ctx.Err() != nil {
			return Response{}, errUnsent
		}
		sent := time.Now()
		resp, err := l.link.Load().request(req)
		// The broker or a proxy may have closed an old connection while it was idle.
		wasStale := err != nil && l.conn() == before && isClosed(err)
		if !wasStale || ctx.Err() != nil {
			return Response{resp, l.broker, sent}, err
		}
	}
}

// open connects without sending a request.
func (l *line) open(priority Priority) error {
	l.inUse.Lock()
	defer l.inUse.Unlock()
	return l.connect(priority)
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

// connect opens the connection, unless it is open or has failed too recently. The caller holds inUse.
func (l *line) connect(priority Priority) error {
	l.used.Store(new(time.Now()))
	if time.Now().Before(l.retryAt) {
		return l.failure
	}
	if l.link.Load() == nil {
		k, err := newLink(l.channel, l.broker)
		if err != nil {
			return err
		}
		if !l.channel.spawn(func() { l.maintain(k) }) {
			k.Close()
			return kgo.ErrClientClosed
		}
		l.link.Store(k)
	}
	l.failure = l.link.Load().connect(priority)
	if l.failure == nil {
		l.failures = 0
		return nil
	}
	l.failures++
	l.retryAt = time.Now().Add(l.channel.backoff(l.failures))
	return l.failure
}

// maintain closes k after clientLifetime, or with the line. If the line is in use, a replacement
// connects first, because new connections may fail while the open ones work.
func (l *line) maintain(k *link) {
	for wait := clientLifetime; k != nil; {
		var next *link
		if xsync.Sleep(l.ctx, wait) && time.Since(*l.used.Load()) < time.Minute {
			next = openLink(l.channel, l.broker)
			if next == nil {
				wait = time.Minute
				continue
			}
		}
		if l.inUse.LockContext(l.ctx) {
			l.link.Store(next)
			l.inUse.Unlock()
		}
		k.Close()
		k = next
		wait = clientLifetime
	}
}

// interrupt fails the request in flight, which closes the connection.
func (l *line) interrupt() {
	if k := l.link.Load(); k != nil {
		k.interrupt()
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
