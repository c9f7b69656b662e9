package kgox

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/fuzztest"
)

// Whatever kgo writes, the tap finds the group and the body, in every version of each request.
func FuzzGroupRequest(f *testing.F) {
	for version := range uint8(10) {
		f.Add(version, "client", "g", "me groupkit.fence=7")
	}
	f.Fuzz(func(t *testing.T, version uint8, client, group, text string) {
		if max(len(client), len(group), len(text)) >= 1<<15 {
			t.Skip("Kafka's strings are shorter")
		}
		topics := []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 7, Metadata: &text}}}}
		for _, req := range []kmsg.Request{
			&kmsg.JoinGroupRequest{Group: group, MemberID: text}, &kmsg.SyncGroupRequest{Group: group, MemberID: text},
			&kmsg.HeartbeatRequest{Group: group, MemberID: text}, &kmsg.LeaveGroupRequest{Group: group, MemberID: text},
			&kmsg.ConsumerGroupHeartbeatRequest{Group: group, MemberID: text}, &kmsg.OffsetCommitRequest{Group: group, Topics: topics},
		} {
			req.SetVersion(int16(version) % (req.MaxVersion() + 1))
			frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID(client)).AppendRequest(nil, req, 5)
			got, bodyAt := parseGroupRequest(frame)
			body := req.AppendTo(nil)
			if got == nil || got.Group != group || got.correlation != 5 || !bytes.Equal(frame[bodyAt:], body) {
				t.Fatalf("got %+v with the body at %d of %x, want %+v", got, bodyAt, frame, req)
			}
			if req.Key() == kmsg.OffsetCommit.Int16() && (got.Commit == nil || !bytes.Equal(got.Commit.AppendTo(nil), body)) {
				t.Errorf("got the commit %+v, want %+v", got.Commit, req)
			}
		}
	})
}

// With several requests in flight, the tap agrees with a reader that has the whole stream.
func FuzzResponseStream(f *testing.F) {
	requests := [][]byte{
		heartbeatFrame("g", 0),
		requestFrame(&kmsg.JoinGroupRequest{Version: 9, Group: "g"}, 1),
		requestFrame(&kmsg.HeartbeatRequest{Version: 3, Group: "g"}, 2),
	}
	f.Add(slices.Concat(
		responseFrame(&kmsg.ConsumerGroupHeartbeatResponse{Version: 1, MemberEpoch: 2, Assignment: new(kmsg.ConsumerGroupHeartbeatResponseAssignment)}, 0),
		responseFrame(kmsg.NewPtrMetadataResponse(), 7),
		responseFrame(&kmsg.JoinGroupResponse{Version: 9, Members: []kmsg.JoinGroupResponseMember{{MemberID: "me"}}}, 1),
		responseFrame(&kmsg.HeartbeatResponse{Version: 3, ErrorCode: kerr.RebalanceInProgress.Code}, 2),
	), uint8(4))
	f.Fuzz(func(t *testing.T, stream []byte, split uint8) {
		if len(stream) > maxClassicResponse {
			t.Skip("larger responses may be skipped")
		}
		log := new(tapLog)
		tap := &groupTap{observer: log}
		pending := map[uint32]*GroupRequest{}
		for i, frame := range requests {
			_, _ = tap.write(io.Discard, frame)
			pending[uint32(i)], _ = parseGroupRequest(frame)
		}
		fuzztest.Bounded(t, len(stream), func() {
			for chunk := range slices.Chunk(stream, int(split)+1) {
				tap.read(chunk)
			}
		})
		tap.fail(errors.New("closed"))
		if len(log.outcomes) != len(requests) {
			t.Fatalf("got the outcomes %v, want one for each of %d requests", log.outcomes, len(requests))
		}
		describe := func(r GroupResponse) string { return fmt.Sprint(r.Failure, r.Refusal, r.Heartbeat != nil) }
		for outcomes := log.outcomes; len(stream) >= 8; {
			end, correlation := 4+max(4, int64(binary.BigEndian.Uint32(stream))), binary.BigEndian.Uint32(stream[4:])
			if end > int64(len(stream)) {
				break
			}
			if r := pending[correlation]; r != nil {
				if got, want := describe(outcomes[0]), describe(r.decode(stream[8:end])); got != want {
					t.Fatalf("got %s for request %d, want %s", got, correlation, want)
				}
				delete(pending, correlation)
				outcomes = outcomes[1:]
			}
			stream = stream[end:]
		}
	})
}
