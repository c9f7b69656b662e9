package greynet

import (
	"cmp"
	"encoding/binary"
	"net"
	"os"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A socket is a client's end of a connection. Like TCP, and unlike net.Pipe, it buffers both directions, so that a
// request needs few goroutine switches.
type socket struct {
	conn *Conn // receives each complete request

	mu       sync.Mutex
	changed  sync.Cond // signals any change that affects Read
	out      []byte    // the start of an incomplete request
	in       []byte    // received, but not read yet
	closed   bool      // by the client
	ended    error     // by the network: no more data arrives
	deadline time.Time // of Read, or zero
	timer    *time.Timer
}

func newSocket(conn *Conn) *socket {
	s := &socket{conn: conn}
	s.changed.L = &s.mu
	return s
}

func (s *socket) Read(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		switch {
		case s.closed:
			return 0, net.ErrClosed
		case !s.deadline.IsZero() && !time.Now().Before(s.deadline):
			return 0, os.ErrDeadlineExceeded
		case len(s.in) > 0:
			n := copy(b, s.in)
			s.in = s.in[n:]
			return n, nil
		case s.ended != nil:
			return 0, s.ended
		}
		s.changed.Wait()
	}
}

func (s *socket) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.ended != nil {
		return 0, net.ErrClosed
	}
	s.out = append(s.out, b...)
	for len(s.out) >= 4 {
		end := 4 + int(binary.BigEndian.Uint32(s.out))
		if len(s.out) < end {
			break
		}
		s.conn.send(s.out[4:end:end])
		s.out = s.out[end:]
	}
	return len(b), nil
}

// open reports whether both ends keep the connection open.
func (s *socket) open() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.closed && s.ended == nil
}

// arrive delivers part of a response to the client, and takes ownership of it.
func (s *socket) arrive(data []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.in) == 0 {
		s.in = data
	} else {
		s.in = append(s.in, data...)
	}
	s.changed.Broadcast()
}

// end lets the client read the buffered data, and then fails its reads with err.
func (s *socket) end(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = cmp.Or(s.ended, err)
	s.changed.Broadcast()
}

// Close closes the client's end. Requests that were already sent still reach the broker.
func (s *socket) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.conn.logf("the client closes it")
	}
	s.closed = true
	s.changed.Broadcast()
	s.conn.up.close()
	return nil
}

func (s *socket) SetReadDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.deadline = t
	switch left := time.Until(t); {
	case t.IsZero():
		if s.timer != nil {
			s.timer.Stop()
		}
	case left <= 0:
		s.changed.Broadcast()
	case s.timer == nil:
		s.timer = time.AfterFunc(left, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.changed.Broadcast()
		})
	default:
		s.timer.Reset(left)
	}
	return nil
}

func (s *socket) SetDeadline(t time.Time) error  { return s.SetReadDeadline(t) }
func (*socket) SetWriteDeadline(time.Time) error { return nil } // Write never waits
func (*socket) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (*socket) RemoteAddr() net.Addr             { return &net.TCPAddr{} }

// A queue holds the packets in flight in one direction.
type queue struct {
	mu      sync.Mutex
	changed sync.Cond
	packets []packet
	closed  bool
}

type packet struct {
	frame []byte
	key   kmsg.Key  // of the request
	sent  time.Time // when the client sent the request
	due   time.Time // when the packet has traveled through the network
}

func newQueue() *queue {
	q := &queue{}
	q.changed.L = &q.mu
	return q
}

// push returns the length of the queue.
func (q *queue) push(p packet) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.packets = append(q.packets, p)
	q.changed.Signal()
	return len(q.packets)
}

// close rejects further packets. Queued packets can still be read.
func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	q.changed.Signal()
}

// next waits for a packet. It returns false if the queue is closed and empty.
func (q *queue) next() (packet, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.packets) == 0 {
		if q.closed {
			return packet{}, false
		}
		q.changed.Wait()
	}
	p := q.packets[0]
	q.packets = q.packets[:copy(q.packets, q.packets[1:])]
	return p, true
}
