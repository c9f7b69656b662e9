package rpc

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/internal/testutil/virtualtime"
	"github.com/groupkit/groupkit/internal/xtime"
)

// A quorumView is one broker's response to DescribeQuorum.
type quorumView struct {
	leader, epoch int32
	delay         time.Duration
	code          int16
}

func serveViews(t *testing.T, views []quorumView) (*Cluster, []kmsg.MetadataResponseBroker) {
	var listed []kmsg.MetadataResponseBroker
	for node := range views {
		listed = append(listed, scripted.Broker(int32(node)))
	}
	brokers := scripted.Brokers{Count: int32(len(views)), Respond: func(node int32, req kmsg.Request) kmsg.Response {
		resp := req.ResponseKind()
		switch resp := resp.(type) {
		case *kmsg.ApiVersionsResponse:
			resp.ApiKeys = scripted.APIKeys()
		case *kmsg.MetadataResponse:
			resp.Brokers = listed
		case *kmsg.DescribeQuorumResponse:
			view := views[node]
			xtime.Sleep(t.Context(), view.delay)
			partitions := []kmsg.DescribeQuorumResponseTopicPartition{{LeaderID: view.leader, LeaderEpoch: view.epoch, ErrorCode: view.code}}
			resp.Topics = []kmsg.DescribeQuorumResponseTopic{{Topic: MetadataLogName, Partitions: partitions}}
		}
		return resp
	}}
	return New(scripted.NewClient(t, brokers.Options(t)...)), listed
}

func TestQuorumIsTheNewestThatABrokerKnows(t *testing.T) {
	const soon = 100 * time.Millisecond
	denied, timedOut := kerr.ClusterAuthorizationFailed.Code, kerr.RequestTimedOut.Code
	for name, c := range map[string]struct {
		views []quorumView
		want  string
	}{
		"the former controller is faster": {[]quorumView{{leader: 2, epoch: 1}, {leader: 0, epoch: 2, delay: soon}}, "0 after 100ms"},
		"the former controller is slower": {[]quorumView{{leader: 2, epoch: 1, delay: soon}, {leader: 0, epoch: 2}}, "0 after 100ms"},
		"an election has begun":           {[]quorumView{{leader: 2, epoch: 1}, {leader: -1, epoch: 2, delay: soon}}, "-1 after 100ms"},
		"only a slow broker knows":        {[]quorumView{{leader: -1, epoch: 2}, {leader: 0, epoch: 2, delay: time.Second}}, "0 after 1s"},
		"only a fast broker knows":        {[]quorumView{{leader: -1, epoch: 2, delay: soon}, {leader: 0, epoch: 2}}, "0 after 100ms"},
		"a broker hangs":                  {[]quorumView{{delay: scripted.Lost}, {leader: 0, epoch: 2}}, "0 after 250ms"},
		"a broker fails":                  {[]quorumView{{code: timedOut}, {leader: 0, epoch: 2, delay: time.Second}}, "0 after 1s"},
		"all brokers fail":                {[]quorumView{{code: timedOut}, {code: denied, delay: soon}}, "CLUSTER_AUTHORIZATION_FAILED"},
	} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				cluster, listed := serveViews(t, c.views)
				began := time.Now()
				var got string
				if quorum, err := cluster.DescribeQuorum(t.Context(), listed); err != nil {
					got = errorName(err)
				} else {
					got = fmt.Sprint(quorum.LeaderID, " after ", time.Since(began))
				}
				if got != c.want {
					t.Errorf("got %q, want %q", got, c.want)
				}
			})
		})
	}
}
