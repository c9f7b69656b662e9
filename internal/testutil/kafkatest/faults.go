package kafkatest

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Fault is a way in which a broker mishandles a request.
type Fault string

// The faults. With all except AnswersLate, the client gets no valid response.
const (
	NeverAnswers     Fault = "never responds"
	AnswersLate      Fault = "responds late"
	Closes           Fault = "closes"
	SendsGarbage     Fault = "sends garbage"
	Truncates        Fault = "truncates the response"
	CutsOff          Fault = "closes in the middle of the response"
	WrongCorrelation Fault = "sends the wrong correlation ID"
	AbsurdCounts     Fault = "sends huge counts"
	AbsurdSize       Fault = "announces a huge size"
	// Ignores discards the request. Unlike NeverAnswers, it does not hold back later responses.
	Ignores Fault = "ignores the request"
	// RandomBytes mutates, truncates or replaces the response. The result may still be valid.
	RandomBytes Fault = "sends random bytes"
	// FlipsBytes changes one to three bytes of the response. The result may still be valid.
	FlipsBytes Fault = "flips bytes"
)

// AfterHandshake, as a [Misbehaving.Key], selects all request types except ApiVersions.
const AfterHandshake kmsg.Key = -1

// Faults returns all faults except Ignores, RandomBytes and FlipsBytes.
func Faults() []Fault {
	return []Fault{NeverAnswers, AnswersLate, Closes, SendsGarbage, Truncates, CutsOff, WrongCorrelation, AbsurdCounts, AbsurdSize}
}

// lateness is the delay of AnswersLate.
const lateness = 300 * time.Millisecond

// Misbehaving is a dialer that injects a fault into one request type between [Misbehaving.Begin]
// and [Misbehaving.End], including on connections that are already open.
type Misbehaving struct {
	Key   kmsg.Key
	Fault Fault
	// Addresses lists the affected brokers; empty means all.
	Addresses []string
	// Network is the underlying dialer, such as [Cluster.Dial].
	Network func(ctx context.Context, network, address string) (net.Conn, error)

	on   atomic.Bool
	hits atomic.Int64
}

// Begin starts injecting the fault.
func (m *Misbehaving) Begin() { m.on.Store(true) }

// End stops injecting the fault. Requests and connections that already hang do not recover.
func (m *Misbehaving) End() { m.on.Store(false) }

// Hits returns the number of affected requests.
func (m *Misbehaving) Hits() int64 { return m.hits.Load() }

func (m *Misbehaving) affects(key kmsg.Key) bool {
	selected := key == m.Key
	if m.Key == AfterHandshake {
		selected = key != kmsg.ApiVersions
	}
	return selected && m.on.Load()
}

// Dial is for [kgo.Dialer].
func (m *Misbehaving) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := m.Network(ctx, network, address)
	isAffected := len(m.Addresses) == 0 || slices.Contains(m.Addresses, address)
	if err != nil || !isAffected {
		return conn, err
	}
	return &misbehavingConn{Conn: conn, of: m, bad: map[int32]bool{}}, nil
}

// DialRandom is Dial for RandomBytes and FlipsBytes. random must not be shared with other connections.
func (m *Misbehaving) DialRandom(ctx context.Context, network, address string, random *rand.Rand) (net.Conn, error) {
	conn, err := m.Dial(ctx, network, address)
	if bad, ok := conn.(*misbehavingConn); ok {
		bad.random = random
	}
	return conn, err
}

// misbehavingConn rewrites response frames. Like kgo's connections, it supports one reading and one
// writing goroutine.
type misbehavingConn struct {
	net.Conn
	of     *Misbehaving
	random *rand.Rand

	mu  sync.Mutex
	bad map[int32]bool // correlation IDs of the affected requests

	frame bytes.Buffer // unread part of the current frame
	ended bool         // EOF follows the current frame
}

// Write expects one whole request per call, which is how kgo writes.
func (c *misbehavingConn) Write(request []byte) (int, error) {
	if len(request) < 12 || !c.of.affects(kmsg.Key(binary.BigEndian.Uint16(request[4:]))) {
		return c.Conn.Write(request)
	}
	c.of.hits.Add(1)
	switch c.of.Fault {
	case Ignores:
		return len(request), nil
	case Closes:
		c.Conn.Close()
		return len(request), nil
	}
	c.mu.Lock()
	c.bad[int32(binary.BigEndian.Uint32(request[8:]))] = true
	c.mu.Unlock()
	return c.Conn.Write(request)
}

func (c *misbehavingConn) Read(p []byte) (int, error) {
	if c.frame.Len() == 0 {
		if c.ended {
			return 0, io.EOF
		}
		if err := c.readFrame(); err != nil {
			return 0, err
		}
	}
	return c.frame.Read(p)
}

func (c *misbehavingConn) readFrame() error {
	var size [4]byte
	if _, err := io.ReadFull(c.Conn, size[:]); err != nil {
		return err
	}
	body := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(c.Conn, body); err != nil {
		return err
	}
	correlation := int32(binary.BigEndian.Uint32(body))
	c.mu.Lock()
	bad := c.bad[correlation]
	delete(c.bad, correlation)
	c.mu.Unlock()
	announced := len(body)
	if bad {
		switch c.of.Fault {
		case NeverAnswers:
			_, err := io.Copy(io.Discard, c.Conn) // responses are ordered, so all later ones hang too
			if err == nil {
				err = io.EOF
			}
			return err
		case AnswersLate:
			time.Sleep(lateness)
		case SendsGarbage:
			body = append(body[:4], bytes.Repeat([]byte{0xff}, 40)...)
			announced = len(body)
		case AbsurdCounts:
			body = append(body[:4], bytes.Repeat([]byte{0x7f}, 400)...)
			announced = len(body)
		case Truncates:
			body = body[:4+(len(body)-4)/2]
			announced = len(body)
		case CutsOff:
			body = body[:4+(len(body)-4)/2]
			c.ended = true
		case WrongCorrelation:
			binary.BigEndian.PutUint32(body, uint32(correlation+1))
		case AbsurdSize:
			announced = math.MaxInt32
		case FlipsBytes:
			flip(body[4:], 3, c.random)
		case RandomBytes:
			body = randomized(body, c.random)
			announced = len(body)
		}
	}
	binary.BigEndian.PutUint32(size[:], uint32(announced))
	c.frame.Write(size[:])
	c.frame.Write(body)
	return nil
}

// randomized corrupts a response after its correlation ID. It keeps varints small, because kmsg
// loops over the declared tag count, up to four billion, even after the data has run out.
func randomized(body []byte, random *rand.Rand) []byte {
	body = changed(body, random)
	run := 0
	for i := 4; i < len(body); i++ {
		run++
		if body[i] < 0x80 {
			run = 0
		} else if run == 3 {
			body[i] &= 0x7f
			run = 0
		}
	}
	return body
}

func changed(body []byte, random *rand.Rand) []byte {
	rest := body[4:]
	switch n := random.IntN(10); {
	case n == 0: // replace everything
		for i := range rest {
			rest[i] = byte(random.Uint32())
		}
	case n == 1 && len(rest) > 0: // truncate
		return body[:4+random.IntN(len(rest))]
	case n == 2: // append garbage
		for range random.IntN(64) {
			body = append(body, byte(random.Uint32()))
		}
	default:
		flip(rest, 8, random)
	}
	return body
}

// flip changes up to limit bytes, favoring boundary values of counts and lengths.
func flip(data []byte, limit int, random *rand.Rand) {
	for range 1 + random.IntN(limit) {
		if len(data) > 0 {
			data[random.IntN(len(data))] = []byte{0, 1, 0x7f, 0x80, 0xff, byte(random.Uint32())}[random.IntN(6)]
		}
	}
}
