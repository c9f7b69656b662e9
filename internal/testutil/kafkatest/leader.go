package kafkatest

import (
	"bytes"
	"encoding/binary"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
)

// A oneLeaderConn corrects kfake's JoinGroup responses. When a group's leader is gone, kfake tells every member
// that it leads, although it elects only one. A repeated JoinGroup returns that one and starts no rebalance, so
// the connection repeats the request of each member that seems to have become the leader.
//
// It needs what kgo does: one Write per request, and a separate connection for JoinGroup and SyncGroup. It does
// nothing under TLS.
type oneLeaderConn struct {
	net.Conn

	mu    sync.Mutex
	joins map[int32]join // without a response, by correlation ID; nil before the first JoinGroup or SyncGroup

	// Only Read uses these fields.
	unread bytes.Buffer
	leader string // the last member that was confirmed; it leads until it leaves the group
}

// A join is a JoinGroup request in flight.
type join struct {
	header  []byte // without the size
	request *kmsg.JoinGroupRequest
}

// Write implements net.Conn.
func (c *oneLeaderConn) Write(p []byte) (int, error) {
	r := kbin.Reader{Src: p}
	size := r.Int32()
	key := kmsg.Key(r.Int16())
	version := r.Int16()
	correlation := r.Int32()
	isJoinOrSync := key == kmsg.JoinGroup || key == kmsg.SyncGroup
	if int(size) != len(p)-4 || !isJoinOrSync {
		return c.Conn.Write(p)
	}
	request := &kmsg.JoinGroupRequest{Version: version}
	r.NullableString() // the client ID
	if request.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	c.mu.Lock()
	if c.joins == nil {
		c.joins = make(map[int32]join)
	}
	if key == kmsg.JoinGroup && request.ReadFrom(bytes.Clone(r.Src)) == nil {
		c.joins[correlation] = join{bytes.Clone(p[4 : len(p)-len(r.Src)]), request}
	}
	c.mu.Unlock()
	return c.Conn.Write(p)
}

// Read implements net.Conn.
func (c *oneLeaderConn) Read(p []byte) (int, error) {
	c.mu.Lock()
	joined := c.joins != nil
	c.mu.Unlock()
	if !joined {
		return c.Conn.Read(p)
	}
	if c.unread.Len() == 0 {
		frame, err := c.nextResponse()
		if err != nil {
			return 0, err
		}
		_ = greynet.WriteFrame(&c.unread, frame) // a Buffer does not fail
	}
	return c.unread.Read(p)
}

func (c *oneLeaderConn) nextResponse() ([]byte, error) {
	for doubted := int32(-1); ; {
		frame, err := greynet.ReadFrame(c.Conn)
		if err != nil {
			return nil, err
		}
		correlation, body := int32(binary.BigEndian.Uint32(frame)), kbin.Reader{Src: frame[4:]}
		c.mu.Lock()
		j, isJoin := c.joins[correlation]
		delete(c.joins, correlation)
		c.mu.Unlock()
		if !isJoin {
			return frame, nil
		}
		response := &kmsg.JoinGroupResponse{Version: j.request.Version}
		if response.IsFlexible() {
			kmsg.SkipTags(&body)
		}
		if response.ReadFrom(body.Src) != nil || response.ErrorCode != 0 || response.LeaderID != response.MemberID {
			return frame, nil
		}
		if response.LeaderID == c.leader || response.Generation == doubted || len(response.Members) <= 1 || response.SkipAssignment {
			c.leader = response.LeaderID
			return frame, nil
		}
		doubted, j.request.MemberID = response.Generation, response.MemberID
		if err := greynet.WriteFrame(c, j.request.AppendTo(j.header)); err != nil {
			return nil, err
		}
	}
}
