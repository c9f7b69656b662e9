package kgox

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// tapLog claims the requests of group "g" and keeps their outcomes.
type tapLog struct {
	assignor string // replaces the requested one
	outcomes []GroupResponse
}

func (l *tapLog) Claim(r *GroupRequest) bool {
	if r.Heartbeat != nil && l.assignor != "" {
		r.Heartbeat.ServerAssignor, r.Modified = &l.assignor, true
	}
	return r.Group == "g"
}
func (l *tapLog) Written(*GroupRequest, error) {}
func (l *tapLog) Finished(_ *GroupRequest, resp GroupResponse) {
	l.outcomes = append(l.outcomes, resp)
}

func requestFrame(req kmsg.Request, correlation int32) []byte {
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("test")).AppendRequest(nil, req, correlation)
}

func responseFrame(resp kmsg.Response, correlation int32) []byte {
	frame := binary.BigEndian.AppendUint32(make([]byte, 4), uint32(correlation))
	if resp.IsFlexible() {
		frame = append(frame, 0)
	}
	frame = resp.AppendTo(frame)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return frame
}

func heartbeatFrame(group string, correlation int32) []byte {
	return requestFrame(&kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: group, MemberID: "me", MemberEpoch: 1}, correlation)
}

func TestTapDecodesOwnResponsesAtAnySplit(t *testing.T) {
	success := &kmsg.ConsumerGroupHeartbeatResponse{Version: 1, MemberEpoch: 1, HeartbeatIntervalMillis: 5000}
	exchanges := []struct{ request, response []byte }{
		{heartbeatFrame("other", 0), responseFrame(success, 0)},
		{heartbeatFrame("g", 1), responseFrame(&kmsg.ConsumerGroupHeartbeatResponse{Version: 1, ErrorCode: kerr.CoordinatorNotAvailable.Code, ErrorMessage: new("try again")}, 1)},
		{requestFrame(kmsg.NewPtrMetadataRequest(), 2), responseFrame(kmsg.NewPtrMetadataResponse(), 2)},
		{heartbeatFrame("g", 3), responseFrame(success, 3)},
		{requestFrame(&kmsg.JoinGroupRequest{Version: 5, Group: "g"}, 4), responseFrame(&kmsg.JoinGroupResponse{Version: 5, ErrorCode: kerr.NotCoordinator.Code}, 4)},
		{requestFrame(&kmsg.SyncGroupRequest{Version: 5, Group: "g"}, 5), responseFrame(&kmsg.SyncGroupResponse{Version: 5, MemberAssignment: make([]byte, maxClassicResponse)}, 5)},
		{heartbeatFrame("g", 6), responseFrame(&kmsg.ConsumerGroupHeartbeatResponse{Version: 1, MemberEpoch: -1}, 6)},
		{heartbeatFrame("g", 7), responseFrame(success, 7)[:12]}, // the connection fails here
	}
	for _, size := range []int{1, 2, 3, 7, 8, 9, 100, 1 << 20} {
		log := new(tapLog)
		tap := &groupTap{observer: log}
		var stream []byte
		for _, e := range exchanges {
			var out bytes.Buffer
			if n, err := tap.write(&out, e.request); n != len(e.request) || err != nil || !bytes.Equal(out.Bytes(), e.request) {
				t.Fatalf("wrote %x (%d, %v), want %x", out.Bytes(), n, err, e.request)
			}
			stream = append(stream, e.response...)
		}
		for chunk := range slices.Chunk(stream, size) {
			tap.read(chunk)
		}
		tap.fail(io.EOF)
		tap.fail(net.ErrClosed)
		want := []GroupResponse{{Refusal: kerr.CoordinatorNotAvailable}, {Heartbeat: success}, {Refusal: kerr.NotCoordinator}, {}, {Failure: errNegativeEpoch}, {Failure: io.EOF}}
		if !slices.EqualFunc(log.outcomes, want, func(got, want GroupResponse) bool {
			return errors.Is(got.Failure, want.Failure) && errors.Is(got.Refusal, want.Refusal) && (got.Heartbeat == nil) == (want.Heartbeat == nil)
		}) {
			t.Errorf("in reads of %d bytes: got %v, want %v", size, log.outcomes, want)
		}
	}
}

func TestTapDoesNotBufferAnOversizedResponse(t *testing.T) {
	log := new(tapLog)
	tap := &groupTap{observer: log}
	_, _ = tap.write(io.Discard, heartbeatFrame("g", 1))
	tap.read([]byte{0xff, 0xff, 0xff, 0xff, 0, 0, 0, 1})
	tap.read(make([]byte, 1<<10))
	if len(log.outcomes) != 1 || log.outcomes[0].Failure == nil || len(tap.body) > 0 {
		t.Errorf("got %v with %d bytes buffered, want one failure and none", log.outcomes, len(tap.body))
	}
}

func TestTapWritesAModifiedHeartbeat(t *testing.T) {
	req := &kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: "g", ServerAssignor: new("uniform")}
	frame := requestFrame(req, 1)
	var out bytes.Buffer
	n, err := (&groupTap{observer: &tapLog{assignor: "range"}}).write(&out, frame)
	req.ServerAssignor = new("range")
	if want := requestFrame(req, 1); n != len(frame) || err != nil || !bytes.Equal(out.Bytes(), want) {
		t.Errorf("wrote %x and returned %d, %v; want %x and %d", out.Bytes(), n, err, want, len(frame))
	}
}

// fetchThroughTap returns a function that passes a fetch of 1 MiB through a tap in reads of 64 KiB.
func fetchThroughTap() func() {
	tap := &groupTap{observer: new(tapLog)}
	request, response := requestFrame(kmsg.NewPtrFetchRequest(), 1), make([]byte, 1<<20)
	binary.BigEndian.PutUint32(response, uint32(len(response)-4))
	return func() {
		_, _ = tap.write(io.Discard, request)
		for at := 0; at < len(response); at += 64 << 10 {
			tap.read(response[at : at+64<<10])
		}
	}
}

func TestTapAllocatesNothingForAFetch(t *testing.T) {
	if n := testing.AllocsPerRun(100, fetchThroughTap()); n != 0 {
		t.Errorf("got %v allocations per fetch, want 0", n)
	}
}

func BenchmarkTapFetch(b *testing.B) {
	fetch := fetchThroughTap()
	for b.Loop() {
		fetch()
	}
}

// Any bytes pass unchanged, a request finishes at most once, and the outcome does not depend on how
// the response is split.
func FuzzTap(f *testing.F) {
	f.Add(heartbeatFrame("g", 1), responseFrame(&kmsg.ConsumerGroupHeartbeatResponse{Version: 1, Assignment: new(kmsg.ConsumerGroupHeartbeatResponseAssignment)}, 1), uint8(3))
	for _, version := range []int16{0, 4} {
		for _, req := range []kmsg.Request{&kmsg.JoinGroupRequest{Group: "g"}, &kmsg.SyncGroupRequest{Group: "g"}, &kmsg.HeartbeatRequest{Group: "g"}, &kmsg.LeaveGroupRequest{Group: "g"}, &kmsg.OffsetCommitRequest{Group: "g"}} {
			req.SetVersion(version)
			f.Add(requestFrame(req, 1), responseFrame(req.ResponseKind(), 1), uint8(0))
		}
	}
	f.Fuzz(func(t *testing.T, request, response []byte, split uint8) {
		run := func(size int) []GroupResponse {
			log := new(tapLog)
			tap := &groupTap{observer: log}
			var out bytes.Buffer
			if n, err := tap.write(&out, request); n != len(request) || err != nil || !bytes.Equal(out.Bytes(), request) {
				t.Fatalf("wrote %x (%d, %v), want %x", out.Bytes(), n, err, request)
			}
			read := slices.Clone(response)
			for chunk := range slices.Chunk(read, size) {
				tap.read(chunk)
			}
			tap.fail(io.EOF)
			if !bytes.Equal(read, response) || len(log.outcomes) > 1 {
				t.Fatalf("read %x with outcomes %v, want %x and at most one", read, log.outcomes, response)
			}
			return log.outcomes
		}
		whole, parts := run(len(response)+1), run(int(split)+1)
		if !slices.EqualFunc(whole, parts, func(a, b GroupResponse) bool {
			return (a.Failure == nil) == (b.Failure == nil) && a.Refusal == b.Refusal && (a.Heartbeat == nil) == (b.Heartbeat == nil)
		}) {
			t.Errorf("got %v in parts, want %v as in one read", parts, whole)
		}
	})
}
