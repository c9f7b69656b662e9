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

// A pool schedules the requests to one broker. It has one line, and a second while the broker is slow. Only one
// Normal request is in flight, so that commits stay in order and leave the other line to heartbeats.
type pool struct {
	channel  *Channel
	broker   Broker
	patience time.Duration // how long Urgent requests may wait per session timeout, before a second line is opened
	failing  atomic.Bool   // the last request got no response

	mu      sync.Mutex
	lines   []*line // the first free line is used, which keeps that one open
	waiting []*turn // in order of arrival
	active  []*turn
	slowAt  time.Time // when a request last took or waited longer than patience

	waited      time.Duration // by Urgent requests
	waitedSince time.Time

	growing  bool // a second line is connecting
	refusals int  // of the second line, in a row
	growAt   time.Time
}

// A turn is one request's use of a line.
type turn struct {
	priority Priority
	granted  chan struct{} // closed when line and began are set
	line     *line
	began    time.Time
}

func newPool(c *Channel, b Broker) *pool {
	return &pool{channel: c, broker: b, patience: c.settings.Session / 10, lines: []*line{newLine(c, b)}}
}

// send sends req when it is its turn. If ctx is canceled after that, the request keeps the line.
func (p *pool) send(ctx context.Context, priority Priority, req kmsg.Request) (Response, error) {
	t := p.enqueue(priority)
	if !p.await(ctx, t) {
		p.finish(t, nil)
		return Response{}, ctx.Err()
	}
	var resp Response
	var err error
	done := make(chan struct{})
	req = own(req)
	started := p.channel.spawn(func() {
		defer close(done)
		resp, err = t.line.exchange(ctx, priority, req)
		if err == errUnsent {
			err = ctx.Err()
			p.finish(t, nil)
			return
		}
		p.failing.Store(err != nil)
		p.finish(t, err)
	})
	if !started {
		p.finish(t, nil)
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
			t := p.enqueue(Urgent)
			<-t.granted
			p.finish(t, t.line.open(Urgent))
		})
	}
}

func (p *pool) enqueue(priority Priority) *turn {
	t := &turn{priority: priority, granted: make(chan struct{})}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting = append(p.waiting, t)
	p.grantLocked()
	return t
}

// await returns false if ctx is canceled before t gets a line.
func (p *pool) await(ctx context.Context, t *turn) bool {
	var overdue <-chan time.Time
	if t.priority == Urgent && !xsync.Closed(t.granted) {
		overdue = time.After(p.patienceLeft())
		defer p.noteWait(time.Now())
	}
	for {
		select {
		case <-t.granted:
			return true
		case <-ctx.Done():
			return false
		case <-overdue:
			p.channel.spawn(p.grow)
		}
	}
}

// patienceLeft returns how long the next Urgent request waits for a second line. Waits add up, because heartbeats
// that often wait also take much of the line's time from commits.
func (p *pool) patienceLeft() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.waitedSince) >= p.channel.settings.Session {
		p.waited = 0
		p.waitedSince = time.Now()
	}
	return p.patience - p.waited
}

func (p *pool) noteWait(began time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waited += time.Since(began)
}

// grantLocked gives each free line to the next request.
func (p *pool) grantLocked() {
	for _, l := range p.lines {
		if slices.ContainsFunc(p.active, func(t *turn) bool { return t.line == l }) {
			continue
		}
		next := firstWith(Urgent, p.waiting)
		if next == nil && firstWith(Normal, p.active) == nil {
			next = firstWith(Normal, p.waiting)
		}
		if next == nil {
			return
		}
		p.waiting = without(p.waiting, next)
		p.active = append(p.active, next)
		next.line = l
		next.began = time.Now()
		close(next.granted)
	}
}

// finish ends a turn, which may still be waiting. err is the failure of its line.
func (p *pool) finish(t *turn, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting = without(p.waiting, t)
	p.active = without(p.active, t)
	if t.line != nil && time.Since(t.began) >= p.patience {
		p.slowAt = time.Now()
	}
	recovered := len(p.active) == 0 && time.Since(p.slowAt) >= p.channel.settings.Session
	switch {
	case len(p.lines) == 1:
	case err != nil:
		p.removeLocked(t.line)
	case recovered:
		p.removeLocked(p.lines[1])
	}
	p.grantLocked()
}

func (p *pool) removeLocked(l *line) {
	p.lines = without(p.lines, l)
	l.close()
}

// grow adds a second line once that has connected. No request depends on it before, because the broker may
// refuse it.
func (p *pool) grow() {
	p.mu.Lock()
	if p.growing || len(p.lines) > 1 || time.Now().Before(p.growAt) {
		p.mu.Unlock()
		return
	}
	p.growing = true
	p.mu.Unlock()

	l := newLine(p.channel, p.broker)
	err := l.open(Urgent)

	p.mu.Lock()
	defer p.mu.Unlock()
	p.growing = false
	if err != nil {
		l.close()
		p.refusals++
		p.growAt = time.Now().Add(xsync.Backoff(p.refusals))
		return
	}
	p.refusals = 0
	p.slowAt = time.Now()
	p.lines = append(p.lines, l)
	p.grantLocked()
}

// oldest returns the line that was opened first.
func (p *pool) oldest() *line {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lines[0]
}

// interrupt fails the requests in flight.
func (p *pool) interrupt() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range p.active {
		t.line.interrupt()
	}
}

func firstWith(priority Priority, turns []*turn) *turn {
	for _, t := range turns {
		if t.priority == priority {
			return t
		}
	}
	return nil
}

func without[T comparable](list []T, item T) []T {
	return slices.DeleteFunc(list, func(other T) bool { return other == item })
}
