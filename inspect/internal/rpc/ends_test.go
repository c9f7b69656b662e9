package rpc

import (
	"sync/atomic"
	"testing"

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
