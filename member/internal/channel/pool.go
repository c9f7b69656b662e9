package channel

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member/internal/xsync"
)

// A pool schedules the requests to one broker. It has one connection, and a second while the broker is slow. Only one
// Normal request is in flight, so that commits stay in order and leave the other connection to heartbeats.
type pool struct {
	channel *Channel
	broker  Broker
	maxWait time.Duration // how long Urgent requests may wait per session timeout, before a second connection is opened
	failing atomic.Bool   // the last request got no response

	mu      sync.Mutex
	conns   []*brokerConn  // the first free connection is used, which keeps that one open
	waiting []*reservation // in order of arrival
	active  []*reservation
	slowAt  time.Time // when a request last took or waited longer than maxWait

	waited       time.Duration // by Urgent requests
	waitedSince  time.Time
	urgentIsSlow bool // the last one took longer than maxWait

	growing  bool // a second connection is connecting
	refusals int  // of the second connection, in a row
	growAt   time.Time
}

// A reservation is one request's use of a connection.
type reservation struct {
	priority Priority
	granted  chan struct{} // closed when conn and began are set
	conn     *brokerConn
	began    time.Time
}

func newPool(c *Channel, b Broker) *pool {
	return &pool{channel: c, broker: b, maxWait: c.settings.Session / 10, conns: []*brokerConn{newBrokerConn(c, b)}}
}

// send sends req once it gets a connection. If ctx is canceled after that, the request keeps the connection.
func (p *pool) send(ctx context.Context, priority Priority, req kmsg.Request) (Response, error) {
	r := p.enqueue(priority)
	if !p.await(ctx, r) {
		p.finish(r, nil)
		return Response{}, ctx.Err()
	}
	var resp Response
	var err error
	done := make(chan struct{})
	req = copyRequest(req)
	started := p.channel.spawn(func() {
		defer close(done)
		resp, err = r.conn.exchange(ctx, priority, req)
		if err == errUnsent {
			err = ctx.Err()
			p.finish(r, nil)
			return
		}
		p.failing.Store(err != nil)
		p.finish(r, err)
	})
	if !started {
		p.finish(r, nil)
		return Response{}, kgo.ErrClientClosed
	}
	select {
	case <-done:
		return resp, err
	case <-ctx.Done():
		return Response{}, ctx.Err()
	}
}

// prepare connects in the background, unless the pool is in use.
func (p *pool) prepare() {
	p.mu.Lock()
	unused := len(p.active) == 0
	p.mu.Unlock()
	if unused {
		p.channel.spawn(func() {
			r := p.enqueue(Urgent)
			<-r.granted
			p.finish(r, r.conn.open(Urgent))
		})
	}
}

func (p *pool) enqueue(priority Priority) *reservation {
	r := &reservation{priority: priority, granted: make(chan struct{})}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting = append(p.waiting, r)
	p.grantLocked()
	return r
}

// await returns false if ctx is canceled before r gets a connection. It opens a second connection if Urgent
// requests wait for too long, or r waits behind a slow one.
func (p *pool) await(ctx context.Context, r *reservation) bool {
	if xsync.Closed(r.granted) {
		return true
	}
	var overdue <-chan time.Time
	if r.priority == Urgent {
		overdue = time.After(p.waitLeft())
		defer p.noteWait(time.Now())
	} else {
		overdue = time.After(p.maxWait - p.urgentAge())
	}
	for {
		select {
		case <-r.granted:
			return true
		case <-ctx.Done():
			return false
		case <-overdue:
			if r.priority == Urgent || p.urgentAge() >= p.maxWait {
				p.channel.spawn(p.grow)
			}
			overdue = time.After(p.maxWait) // the broker may refuse the connection
		}
	}
}

// urgentAge returns how long an Urgent request has been in flight, or zero if there is none.
func (p *pool) urgentAge() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r := firstWith(Urgent, p.active); r != nil {
		return time.Since(r.began)
	}
	return 0
}

// waitLeft returns how long the next Urgent request waits for a second connection. Waits add up, because heartbeats
// that often wait also take much of the connection's time from commits.
func (p *pool) waitLeft() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.waitedSince) >= p.channel.settings.Session {
		p.waited = 0
		p.waitedSince = time.Now()
	}
	return p.maxWait - p.waited
}

func (p *pool) noteWait(began time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waited += time.Since(began)
}

// grantLocked gives each free connection to the next request.
func (p *pool) grantLocked() {
	// A slow Normal request could delay the next heartbeat until the lease has expired.
	expectsSecond := p.growing && p.refusals == 0 && p.urgentIsSlow
	for _, conn := range p.conns {
		if slices.ContainsFunc(p.active, func(r *reservation) bool { return r.conn == conn }) {
			continue
		}
		next := firstWith(Urgent, p.waiting)
		if next == nil && !expectsSecond && firstWith(Normal, p.active) == nil {
			next = firstWith(Normal, p.waiting)
		}
		if next == nil {
			return
		}
		p.waiting = without(p.waiting, next)
		p.active = append(p.active, next)
		next.conn = conn
		next.began = time.Now()
		close(next.granted)
	}
}

// finish ends a reservation, which may still be waiting. err is the failure of its connection.
func (p *pool) finish(r *reservation, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting = without(p.waiting, r)
	p.active = without(p.active, r)
	if r.conn != nil {
		slow := time.Since(r.began) >= p.maxWait
		if slow {
			p.slowAt = time.Now()
		}
		if r.priority == Urgent {
			p.urgentIsSlow = slow
		}
	}
	recovered := len(p.active) == 0 && time.Since(p.slowAt) >= p.channel.settings.Session
	switch {
	case len(p.conns) == 1:
	case err != nil:
		p.removeLocked(r.conn)
	case recovered:
		p.removeLocked(p.conns[1])
	}
	p.grantLocked()
}

func (p *pool) removeLocked(conn *brokerConn) {
	p.conns = without(p.conns, conn)
	conn.close()
}

// grow adds a second connection once it is open. No request is assigned to it before, because the broker may
// refuse it.
func (p *pool) grow() {
	p.mu.Lock()
	if p.growing || len(p.conns) > 1 || time.Now().Before(p.growAt) {
		p.mu.Unlock()
		return
	}
	p.growing = true
	if time.Since(p.growAt) > p.channel.settings.Session {
		p.refusals = 0
	}
	p.mu.Unlock()

	conn := newBrokerConn(p.channel, p.broker)
	err := conn.open(Urgent)

	p.mu.Lock()
	defer p.mu.Unlock()
	defer p.grantLocked()
	p.growing = false
	if err != nil {
		conn.close()
		p.refusals++
		p.growAt = time.Now().Add(xsync.Backoff(p.refusals))
		return
	}
	p.refusals = 0
	p.slowAt = time.Now()
	p.conns = append(p.conns, conn)
}

// oldest returns the connection that was opened first.
func (p *pool) oldest() *brokerConn {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.conns[0]
}

// interrupt fails the requests in flight.
func (p *pool) interrupt() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.active {
		r.conn.interrupt()
	}
}

func firstWith(priority Priority, reservations []*reservation) *reservation {
	for _, r := range reservations {
		if r.priority == priority {
			return r
		}
	}
	return nil
}

func without[T comparable](list []T, item T) []T {
	return slices.DeleteFunc(list, func(other T) bool { return other == item })
}
