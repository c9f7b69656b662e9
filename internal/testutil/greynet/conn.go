package greynet

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/xtime"
)

// A Conn is a connection between a client and a broker.
type Conn struct {
	Address string // of the broker
	Up      Gate   // stalls the requests of this connection only

	link     *Link
	number   int // of its dial
	client   *socket
	up, down *queue
	broken   chan struct{}
	breaking sync.Once
	serving  []byte // the frame of the request whose turn it is

	mu      sync.Mutex
	dropped time.Time // zero unless Drop was called
}

func newConn(l *Link, number int, address string) *Conn {
	c := &Conn{Address: address, link: l, number: number, up: newQueue(), down: newQueue(), broken: make(chan struct{})}
	c.client = newSocket(c)
	return c
}

// Open reports whether the client can still write to the connection. A dropped connection is open until the client
// closes it.
func (c *Conn) Open() bool { return c.client.open() }

// Request returns the request whose turn it is. Only the function of [Link.OnRequest] may call it.
func (c *Conn) Request() kmsg.Request {
	req, _, _ := DecodeRequest(c.serving) // a client's requests are valid
	return req
}

// Drop silently discards all further data in both directions, as a load balancer does after it has forgotten a
// connection. The broker still serves the requests that have reached it.
func (c *Conn) Drop() {
	c.logf("dropped")
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.dropped.IsZero() {
		c.dropped = time.Now()
	}
}

// Dropped reports whether [Conn.Drop] was called.
func (c *Conn) Dropped() bool { return c.droppedBy(time.Now()) }

// droppedBy reports whether the connection was dropped at or before the given time.
func (c *Conn) droppedBy(at time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.dropped.IsZero() && !c.dropped.After(at)
}

// Reset ends the connection with ECONNRESET. Data in flight and queued requests are lost, but the broker completes
// the request that it is serving.
func (c *Conn) Reset() {
	c.end(&net.OpError{Op: "read", Net: "tcp", Err: os.NewSyscallError("read", syscall.ECONNRESET)})
}

// Break is like [Conn.Reset], but the client reads io.EOF, as it does when a broker exits.
func (c *Conn) Break() { c.end(io.EOF) }

// Broken returns a channel that Reset and Break close.
func (c *Conn) Broken() <-chan struct{} { return c.broken }

func (c *Conn) end(err error) {
	c.breaking.Do(func() {
		c.logf("ended: %v", err)
		close(c.broken)
		c.client.end(err)
		c.up.close()
		c.down.close()
	})
}

// send passes a request from the client to the network.
func (c *Conn) send(frame []byte) {
	l := c.link
	key := kmsg.Key(binary.BigEndian.Uint16(frame))
	now := time.Now()
	queued := 0
	if !l.LosesRequests() {
		queued = c.up.push(packet{frame: frame, key: key, sent: now, due: now.Add(l.delay())})
	}
	if l.Logf != nil {
		c.logf("%s sent, %d queued", key.Name(), queued)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts.Requests[key]++
	l.counts.LongestQueue = max(l.counts.LongestQueue, queued)
}

// serve is the broker's side of the connection.
func (c *Conn) serve(broker Broker) {
	defer c.down.close()
	defer broker.Close()
	l := c.link
	for {
		p, ok := c.up.next()
		if !ok || !xtime.SleepOrStop(time.Until(p.due), c.broken) || !l.up.transmit(len(p.frame), c.broken) || !c.Up.Wait(c.broken) || !l.Up.Wait(c.broken) {
			return
		}
		c.serving = p.frame
		if c.droppedBy(p.due) || !c.admit(p.key) {
			continue
		}
		l.mu.Lock()
		service := l.service[c.Address]
		l.mu.Unlock()
		if !xtime.SleepOrStop(service, l.alive.Done()) {
			return
		}
		if p.frame = broker.Serve(p.frame); p.frame == nil {
			return
		}
		if l.Logf != nil {
			c.logf("%s served", p.key.Name())
		}
		p.due = time.Now().Add(l.delay())
		c.down.push(p)
	}
}

// admit calls the function of OnRequest, and reports whether the request survived it.
func (c *Conn) admit(key kmsg.Key) bool {
	c.link.mu.Lock()
	onRequest := c.link.onRequest
	c.link.mu.Unlock()
	if onRequest == nil {
		return true
	}
	before := c.Dropped()
	onRequest(c, key)
	return c.Dropped() == before && xtime.SleepOrStop(0, c.broken)
}

// deliver passes responses to the client.
func (c *Conn) deliver() {
	l := c.link
	defer func() {
		if !c.Dropped() {
			c.client.end(io.EOF)
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		l.conns = slices.DeleteFunc(l.conns, func(other *Conn) bool { return other == c })
	}()
	for {
		p, ok := c.down.next()
		if !ok || !xtime.SleepOrStop(time.Until(p.due), c.broken) {
			return
		}
		if c.Dropped() || !c.client.open() { // uses no bandwidth
			continue
		}
		data := append(binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(p.frame)), uint32(len(p.frame))), p.frame...)
		for left := len(p.frame); left > 0; {
			part, ok := l.down.turn(left, c.broken)
			if !ok || !l.Down.Wait(c.broken) {
				return
			}
			if c.Dropped() {
				break
			}
			if left -= part; l.Logf != nil && left == 0 {
				c.logf("%s response of %d bytes after %s", p.key.Name(), len(p.frame), time.Since(p.sent).Round(time.Millisecond))
			}
			end := len(data) - left
			c.client.arrive(data[:end:end])
			data = data[end:]
		}
	}
}

func (c *Conn) logf(format string, args ...any) {
	if c.link.Logf != nil {
		c.link.Logf("connection %d to %s: %s", c.number, c.Address, fmt.Sprintf(format, args...))
	}
}
