package classic

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

func TestRequireDropsTheAssignmentOfAStaticMemberWithOtherData(t *testing.T) {
	subscription := func(data string) []byte {
		userData, _ := memberbytes.AddJoinNote(nil, memberbytes.JoinNote{Data: []byte(data)}, -1)
		return groupmeta.EncodeSubscription("rule", []string{"t"}, nil, 1, userData)
	}
	rule := func(assign.Candidate) bool { return true }
	for _, c := range []struct {
		assignor assign.Assignor
		data     string
		keeps    bool
	}{{assign.Require("rule", rule), "old", true}, {assign.Require("rule", rule), "new", false}, {assign.Prefer("rule", rule), "new", true}} {
		protocol := groupmeta.Protocol{Name: "rule", Cooperative: true, Assignor: c.assignor}
		j := staticJoin{active: true, topics: []string{"t"}, protocol: "rule", previous: &kmsg.DescribeGroupsResponseGroupMember{ProtocolMetadata: subscription("old")}}
		j.subscription(protocol, subscription(c.data))
		assigned := map[string][]int32{"t": {0}}
		reason := j.finish(protocol, assigned, false)
		if (len(assigned) > 0) != c.keeps || (reason == "") != c.keeps {
			t.Errorf("%s data: got %v and the reason %q to rejoin, want the assignment kept: %t", c.data, assigned, reason, c.keeps)
		}
	}
}
