package simulate

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
)

const (
	roundTrip   = 2 * time.Millisecond // of a healthy network
	dialTimeout = 3 * time.Second
)

// A Host is a machine on which clients run. Its link injects network faults.
type Host struct {
	*greynet.Link
	Name     string
	rejected greynet.Gate  // see RejectWrites
	joins    greynet.Gate  // see DelayJoins
	logins   greynet.Gate  // see RefuseLogins
	skew     time.Duration // how far its wall clock is ahead; see useClock
	c        *Cluster
	alive    context.Context // canceled by Kill
	kill     context.CancelFunc
}

// Host returns a new machine. Its name appears in the log, and is the client ID of its clients.
func (c *Cluster) Host(name string) *Host {
	h := &Host{Name: name, c: c}
	h.Link = greynet.New(h.accept)
	h.SetLatency(roundTrip, 0)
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
	h.Stall(d)
}

// DelayCommit delays the host's next OffsetCommit, and its connection, for d. New connections overtake it.
func (h *Host) DelayCommit(d time.Duration) {
	until := time.Now().Add(d)
	h.OnRequest(func(conn *greynet.Conn, key kmsg.Key) {
		if key == kmsg.OffsetCommit {
			h.OnRequest(nil)
			conn.Up.Hold(time.Until(until))
			conn.Up.Wait(conn.Broken())
		}
	})
}

// DelayJoins delays the host's JoinGroup requests for d. Its heartbeats use another connection, and arrive.
func (h *Host) DelayJoins(d time.Duration) { h.joins.Hold(d) }

// RefuseLogins fails the host's SASL logins for d. Its open connections keep working.
func (h *Host) RefuseLogins(d time.Duration) {
	h.c.t.Logf("%s cannot log in for %s", h.Name, d)
	h.logins.Hold(d)
}

// login responds to a request of SASL/PLAIN, and accepts any password.
func (h *Host) login(request []byte) []byte {
	req := keyOf(request).Request()
	if err := readRequest(request, req); err != nil {
		h.c.t.Errorf("%s: %v", h.Name, err)
		return nil
	}
	resp := req.ResponseKind()
	if result, ok := resp.(*kmsg.SASLAuthenticateResponse); ok && h.logins.Holds() {
		result.ErrorCode = kerr.SaslAuthenticationFailed.Code
	}
	header := slices.Clone(request[4:8]) // the correlation ID
	if resp.IsFlexible() {
		header = append(header, 0)
	}
	return resp.AppendTo(header)
}

// Heal ends all delays and rejections, and resets dropped connections.
func (h *Host) Heal() {
	h.Up.Release()
	h.Down.Release()
	h.SetLatency(roundTrip, 0)
	h.SetBandwidth(0)
	for _, address := range h.c.addrs {
		h.Slow(address, 0)
	}
	h.rejected.Release()
	h.joins.Release()
	h.logins.Release()
	for _, conn := range h.Conns() {
		conn.Up.Release()
		if conn.Dropped() {
			conn.Reset()
		}
	}
}

// Break closes all connections of the host. Data in flight is lost.
func (h *Host) Break() {
	for _, conn := range h.Conns() {
		conn.Break()
	}
}

// Kill simulates SIGKILL for the host's processes. Their connections close, they cannot reconnect, and the
// overlap checks treat their handlers and Lead as stopped. Close the members to free their resources.
func (h *Host) Kill() {
	h.c.t.Logf("%s is killed", h.Name)
	h.kill()
	h.Close()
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
	for _, h := range c.allHosts() {
		for _, conn := range h.Conns() {
			if conn.Address == address(broker) {
				conn.Break()
			}
		}
	}
}

func (h *Host) dial(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return h.Dial(ctx, network, address)
}

// accept returns the broker's end of a new connection.
func (h *Host) accept(ctx context.Context, conn *greynet.Conn) (greynet.Broker, error) {
	if h.killed() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	broker, err := brokerAt(conn.Address)
	if err != nil {
		return nil, err
	}
	return &connection{h: h, conn: conn, kfake: kfakeConnection{c: h.c, broker: broker}}, nil
}

// address returns the address that Metadata responses give for a broker.
func address(broker int32) string { return fmt.Sprint("localhost:", firstPort+broker) }

func brokerAt(address string) (int32, error) {
	port, err := strconv.Atoi(address[strings.LastIndex(address, ":")+1:])
	return int32(port - firstPort), err
}

// A connection is the broker's end of a host's connection.
type connection struct {
	h     *Host
	conn  *greynet.Conn
	kfake kfakeConnection
}

// Serve implements [greynet.Broker].
func (c *connection) Serve(request []byte) (response []byte) {
	h := c.h
	broker := c.kfake.broker
	broken := c.conn.Broken()
	if keyOf(request) == kmsg.JoinGroup && h.joins.Holds() && !(h.joins.Wait(broken) && h.Up.Wait(broken)) {
		return nil
	}
	if !h.c.awaitRunning(broker, broken) {
		return nil
	}
	switch {
	case isCoordinated(request):
		response = h.c.coordinate(h.Name, broker, request)
	case keyOf(request) == kmsg.SASLHandshake || keyOf(request) == kmsg.SASLAuthenticate:
		response = h.login(request)
	case keyOf(request) == kmsg.Produce:
		response = h.produce(&c.kfake, request)
	default:
		response = c.kfake.request(request)
	}
	if response == nil || !h.c.awaitRunning(broker, broken) {
		return nil
	}
	return response
}

// Close implements [greynet.Broker].
func (c *connection) Close() { c.kfake.close() }
