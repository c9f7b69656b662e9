package greynet

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A fixture is a link to brokers that echo each request.
type fixture struct {
	*Link
	t      *testing.T
	served atomic.Int32
}

func test(t *testing.T, f func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		x := &fixture{t: t}
		x.Link = Over(func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			go func() {
				for frame, err := ReadFrame(server); err == nil; frame, err = ReadFrame(server) {
					x.served.Add(1)
					_ = WriteFrame(server, frame)
				}
			}()
			return client, nil
		})
		defer x.Close()
		f(x)
	})
}

// send dials a broker, and writes Heartbeat requests of the given sizes.
func (x *fixture) send(address string, sizes ...int) net.Conn {
	conn, err := x.Dial(x.t.Context(), "tcp", address)
	for _, size := range sizes {
		if err == nil {
			err = WriteFrame(conn, append([]byte{0, byte(kmsg.Heartbeat)}, make([]byte, size-2)...))
		}
	}
	if err != nil {
		x.t.Fatal(err)
	}
	return conn
}

// receive returns the time until the next response, or the error after at most a minute.
func receive(conn net.Conn) (time.Duration, error) {
	from := time.Now()
	_ = conn.SetReadDeadline(from.Add(time.Minute))
	_, err := ReadFrame(conn)
	return time.Since(from), err
}

func TestDelaysOfPipelinedRequests(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		fault func(*Link)
		want  []time.Duration // between the responses
	}{
		"latency overlaps":       {func(l *Link) { l.SetLatency(s, 0) }, []time.Duration{s, 0, 0}},
		"service time adds up":   {func(l *Link) { l.Slow("a", s) }, []time.Duration{s, s, s}},
		"another broker is slow": {func(l *Link) { l.Slow("b", s) }, []time.Duration{0, 0, 0}},
		"bandwidth":              {func(l *Link) { l.SetBandwidth(100) }, []time.Duration{2 * s, s, s}},
		"stalled responses":      {func(l *Link) { l.Down.Hold(5 * s) }, []time.Duration{5 * s, 0, 0}},
	} {
		test(t, func(x *fixture) {
			c.fault(x.Link)
			conn := x.send("a", 100, 100, 100)
			var got []time.Duration
			for range c.want {
				took, _ := receive(conn)
				got = append(got, took)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%s: got responses after %v, want %v", name, got, c.want)
			}
		})
	}
}

func TestJitterStaysInItsRange(t *testing.T) {
	test(t, func(x *fixture) {
		x.SetLatency(time.Second, time.Second)
		var trips []time.Duration
		for range 50 {
			took, _ := receive(x.send("a", 2))
			trips = append(trips, took)
		}
		if least, most := slices.Min(trips), slices.Max(trips); least < time.Second || most > 2*time.Second || most-least < time.Second/2 {
			t.Errorf("round trips took %s to %s, want most of the range from 1s to 2s", least, most)
		}
	})
}

func TestASmallRequestOvertakesALargeOne(t *testing.T) {
	test(t, func(x *fixture) {
		x.SetBandwidth(1000)
		x.send("a", 30_000)
		time.Sleep(time.Second)
		if took, err := receive(x.send("a", 10)); err != nil || took > time.Second/10 {
			t.Errorf("got %v after %s, want a response within 100ms", err, took)
		}
	})
}

func TestRequestsOfAnEndedConnection(t *testing.T) {
	for name, c := range map[string]struct {
		end    func(net.Conn, *Conn)
		err    error
		served int32
	}{
		"closed":  {func(conn net.Conn, _ *Conn) { conn.Close() }, net.ErrClosed, 3},
		"dropped": {func(conn net.Conn, c *Conn) { c.Drop(); _ = WriteFrame(conn, []byte{0, 0}) }, os.ErrDeadlineExceeded, 3},
		"reset":   {func(_ net.Conn, c *Conn) { c.Reset() }, syscall.ECONNRESET, 1},
		"broken":  {func(_ net.Conn, c *Conn) { c.Break() }, io.EOF, 1},
	} {
		test(t, func(x *fixture) {
			x.Slow("a", 2*time.Second)
			conn := x.send("a", 2, 2, 2)
			time.Sleep(time.Second)
			c.end(conn, x.Conns()[0])
			_, err := receive(conn)
			time.Sleep(time.Minute)
			if !errors.Is(err, c.err) || x.served.Load() != c.served {
				t.Errorf("%s: got %v with %d requests served, want %v with %d", name, err, x.served.Load(), c.err, c.served)
			}
		})
	}
}

func TestOnRequestCanLoseARequest(t *testing.T) {
	for _, lose := range []func(*Conn){(*Conn).Drop, (*Conn).Reset} {
		test(t, func(x *fixture) {
			x.OnRequest(func(c *Conn, _ kmsg.Key) { lose(c) })
			if _, err := receive(x.send("a", 2)); err == nil || x.served.Load() != 0 {
				t.Errorf("got %v with %d requests served, want an error and none", err, x.served.Load())
			}
		})
	}
}

func TestCountsIncludeFailedDials(t *testing.T) {
	test(t, func(x *fixture) {
		x.Slow("a", time.Second)
		conn := x.send("a", 2)
		synctest.Wait()
		_ = errors.Join(WriteFrame(conn, []byte{0, 0}), WriteFrame(conn, []byte{0, 0}))
		x.Close()
		if _, err := x.Dial(x.t.Context(), "tcp", "a"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("a dial after Close returned %v, want ECONNREFUSED", err)
		}
		if got := x.Counts(); got.Dials != 2 || got.Total() != 3 || got.Requests[kmsg.Heartbeat] != 1 || got.LongestQueue != 2 {
			t.Errorf("got %+v, want 2 dials, 3 requests of which 1 is a Heartbeat, and a queue of 2", got)
		}
	})
}
