package member

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A groupTap observes a member's group requests and their responses on one connection, above TLS.
// kgo's hooks report neither the group of a request nor the content of a response. All other
// traffic passes through without being copied.
type groupTap struct {
	broker   kgo.BrokerMetadata
	observer groupObserver

	mu      sync.Mutex
	pending []*groupRequest // awaiting a response

	// The response being read. Only read uses these fields.
	header    [8]byte // size and correlation id
	headerLen int
	remaining int64         // bytes after the header
	request   *groupRequest // nil if the response is skipped
	body      []byte
}

// A groupObserver receives the events of a groupTap, on kgo's goroutines.
type groupObserver interface {
	// claim reports whether a request that is about to be written is the member's own. Only those are
	// passed to the other methods.
	claim(*groupRequest) bool
	// written is called before kgo's Write returns.
	written(r *groupRequest, err error)
	// finished is called once, before kgo gets the response or the error, and possibly before written.
	finished(*groupRequest, groupResponse)
}

// A groupRequest is a JoinGroup, SyncGroup, Heartbeat, LeaveGroup or ConsumerGroupHeartbeat.
type groupRequest struct {
	key         kmsg.Key
	version     int16
	correlation int32
	group       string
	broker      kgo.BrokerMetadata
	sent        time.Time // just before the write

	heartbeat *kmsg.ConsumerGroupHeartbeatRequest // nil for other keys
	leave     *kmsg.LeaveGroupRequest             // nil for other keys
	modified  bool                                // set by claim if it changed heartbeat
}

// A groupResponse is the outcome of a groupRequest. At most one of its fields is set.
type groupResponse struct {
	failure   error                                // no valid response arrived
	refusal   error                                // the response's error code
	heartbeat *kmsg.ConsumerGroupHeartbeatResponse // a successful KIP-848 heartbeat
}

// Responses above these sizes are not buffered. A classic response is read only for its error code,
// and one with an error is short.
const (
	maxHeartbeatResponse = 16 << 20
	maxClassicResponse   = 4 << 10
)

// write writes a frame to conn. It relies on kgo writing one whole request per call.
func (t *groupTap) write(conn io.Writer, frame []byte) (int, error) {
	r, bodyAt := parseGroupRequest(frame)
	if r == nil {
		return conn.Write(frame)
	}
	r.broker, r.sent = t.broker, time.Now()
	if !t.observer.claim(r) {
		return conn.Write(frame)
	}
	out := frame
	if r.modified {
		out = r.heartbeat.AppendTo(slices.Clone(frame[:bodyAt]))
		binary.BigEndian.PutUint32(out, uint32(len(out)-4))
	}
	t.mu.Lock()
	t.pending = append(t.pending, r)
	t.mu.Unlock()
	n, err := conn.Write(out)
	t.observer.written(r, err)
	if err != nil {
		t.finish(r, groupResponse{failure: err})
		return min(n, len(frame)), err
	}
	return len(frame), nil
}

// parseGroupRequest returns the group request in frame and the offset of its body, or nil.
func parseGroupRequest(frame []byte) (_ *groupRequest, bodyAt int) {
	if len(frame) < 6 || int(binary.BigEndian.Uint32(frame)) != len(frame)-4 {
		return nil, 0
	}
	key := kmsg.Key(binary.BigEndian.Uint16(frame[4:]))
	if !isMembershipRequest(key) && key != kmsg.LeaveGroup {
		return nil, 0
	}
	b := kbin.Reader{Src: frame[6:]}
	r := &groupRequest{key: key, version: b.Int16(), correlation: b.Int32()}
	req := key.Request()
	req.SetVersion(r.version)
	b.NullableString() // client id
	if req.IsFlexible() {
		kmsg.SkipTags(&b)
	}
	body := b.Src
	if req.IsFlexible() {
		r.group = b.CompactString()
	} else {
		r.group = b.String()
	}
	r.heartbeat, _ = req.(*kmsg.ConsumerGroupHeartbeatRequest)
	r.leave, _ = req.(*kmsg.LeaveGroupRequest)
	if !b.Ok() || (r.heartbeat != nil || r.leave != nil) && req.ReadFrom(body) != nil {
		return nil, 0
	}
	return r, len(frame) - len(body)
}

// read takes the next bytes that the broker sent, split anywhere.
func (t *groupTap) read(p []byte) {
	for len(p) > 0 {
		if t.headerLen < len(t.header) {
			n := copy(t.header[t.headerLen:], p)
			if p, t.headerLen = p[n:], t.headerLen+n; t.headerLen < len(t.header) {
				return
			}
			t.beginResponse()
		}
		n := min(int64(len(p)), t.remaining)
		if t.request != nil {
			t.body = append(t.body, p[:n]...)
		}
		if p, t.remaining = p[n:], t.remaining-n; t.remaining > 0 {
			return
		}
		if t.request != nil {
			t.finish(t.request, t.request.decode(t.body))
		}
		t.headerLen, t.request, t.body = 0, nil, nil
	}
}

// beginResponse decides from a complete header whether to buffer the response.
func (t *groupTap) beginResponse() {
	t.remaining = max(0, int64(binary.BigEndian.Uint32(t.header[:]))-4)
	r := t.awaiting(int32(binary.BigEndian.Uint32(t.header[4:])))
	switch {
	case r == nil:
	case r.heartbeat == nil && t.remaining > maxClassicResponse:
		t.finish(r, groupResponse{})
	case t.remaining > maxHeartbeatResponse:
		t.finish(r, groupResponse{failure: fmt.Errorf("a heartbeat response of %d bytes is too large", t.remaining)})
	default:
		t.request = r
	}
}

func (t *groupTap) awaiting(correlation int32) *groupRequest {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range t.pending {
		if r.correlation == correlation {
			return r
		}
	}
	return nil
}

// errNegativeEpoch marks a response that kgo ignores.
var errNegativeEpoch = errors.New("a heartbeat response has a negative member epoch")

// decode decodes the response to r from the bytes after its correlation id.
func (r *groupRequest) decode(body []byte) groupResponse {
	resp := r.key.Response()
	resp.SetVersion(r.version)
	b := kbin.Reader{Src: body}
	if resp.IsFlexible() {
		kmsg.SkipTags(&b)
	}
	if err := errors.Join(b.Complete(), resp.ReadFrom(b.Src)); err != nil {
		return groupResponse{failure: err}
	}
	var code int16
	switch resp := resp.(type) {
	case *kmsg.ConsumerGroupHeartbeatResponse:
		if code = resp.ErrorCode; code != 0 {
			break
		}
		if resp.MemberEpoch < 0 && r.heartbeat.MemberEpoch >= 0 {
			return groupResponse{failure: errNegativeEpoch}
		}
		return groupResponse{heartbeat: resp}
	case *kmsg.JoinGroupResponse:
		code = resp.ErrorCode
	case *kmsg.SyncGroupResponse:
		code = resp.ErrorCode
	case *kmsg.HeartbeatResponse:
		code = resp.ErrorCode
	case *kmsg.LeaveGroupResponse:
		code = resp.ErrorCode
	}
	return groupResponse{refusal: kerr.ErrorForCode(code)}
}

// finish reports the outcome of r, unless that was done.
func (t *groupTap) finish(r *groupRequest, resp groupResponse) {
	t.mu.Lock()
	i := slices.Index(t.pending, r)
	if i >= 0 {
		t.pending = slices.Delete(t.pending, i, i+1)
	}
	t.mu.Unlock()
	if i >= 0 {
		t.observer.finished(r, resp)
	}
}

// fail finishes all pending requests because the connection is unusable.
func (t *groupTap) fail(err error) {
	t.mu.Lock()
	pending := t.pending
	t.pending = nil
	t.mu.Unlock()
	for _, r := range pending {
		t.observer.finished(r, groupResponse{failure: err})
	}
}
