package simulate

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/greynet"
)

// A kfakeConnection serves the requests that the JVM does not. ApiVersions and FindCoordinator, the most frequent
// requests of clients that reconnect often, bypass kfake.
type kfakeConnection struct {
	c      *Cluster
	broker int32
	conn   net.Conn // nil until it is needed
	in     *bufio.Reader
}

// request returns nil if the cluster closes first.
func (k *kfakeConnection) request(frame []byte) []byte {
	key, version := kmsg.Key(binary.BigEndian.Uint16(frame)), int16(binary.BigEndian.Uint16(frame[2:]))
	switch key {
	case kmsg.FindCoordinator:
		if response := k.c.findCoordinator(frame); response != nil {
			return response
		}
	case kmsg.ApiVersions:
		k.c.mu.Lock()
		known := k.c.versions[version]
		k.c.mu.Unlock()
		if known != nil {
			return append(append(make([]byte, 0, len(known)), frame[4:8]...), known[4:]...)
		}
	}
	response := k.roundTrip(frame)
	if key == kmsg.Metadata && response != nil {
		response = k.c.spreadRacks(frame, response, version)
		return k.c.hideFenced(frame, response, version)
	}
	if key == kmsg.OffsetForLeaderEpoch && response != nil {
		return k.c.endLastEpoch(frame, response, version)
	}
	if key == kmsg.ApiVersions && response != nil {
		k.c.mu.Lock()
		k.c.versions[version] = response
		k.c.mu.Unlock()
	}
	return response
}

// endLastEpoch corrects an OffsetForLeaderEpoch response from a new leader that has written nothing yet.
// Kafka returns the log end offset. kfake returns an undefined offset, which kgo reports as data loss.
func (c *Cluster) endLastEpoch(request, frame []byte, version int16) []byte {
	asked, response := kmsg.NewPtrOffsetForLeaderEpochRequest(), &kmsg.OffsetForLeaderEpochResponse{Version: version}
	if err := errors.Join(readRequest(request, asked), readResponse(frame, response)); err != nil {
		c.t.Fatalf("%v", err)
	}
	epochs := make(map[kgox.TopicPartition]int32)
	for _, topic := range asked.Topics {
		for _, p := range topic.Partitions {
			epochs[kgox.TP(topic.Topic, p.Partition)] = p.LeaderEpoch
		}
	}
	for _, topic := range response.Topics {
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			epoch, info := epochs[kgox.TP(topic.Topic, p.Partition)], c.PartitionInfo(topic.Topic, p.Partition)
			if p.ErrorCode == 0 && p.EndOffset < 0 && info != nil && epoch < info.Epoch {
				p.LeaderEpoch, p.EndOffset = epoch, info.HighWatermark
			}
		}
	}
	return appendResponse(request, response)
}

func (k *kfakeConnection) roundTrip(frame []byte) []byte {
	if k.conn == nil {
		var err error
		if k.conn, err = k.c.network.DialContext(context.Background(), "tcp", address(k.broker)); err != nil {
			return nil
		}
		k.in = bufio.NewReader(k.conn)
	}
	if greynet.WriteFrame(k.conn, frame) != nil {
		return nil
	}
	response, _ := greynet.ReadFrame(k.in)
	return response
}

func (k *kfakeConnection) close() {
	if k.conn != nil {
		k.conn.Close()
	}
}

// readRequest reads a request as kgo sends it, without its size.
func readRequest(frame []byte, request kmsg.Request) error {
	request.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
	// The header has the key, version, correlation ID, client ID and tags. kgo sends no tags.
	body := frame[10+max(0, int16(binary.BigEndian.Uint16(frame[8:]))):]
	if request.IsFlexible() {
		body = body[1:]
	}
	if err := request.ReadFrom(body); err != nil {
		return fmt.Errorf("cannot decode a request with key %d: %w", request.Key(), err)
	}
	return nil
}

// appendResponse encodes the response to a request frame, without its size.
func appendResponse(request []byte, response kmsg.Response) []byte {
	frame := append([]byte(nil), request[4:8]...) // the correlation id
	if response.IsFlexible() {
		frame = append(frame, 0)
	}
	return response.AppendTo(frame)
}

// readResponse reads the response to a request, without its size.
func readResponse(frame []byte, response kmsg.Response) error {
	body := frame[4:]
	if response.IsFlexible() {
		body = body[1:]
	}
	if err := response.ReadFrom(body); err != nil {
		return fmt.Errorf("cannot decode a response with key %d: %w", response.Key(), err)
	}
	return nil
}
