package playground

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxFrame is Kafka's default socket.request.max.bytes.
const maxFrame = 100 << 20

// errUnreachable has the type of a refused TCP connection, after which clients refresh their metadata
// and retry.
var errUnreachable = &net.OpError{Op: "dial", Net: "tcp", Err: errors.New("connection refused")}

// An endpoint is the address that a broker advertises.
type endpoint struct {
	host string
	port int32
}

func (p endpoint) String() string { return net.JoinHostPort(p.host, strconv.Itoa(int(p.port))) }

// A host is a machine on which a client runs.
type host struct{ cut bool } // under the engine's lock

// A connection links a client to kfake through the proxy of one broker.
type connection struct {
	host         *host
	broker       int32
	client, fake net.Conn
	gone         chan struct{} // closed on disconnect
}

// Dial connects to one of [Engine.Seeds], or to an address that the cluster advertises.
func (e *Engine) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	if e.real != nil {
		return e.real.dial(ctx, "tcp", address)
	}
	return e.dial(ctx, &host{}, address)
}

func (e *Engine) dial(ctx context.Context, h *host, address string) (net.Conn, error) {
	if e.real != nil {
		conn, err := e.real.dial(ctx, "tcp", address)
		if err != nil {
			return nil, err
		}
		e.mu.Lock()
		defer e.mu.Unlock()
		if h.cut {
			conn.Close()
			return nil, errUnreachable
		}
		e.connections[&connection{host: h, client: conn, fake: conn, gone: make(chan struct{})}] = struct{}{}
		return conn, nil
	}
	for id, at := range e.endpoints {
		if at.String() == address {
			client, end := net.Pipe()
			if err := e.attach(ctx, h, id, end); err != nil {
				return nil, err
			}
			return client, nil
		}
	}
	return nil, fmt.Errorf("no broker has the address %s", address)
}

// attach serves a client's connection as the given broker.
func (e *Engine) attach(ctx context.Context, h *host, broker int32, client net.Conn) error {
	fake, err := e.network.DialContext(ctx, "tcp", e.fake.ListenAddrs()[0])
	if err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if h.cut || e.conditions[broker] != Up {
		fake.Close()
		return errUnreachable
	}
	c := &connection{host: h, broker: broker, client: client, fake: fake, gone: make(chan struct{})}
	e.connections[c] = struct{}{}
	go e.serve(c)
	return nil
}

// disconnect closes the connections that match.
func (e *Engine) disconnect(match func(*connection) bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for c := range e.connections {
		if match(c) {
			delete(e.connections, c)
			close(c.gone)
			c.client.Close()
			c.fake.Close()
		}
	}
}

// serve handles requests in order, as a broker does.
func (e *Engine) serve(c *connection) {
	defer e.disconnect(func(other *connection) bool { return other == c })
	for {
		frame, err := readFrame(c.client)
		if err != nil {
			return
		}
		if err := e.handle(c, frame); err != nil {
			return
		}
	}
}

// A call is a request in flight: its connection and its header.
type call struct {
	*connection
	correlation int32
	clientID    string
}

// handle decodes a request and writes its response to the client.
func (e *Engine) handle(conn *connection, frame []byte) error {
	reader := kbin.Reader{Src: frame[4:]}
	key, version := reader.Int16(), reader.Int16()
	c := call{connection: conn, correlation: reader.Int32()}
	if id := reader.NullableString(); id != nil {
		c.clientID = *id
	}
	request := kmsg.RequestForKey(key)
	if request == nil || version < 0 || version > request.MaxVersion() {
		return fmt.Errorf("unsupported request %d, version %d", key, version)
	}
	request.SetVersion(version)
	if request.IsFlexible() {
		kmsg.SkipTags(&reader)
	}
	if err := request.ReadFrom(reader.Src); err != nil {
		return err
	}
	if produce, ok := request.(*kmsg.ProduceRequest); ok && produce.Acks == 0 { // it has no response
		_, err := c.fake.Write(frame)
		return err
	}
	response, err := e.respond(c, request)
	if err != nil {
		return err
	}
	frame = binary.BigEndian.AppendUint32(make([]byte, 4, 64), uint32(c.correlation))
	if hasHeaderTags(response) {
		frame = append(frame, 0)
	}
	frame = response.AppendTo(frame)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	_, err = c.client.Write(frame)
	return err
}

// respond returns kfake's response, corrected wherever it depends on an election.
func (e *Engine) respond(c call, request kmsg.Request) (kmsg.Response, error) {
	if refusal := e.notCoordinator(c.broker, request); refusal != nil {
		return refusal, nil
	}
	switch request := request.(type) {
	case *kmsg.DescribeQuorumRequest:
		return e.describeQuorum(request), nil
	case *kmsg.DescribeConfigsRequest:
		return describeConfigs(c, request)
	case *kmsg.JoinGroupRequest:
		return e.joinGroup(c, request)
	case *kmsg.SyncGroupRequest:
		return e.syncGroup(c, request)
	case *kmsg.ApiVersionsRequest:
		request.ClusterID, request.NodeID = nil, -1 // kfake rejects a node ID other than its own
	}
	clearLeaderEpochs(request)
	response, err := c.forward(request)
	if err != nil {
		return nil, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	switch response := response.(type) {
	case *kmsg.ApiVersionsResponse:
		advertiseQuorum(response)
	case *kmsg.MetadataResponse:
		e.correctMetadataLocked(response)
	case *kmsg.DescribeTopicPartitionsResponse:
		e.correctPartitionsLocked(response)
	case *kmsg.DescribeClusterResponse:
		e.correctClusterLocked(request.(*kmsg.DescribeClusterRequest), response)
	case *kmsg.FindCoordinatorResponse:
		e.correctCoordinatorsLocked(request.(*kmsg.FindCoordinatorRequest), response)
	case *kmsg.DescribeGroupsResponse:
		correctHosts(response)
	case *kmsg.ListGroupsResponse:
		e.correctGroupListLocked(c.broker, response)
	}
	return response, nil
}

// forward sends a request to kfake and returns its response.
func (c call) forward(request kmsg.Request) (kmsg.Response, error) {
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID(c.clientID))
	if _, err := c.fake.Write(formatter.AppendRequest(nil, request, c.correlation)); err != nil {
		return nil, err
	}
	frame, err := readFrame(c.fake)
	if err != nil {
		return nil, err
	}
	response, body := request.ResponseKind(), kbin.Reader{Src: frame[8:]}
	if hasHeaderTags(response) {
		kmsg.SkipTags(&body)
	}
	return response, response.ReadFrom(body.Src)
}

func hasHeaderTags(response kmsg.Response) bool {
	return response.IsFlexible() && response.Key() != int16(kmsg.ApiVersions)
}

// readFrame returns a request or response, including its length prefix.
func readFrame(r io.Reader) ([]byte, error) {
	prefix := make([]byte, 4)
	if _, err := io.ReadFull(r, prefix); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(prefix)
	if size < 4 || size > maxFrame {
		return nil, fmt.Errorf("invalid frame size %d", size)
	}
	frame := append(prefix, make([]byte, size)...)
	_, err := io.ReadFull(r, frame[4:])
	return frame, err
}
