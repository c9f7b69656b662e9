package inspect

import (
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/internal/testutil/virtualtime"
)

// The log starts at offset 10.
func TestLagConfirmsLosses(t *testing.T) {
	subscriber := []Member{{Topics: []string{"a"}}}
	for name, test := range map[string]struct {
		members            []Member
		first, second, end int64
		secondCode         int16
		want               int64
		wantReads          int32
	}{
		"consumed meanwhile":      {members: subscriber, first: 5, second: 10, end: 20, want: 10, wantReads: 1},
		"consumed past the end":   {members: subscriber, first: 5, second: 25, end: 20, want: 20, wantReads: 1},
		"still before the start":  {members: subscriber, first: 5, second: 9, end: 20, want: 5, wantReads: 1},
		"the second read fails":   {members: subscriber, first: 5, second: 15, end: 20, secondCode: kerr.TopicAuthorizationFailed.Code, want: 5, wantReads: 1},
		"an unknown subscription": {members: []Member{{}}, first: 5, second: 15, end: 20, want: 15, wantReads: 1},
		"another subscription":    {members: []Member{{Topics: []string{"b"}}}, first: 5, second: 15, end: 20, want: 5},
		"no members":              {first: 5, second: 15, end: 20, want: 5},
		"no loss":                 {members: subscriber, first: 10, second: 15, end: 20, want: 10},
		"no commit":               {members: subscriber, first: -1, second: 15, end: 20, want: -1},
		"an unknown end":          {members: subscriber, first: 5, second: 15, end: -1, want: 5},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			id := [16]byte{1}
			var reads atomic.Int32
			respond := func(_ int32, req kmsg.Request) kmsg.Response {
				resp := req.ResponseKind()
				switch resp := resp.(type) {
				case *kmsg.ApiVersionsResponse:
					resp.ApiKeys = scripted.APIKeys()
					for i, key := range resp.ApiKeys {
						if key.ApiKey == kmsg.OffsetFetch.Int16() {
							resp.ApiKeys[i].MaxVersion = 10 // which has only topic IDs
						}
					}
				case *kmsg.MetadataResponse:
					resp.Brokers = append(resp.Brokers, scripted.Broker(0))
				case *kmsg.OffsetFetchResponse:
					reads.Add(1)
					topic := kmsg.OffsetFetchResponseGroupTopic{Topic: "a", TopicID: id}
					topic.Partitions = []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: test.second, ErrorCode: test.secondCode}}
					resp.Groups = []kmsg.OffsetFetchResponseGroup{{Group: "g", Topics: []kmsg.OffsetFetchResponseGroupTopic{topic}}}
				}
				return resp
			}
			commits := map[string]map[int32]rpc.CommittedOffset{"a": {0: {Offset: test.first}}}
			l := lagReader{
				in:      New(scripted.NewClient(t, scripted.Brokers{Count: 1, Respond: respond}.Options(t)...)),
				groups:  map[string]*Group{"g": {Coordinator: new(int32), Members: test.members}},
				commits: commitsByGroup{"g": {Value: &rpc.GroupCommits{ByName: commits}}},
			}
			found := rpc.LeaderLookup{Names: map[[16]byte]string{id: "a"}}
			l.confirmLosses(t.Context(), found, map[rpc.PartitionID]rpc.LogEnds{{Topic: "a"}: {Start: 10, End: test.end}})
			if got := commits["a"][0].Offset; got != test.want || reads.Load() != test.wantReads {
				t.Errorf("%s: got the offset %d after %d reads, want %d after %d", name, got, reads.Load(), test.want, test.wantReads)
			}
		})
	}
}
