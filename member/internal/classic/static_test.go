package classic

import (
	"bytes"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

// kfake rebalances whenever a static member's metadata differs, unlike Kafka, so the responses to
// DescribeGroups are scripted here. Package simulate has the scenarios with Kafka's coordinator.
func TestStaticJoin(t *testing.T) {
	protocol := cooperative
	limited, err := groupmeta.EncodeTraits(memberbytes.Traits{MaxPartitions: 1})
	if err != nil {
		t.Fatal(err)
	}
	topics := []string{"t"}
	own := groupmeta.EncodeSubscription(protocol.Name, topics, nil, -1, nil)
	same := groupmeta.EncodeSubscription(protocol.Name, topics, inT(0), 7, nil)
	for name, test := range map[string]struct {
		states             []string // of successive responses; the last repeats
		code               int16
		stored             []byte
		replays, rebalance bool
	}{
		"unchanged":         {states: []string{"Stable"}, stored: same},
		"topics":            {states: []string{"Stable"}, stored: groupmeta.EncodeSubscription(protocol.Name, []string{"t", "u"}, nil, 7, nil), replays: true, rebalance: true},
		"traits":            {states: []string{"Stable"}, stored: groupmeta.EncodeSubscription(protocol.Name, topics, nil, 7, limited), replays: true, rebalance: true},
		"revoking":          {states: []string{"Stable"}, stored: groupmeta.EncodeSubscription(protocol.Name, topics, inT(0, 1), 7, nil), replays: true, rebalance: true},
		"undecodable":       {states: []string{"Stable"}, stored: []byte{1, 2, 3}, rebalance: true},
		"preparing":         {states: []string{"PreparingRebalance"}},
		"completes":         {states: []string{"CompletingRebalance", "Stable"}, stored: same},
		"does not complete": {states: []string{"CompletingRebalance"}, rebalance: true},
		"no such group":     {states: []string{"Dead"}, code: kerr.GroupIDNotFound.Code},
		"not authorized":    {states: []string{""}, code: kerr.GroupAuthorizationFailed.Code, rebalance: true},
		"stays loading":     {states: []string{""}, code: kerr.CoordinatorLoadInProgress.Code, rebalance: true},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := kafkatest.NewCluster(t)
				states := test.states
				cluster.ControlKey(int16(kmsg.DescribeGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
					cluster.KeepControl()
					resp := req.ResponseKind().(*kmsg.DescribeGroupsResponse)
					resp.Groups = []kmsg.DescribeGroupsResponseGroup{{
						Group: "g", ErrorCode: test.code, State: states[0], Protocol: protocol.Name,
						Members: []kmsg.DescribeGroupsResponseGroupMember{{
							MemberID: "old", InstanceID: new("i"), ProtocolMetadata: test.stored,
							MemberAssignment: encodeAssignment(0),
						}},
					}}
					states = states[min(1, len(states)-1):]
					return resp, nil, true
				})
				var join staticJoin
				join.prepare(t.Context(), channel.For(cluster.NewClient(t, kgo.ConsumerGroup("g"), kgo.InstanceID("i")), kgox.Settings{}), topics)
				want := own
				if test.replays {
					want = test.stored
				}
				if got := join.subscription(protocol, own); !bytes.Equal(got, want) {
					t.Errorf("got subscription %x, want %x", got, want)
				}
				if reason := join.finish(protocol, map[string][]int32{"t": {0}}, false); (reason != "") != test.rebalance {
					t.Errorf("got reason %q, want a rebalance: %v", reason, test.rebalance)
				}
			})
		})
	}
}
