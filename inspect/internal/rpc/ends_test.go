package rpc

import (
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/internal/testutil/virtualtime"
)

// A record is written after each response, so no order of the requests returns two equal offsets.
func TestLogEndsTellWritesFromTransactions(t *testing.T) {
	for _, isOpen := range []bool{false, true} {
		virtualtime.Test(t, func(t *testing.T) {
			var end atomic.Int64
			respond := func(_ int32, req kmsg.Request) kmsg.Response {
				resp := req.ResponseKind()
				switch resp := resp.(type) {
				case *kmsg.ApiVersionsResponse:
					resp.ApiKeys = scripted.APIKeys()
				case *kmsg.MetadataResponse:
					resp.Brokers = append(resp.Brokers, scripted.Broker(0))
				case *kmsg.ListOffsetsResponse:
					list := req.(*kmsg.ListOffsetsRequest)
					offset := end.Add(1)
					isHeldBack := isOpen && list.IsolationLevel == 1
					if isHeldBack || list.Topics[0].Partitions[0].Timestamp == timestampStart {
						offset = 0
					}
					resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "a", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: offset}}}}
				}
				return resp
			}
			client := scripted.NewClient(t, scripted.Brokers{Count: 1, Respond: respond}.Options(t)...)
			p := PartitionID{Topic: "a"}
			ends, problems := New(client).LogEnds(t.Context(), map[string]*TopicLeaders{"a": {Leaders: []int32{0}}}, []PartitionID{p})
			want := ends[p].End
			if isOpen {
				want = 0
			}
			if ends[p].Stable != want || len(problems) > 0 {
				t.Errorf("open transaction %t: got %+v and %v, want the stable offset %d", isOpen, ends[p], problems, want)
			}
		})
	}
}

func TestLogEndsAfterAFailedRequest(t *testing.T) {
	const closed, notLeader, denied = -1, -2, -3
	for name, test := range map[string]struct {
		ends, stables []int64 // the responses; the last one repeats
		want          LogEnds
	}{
		"an unknown end limits nothing":        {[]int64{denied}, []int64{5}, LogEnds{2, 5, -1}},
		"no request follows a lost one":        {[]int64{closed}, []int64{5}, LogEnds{2, -1, -1}},
		"an earlier stable offset is outdated": {[]int64{notLeader, 9}, []int64{5, denied}, LogEnds{2, -1, 9}},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			var requests [2]atomic.Int32 // by isolation level
			respond := func(_ int32, req kmsg.Request) kmsg.Response {
				resp := req.ResponseKind()
				switch resp := resp.(type) {
				case *kmsg.ApiVersionsResponse:
					resp.ApiKeys = scripted.APIKeys()
				case *kmsg.MetadataResponse:
					resp.Brokers = append(resp.Brokers, scripted.Broker(0))
					resp.Topics = []kmsg.MetadataResponseTopic{{Topic: new("a"), Partitions: []kmsg.MetadataResponseTopicPartition{{}}}}
				case *kmsg.ListOffsetsResponse:
					list := req.(*kmsg.ListOffsetsRequest)
					p := kmsg.ListOffsetsResponseTopicPartition{Offset: 2}
					if list.Topics[0].Partitions[0].Timestamp != timestampStart {
						script := [][]int64{test.ends, test.stables}[list.IsolationLevel]
						number := int(requests[list.IsolationLevel].Add(1))
						p.Offset = script[min(number, len(script))-1]
					}
					switch p.Offset {
					case closed:
						return nil
					case notLeader:
						p.ErrorCode = kerr.NotLeaderForPartition.Code
					case denied:
						p.ErrorCode = kerr.TopicAuthorizationFailed.Code
					}
					resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "a", Partitions: []kmsg.ListOffsetsResponseTopicPartition{p}}}
				}
				return resp
			}
			client := scripted.NewClient(t, append(scripted.Brokers{Count: 1, Respond: respond}.Options(t), kgo.RequestRetries(1))...)
			p := PartitionID{Topic: "a"}
			ends, _ := New(client).LogEnds(t.Context(), map[string]*TopicLeaders{"a": {Leaders: []int32{0}}}, []PartitionID{p})
			got := ends[p]
			if test.ends[0] == closed {
				got.Start = test.want.Start // its request shares the closed connection
			}
			if got != test.want {
				t.Errorf("%s: got %+v, want %+v", name, got, test.want)
			}
		})
	}
}

func TestLogEndsDoNotExceedTheEnd(t *testing.T) {
	if got, want := (LogEnds{7, 8, 5}).upToEnd(), (LogEnds{5, 5, 5}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
