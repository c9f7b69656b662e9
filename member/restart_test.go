package member

import (
	"bytes"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// kfake rebalances whenever a static member's metadata differs, unlike Kafka, so the responses to
// DescribeGroups are scripted here. Package simulate has the scenarios with Kafka's coordinator.
func TestStaticJoin(t *testing.T) {
	protocol := Protocol{Assignor: assign.Balanced{}}
	owning := func(partitions ...int32) []assign.TopicPartitions {
		return []assign.TopicPartitions{{Topic: "t", Partitions: partitions}}
	}
	limited, err := Traits{MaxPartitions: 1}.encode()
	if err != nil {
		t.Fatal(err)
	}
	topics := []string{"t"}
	own := encodeSubscription(protocol, topics, nil, -1, nil)
	same := encodeSubscription(protocol, topics, owning(0), 7, nil)
	for name, test := range map[string]struct {
		states             []string // of successive responses; the last repeats
		code               int16
		stored             []byte
		replays, rebalance bool
	}{
		"unchanged":         {states: []string{"Stable"}, stored: same},
		"topics":            {states: []string{"Stable"}, stored: encodeSubscription(protocol, []string{"t", "u"}, nil, 7, nil), replays: true, rebalance: true},
		"traits":            {states: []string{"Stable"}, stored: encodeSubscription(protocol, topics, nil, 7, limited), replays: true, rebalance: true},
		"revoking":          {states: []string{"Stable"}, stored: encodeSubscription(protocol, topics, owning(0, 1), 7, nil), replays: true, rebalance: true},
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
						Group: "g", ErrorCode: test.code, State: states[0], Protocol: protocol.name(),
						Members: []kmsg.DescribeGroupsResponseGroupMember{{
							MemberID: "old", InstanceID: kmsg.StringPtr("i"), ProtocolMetadata: test.stored,
							MemberAssignment: encodeAssignment([]string{"old"}, assign.Assignment{"old": owning(0)}, nil)[0].MemberAssignment,
						}},
					}}
					states = states[min(1, len(states)-1):]
					return resp, nil, true
				})
				var join staticJoin
				join.prepare(t.Context(), cluster.NewClient(t, kgo.ConsumerGroup("g"), kgo.InstanceID("i")), topics)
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
