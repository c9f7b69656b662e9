package zk

import (
	"encoding/binary"
	"fmt"
	"net"
	"time"
)

const (
	// minFrame is the size of a response header, and also of the connect
	// response's version, session timeout and session ID.
	minFrame = 16
	// maxFrame is four times ZooKeeper's default limit (jute.maxbuffer).
	maxFrame = 4 << 20
	// minSession and maxSession bound the session timeout that a server may set.
	minSession = 100 * time.Millisecond
	maxSession = 10 * time.Minute
)

// frames validates what a server sends. The client library trusts frame lengths
// and the negotiated session timeout, so a faulty or non-ZooKeeper server could
// make it allocate gigabytes or panic.
type frames struct {
	net.Conn
	// handshakeDeadline bounds the wait for the first frame, so that a hung
	// server leaves time to try another.
	handshakeDeadline time.Time

	first bool   // the first frame is not yet read
	head  []byte // the current frame's length and, for the first frame, its header
	left  int    // unread bytes of the current frame
}

func newFrames(conn net.Conn, handshakeDeadline time.Time) *frames {
	f := &frames{Conn: conn, handshakeDeadline: handshakeDeadline, first: true}
	_ = conn.SetReadDeadline(handshakeDeadline)
	return f
}

// SetReadDeadline never extends the handshake deadline.
func (f *frames) SetReadDeadline(deadline time.Time) error {
	if f.first && (deadline.IsZero() || deadline.After(f.handshakeDeadline)) {
		deadline = f.handshakeDeadline
	}
	return f.Conn.SetReadDeadline(deadline)
}

func (f *frames) Read(p []byte) (int, error) {
	n, err := f.Conn.Read(p)
	for seen := p[:n]; len(seen) > 0; {
		take := len(seen)
		switch {
		case len(f.head) < 4:
			take = min(take, 4-len(f.head))
			f.head = append(f.head, seen[:take]...)
			if len(f.head) < 4 {
				break
			}
			length := binary.BigEndian.Uint32(f.head)
			if length > maxFrame || length < minFrame {
				return 0, fmt.Errorf("not a ZooKeeper server: it sent a frame of %d bytes", length)
			}
			f.left = int(length)
		default:
			take = min(take, f.left)
			if room := 4 + minFrame - len(f.head); f.first && room > 0 {
				f.head = append(f.head, seen[:min(take, room)]...)
				if err := f.checkHandshake(); err != nil {
					return 0, err
				}
			}
			f.left -= take
			if f.left == 0 {
				f.head, f.first = f.head[:0], false
			}
		}
		seen = seen[take:]
	}
	return n, err
}

// checkHandshake validates the session timeout once it has been read. A
// rejected session has none.
func (f *frames) checkHandshake() error {
	if len(f.head) < 4+minFrame {
		return nil
	}
	timeout := time.Duration(int32(binary.BigEndian.Uint32(f.head[8:]))) * time.Millisecond
	rejected := binary.BigEndian.Uint64(f.head[12:]) == 0
	if !rejected && (timeout < minSession || timeout > maxSession) {
		return fmt.Errorf("not a ZooKeeper server: it set a session timeout of %v", timeout)
	}
	return nil
}
