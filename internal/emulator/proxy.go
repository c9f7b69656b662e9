package emulator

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

// ErrRefused is the error for dialing a stopped broker. It has the type of a refused TCP connection,
// after which clients refresh their metadata and retry.
var ErrRefused = &net.OpError{Op: "dial", Net: "tcp", Err: errors.New("connection refused")}

// An endpoint is the address that a broker advertises.
type endpoint struct {
	host string
	port int32
}

func (p endpoint) String() string { return net.JoinHostPort(p.host, strconv.Itoa(int(p.port))) }

// A connection links a client to kfake through the proxy of one broker.
type connection struct {
	broker       int32
	client, fake net.Conn
	gone         chan struct{} // closed on disconnect
}

// Dial connects to one of [Cluster.Seeds], or to an address that the cluster advertises.
func (c *Cluster) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	for id, at := range c.endpoints {
		if at.String() == address {
			client, end := net.Pipe()
			if err := c.attach(ctx, id, end); err != nil {
				return nil, err
			}
			return client, nil
		}
	}
	return nil, fmt.Errorf("no broker has the address %s", address)
}

func (c *Cluster) accept(broker int32, listener net.Listener) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		if err := c.attach(context.Background(), broker, client); err != nil {
			client.Close()
		}
	}
}

// attach serves a client's connection as the given broker.
func (c *Cluster) attach(ctx context.Context, broker int32, client net.Conn) error {
	fake, err := c.network.DialContext(ctx, "tcp", c.fake.ListenAddrs()[0])
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, stopped := c.stopped[broker]; stopped {
		fake.Close()
		return ErrRefused
	}
	conn := &connection{broker: broker, client: client, fake: fake, gone: make(chan struct{})}
	c.connections[conn] = struct{}{}
	go c.serve(conn)
	return nil
}

// disconnect closes the connections that match.
func (c *Cluster) disconnect(match func(*connection) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for conn := range c.connections {
		if match(conn) {
			delete(c.connections, conn)
			close(conn.gone)
			conn.client.Close()
			conn.fake.Close()
		}
	}
}

// serve handles requests in order, as a broker does.
func (c *Cluster) serve(conn *connection) {
	defer c.disconnect(func(other *connection) bool { return other == conn })
	for {
		frame, err := readFrame(conn.client)
		if err != nil {
			return
		}
		if err := c.handle(conn, frame); err != nil {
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
func (c *Cluster) handle(source *connection, frame []byte) error {
	reader := kbin.Reader{Src: frame[4:]}
	key, version := reader.Int16(), reader.Int16()
	conn := call{connection: source, correlation: reader.Int32()}
	if id := reader.NullableString(); id != nil {
		conn.clientID = *id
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
		_, err := conn.fake.Write(frame)
		return err
	}
	response, err := c.respond(conn, request)
	if err != nil {
		return err
	}
	frame = binary.BigEndian.AppendUint32(make([]byte, 4, 64), uint32(conn.correlation))
	if hasHeaderTags(response) {
		frame = append(frame, 0)
	}
	frame = response.AppendTo(frame)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	_, err = conn.client.Write(frame)
	return err
}

// respond returns kfake's response, corrected wherever it depends on an election.
func (c *Cluster) respond(conn call, request kmsg.Request) (kmsg.Response, error) {
	if refusal := c.notCoordinator(conn.broker, request); refusal != nil {
		return refusal, nil
	}
	switch request := request.(type) {
	case *kmsg.DescribeQuorumRequest:
		return c.describeQuorum(request), nil
	case *kmsg.DescribeConfigsRequest:
		return describeConfigs(conn, request)
	case *kmsg.JoinGroupRequest:
		return c.joinGroup(conn, request)
	case *kmsg.SyncGroupRequest:
		return c.syncGroup(conn, request)
	case *kmsg.CreateTopicsRequest:
		c.reduceReplicas(request)
	case *kmsg.ApiVersionsRequest:
		request.ClusterID, request.NodeID = nil, -1 // kfake rejects a node ID other than its own
	}
	clearLeaderEpochs(request)
	response, err := conn.forward(request)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch response := response.(type) {
	case *kmsg.ApiVersionsResponse:
		advertiseQuorum(response)
	case *kmsg.MetadataResponse:
		c.correctMetadataLocked(response)
	case *kmsg.DescribeTopicPartitionsResponse:
		c.correctPartitionsLocked(response)
	case *kmsg.DescribeClusterResponse:
		c.correctClusterLocked(request.(*kmsg.DescribeClusterRequest), response)
	case *kmsg.FindCoordinatorResponse:
		c.correctCoordinatorsLocked(request.(*kmsg.FindCoordinatorRequest), response)
	case *kmsg.DescribeGroupsResponse:
		correctHosts(response)
	case *kmsg.ListGroupsResponse:
		c.correctGroupListLocked(conn.broker, response)
	}
	return response, nil
}

// reduceReplicas makes the replication factors that are valid for this cluster valid for kfake, which has one broker.
func (c *Cluster) reduceReplicas(request *kmsg.CreateTopicsRequest) {
	for i, topic := range request.Topics {
		if int32(topic.ReplicationFactor) <= c.config.Brokers {
			request.Topics[i].ReplicationFactor = min(topic.ReplicationFactor, 1)
		}
	}
}

// forward sends a request to kfake and returns its response.
func (conn call) forward(request kmsg.Request) (kmsg.Response, error) {
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID(conn.clientID))
	if _, err := conn.fake.Write(formatter.AppendRequest(nil, request, conn.correlation)); err != nil {
		return nil, err
	}
	frame, err := readFrame(conn.fake)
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
