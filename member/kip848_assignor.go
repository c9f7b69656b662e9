package member

import (
	"context"
	"encoding/binary"
	"net"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A rangeAssignor makes a KIP-848 member request the brokers' range assignor, which spreads each
// topic evenly. The uniform assignor only evens out totals, so with retry topics one member may get
// the whole main topic.
//
// kgo requests range only if that is also the first protocol that it offers to a classic group,
// which would make such a group eager. So the name is replaced on the connection.
type rangeAssignor struct {
	unsupported atomic.Bool // the brokers' group.consumer.assignors omits it
}

func (a *rangeAssignor) wrap(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &rangeConn{conn, a}, nil
	}
}

type rangeConn struct {
	net.Conn
	assignor *rangeAssignor
}

// Write relies on kgo writing one whole request per call. Anything else passes unchanged.
func (c *rangeConn) Write(frame []byte) (int, error) {
	rewritten := withRangeAssignor(frame)
	if rewritten == nil || c.assignor.unsupported.Load() {
		return c.Conn.Write(frame)
	}
	n, err := c.Conn.Write(rewritten)
	if err != nil {
		return n, err
	}
	return len(frame), nil
}

// withRangeAssignor returns nil unless frame is a ConsumerGroupHeartbeat that names an assignor.
func withRangeAssignor(frame []byte) []byte {
	// Size, API key, API version, correlation id, and the length of the client id.
	const fixed = 4 + 2 + 2 + 4 + 2
	if len(frame) < fixed || int(binary.BigEndian.Uint32(frame)) != len(frame)-4 || kmsg.Key(binary.BigEndian.Uint16(frame[4:])) != kmsg.ConsumerGroupHeartbeat {
		return nil
	}
	header := fixed + max(0, int(int16(binary.BigEndian.Uint16(frame[fixed-2:])))) + 1 // no tagged fields
	if header > len(frame) || frame[header-1] != 0 {
		return nil
	}
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version = int16(binary.BigEndian.Uint16(frame[6:]))
	if req.ReadFrom(frame[header:]) != nil || req.ServerAssignor == nil {
		return nil
	}
	req.ServerAssignor = new("range")
	rewritten := req.AppendTo(append([]byte(nil), frame[:header]...))
	binary.BigEndian.PutUint32(rewritten, uint32(len(rewritten)-4))
	return rewritten
}
