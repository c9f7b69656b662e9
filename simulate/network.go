package simulate

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// latency is the one-way network delay.
const latency = time.Millisecond

// A Host is a machine on which clients run. Its requests (Up) and responses (Down) can be delayed. As with TCP,
// they still arrive in order.
type Host struct {
	Name     string
	Up, Down Link
	rejected Link // see RejectWrites
	joins    Link // see DelayJoins
	c        *Cluster
	alive    context.Context // canceled by Kill
	kill     context.CancelFunc

	mu          sync.Mutex
	connections []*connection
}

// Host returns a new machine. Its name appears in the log, and is the client ID of its clients.
func (c *Cluster) Host(name string) *Host {
	h := &Host{Name: name, c: c}
	h.alive, h.kill = context.WithCancel(context.Background())
	c.mu.Lock()
	c.hosts = append(c.hosts, h)
	c.mu.Unlock()
	return h
}

// Opts returns the options that make a kgo client run on the host.
func (h *Host) Opts() []kgo.Opt {
	return []kgo.Opt{kgo.SeedBrokers(h.c.addrs...), kgo.Dialer(h.dial), kgo.ClientID(h.Name)}
}

// Client returns a kgo client that runs on the host. Close it.
func (h *Host) Client(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(slices.Concat(h.Opts(), opts)...)
	if err != nil {
		h.c.t.Fatalf("%s: cannot create a client: %v", h.Name, err)
	}
	return client
}

// Cut delays all traffic in both directions for d.
func (h *Host) Cut(d time.Duration) {
	h.c.t.Logf("%s is cut off for %s", h.Name, d)
	h.Up.Hold(d)
	h.Down.Hold(d)
}

// Clog delays requests on the host's existing connections for d. New connections overtake them.
func (h *Host) Clog(d time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, c := range h.connections {
		c.clogged.Hold(d)
	}
}

// DelayJoins delays the host's JoinGroup requests for d. Its heartbeats use another connection, and arrive.
func (h *Host) DelayJoins(d time.Duration) { h.joins.Hold(d) }

// Heal ends all delays and rejections.
func (h *Host) Heal() {
	h.Up.release()
	h.Down.release()
	h.rejected.release()
	h.joins.release()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, c := range h.connections {
		c.clogged.release()
	}
}

// Break closes all connections of the host. Data in flight is lost.
func (h *Host) Break() { h.breakIf(func(*connection) bool { return true }) }

func (h *Host) breakIf(matches func(*connection) bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.connections = slices.DeleteFunc(h.connections, func(c *connection) bool {
		if !matches(c) {
			return false
		}
		close(c.broken)
		c.client.end()
		c.up.close()
		c.down.close()
		return true
	})
}

// Kill simulates SIGKILL for the host's processes. Their connections close, they cannot reconnect, and the
// overlap checks treat their handlers and Lead as stopped. Close the members to free their resources.
func (h *Host) Kill() {
	h.c.t.Logf("%s is killed", h.Name)
	h.kill()
	h.Break()
}

func (h *Host) killed() bool { return h.alive.Err() != nil }

// whileAlive returns a context that is also canceled when the host is killed.
func (h *Host) whileAlive(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(h.alive, cancel)
	context.AfterFunc(ctx, func() { stop() })
	return ctx, cancel
}

// BreakConnections closes all connections to a broker, as a restart does.
func (c *Cluster) BreakConnections(broker int32) {
	c.mu.Lock()
	hosts := slices.Clone(c.hosts)
	c.mu.Unlock()
	for _, h := range hosts {
		h.breakIf(func(c *connection) bool { return c.id == broker })
	}
}

// A Link is one direction of a host's network.
type Link struct {
	mu       sync.Mutex
	until    time.Time
	released chan struct{} // closed when a delay ends early
}

// Hold delays all delivery for d.
func (w *Link) Hold(d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if until := time.Now().Add(d); until.After(w.until) {
		w.until = until
	}
}

func (w *Link) holds() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Now().Before(w.until)
}

func (w *Link) release() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.until = time.Time{}
	if w.released != nil {
		close(w.released)
		w.released = nil
	}
}

// wait blocks until data that was sent at the given time arrives. It returns false if gone is closed first.
func (w *Link) wait(sent time.Time, gone <-chan struct{}) bool {
	time.Sleep(time.Until(sent.Add(latency)))
	for {
		w.mu.Lock()
		held := time.Until(w.until)
		if held > 0 && w.released == nil {
			w.released = make(chan struct{})
		}
		released := w.released
		w.mu.Unlock()
		if held <= 0 {
			select {
			case <-gone:
				return false
			default:
				return true
			}
		}
		timer := time.NewTimer(held)
		select {
		case <-timer.C:
		case <-released:
			timer.Stop()
		case <-gone:
			timer.Stop()
			return false
		}
	}
}

// A connection links a client to a broker through the host's network.
type connection struct {
	h        *Host
	id       int32 // of the broker
	client   *socket
	up, down *queue
	clogged  Link // delays requests
	broken   chan struct{}
}

func (h *Host) dial(ctx context.Context, _, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second) // with a Dialer kgo sets no timeout
	defer cancel()
	if !h.Up.wait(time.Now(), ctx.Done()) {
		return nil, ctx.Err()
	}
	if h.killed() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	port, err := strconv.Atoi(address[strings.LastIndex(address, ":")+1:])
	if err != nil {
		return nil, err
	}
	c := &connection{h: h, id: int32(port - firstPort), up: newQueue(), down: newQueue(), broken: make(chan struct{})}
	c.client = newSocket(c.up)
	h.mu.Lock()
	h.connections = append(h.connections, c)
	h.mu.Unlock()
	go c.serve()
	go c.deliver()
	return c.client, nil
}

// serve is the broker's side. Like Kafka, it handles one request per connection at a time, including requests that
// were sent before the client closed the connection.
func (c *connection) serve() {
	defer c.down.close()
	kfake := &kfakeConnection{c: c.h.c, broker: c.id}
	defer kfake.close()
	for {
		p, ok := c.up.next()
		if ok && keyOf(p.frame) == kmsg.JoinGroup {
			ok = c.h.joins.wait(p.sent, c.broken)
		}
		if !ok || !c.clogged.wait(p.sent, c.broken) || !c.h.Up.wait(p.sent, c.broken) || !c.h.c.awaitRunning(c.id, c.broken) {
			return
		}
		var response []byte
		switch {
		case isCoordinated(p.frame):
			response = c.h.c.coordinate(c.h.Name, c.id, p.frame)
		case keyOf(p.frame) == kmsg.Produce:
			response = c.h.produce(kfake, p.frame)
		default:
			response = kfake.request(p.frame)
		}
		if response == nil || !c.h.c.awaitRunning(c.id, c.broken) {
			return
		}
		c.down.push(response)
	}
}

// deliver passes responses to the client.
func (c *connection) deliver() {
	defer func() {
		c.client.end()
		c.h.mu.Lock()
		if i := slices.Index(c.h.connections, c); i >= 0 {
			c.h.connections = slices.Delete(c.h.connections, i, i+1)
		}
		c.h.mu.Unlock()
	}()
	for {
		p, ok := c.down.next()
		if !ok || !c.h.Down.wait(p.sent, c.broken) {
			return
		}
		c.client.arrive(p.frame)
	}
}
