package classic

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

// A Java consumer with an assignor of the same name writes the same bytes as the broker.
func TestRequireAcceptsAForeignAssignmentOnlyFromAnotherClient(t *testing.T) {
	foreign := kmsg.ConsumerMemberAssignment{Version: 3, Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "t", Partitions: []int32{0}}}}
	for name, c := range map[string]struct {
		group   describedGroup
		accepts bool
	}{
		"another client":        {stableWith(groupkitMember("a"), otherClient("java")), true},
		"only groupkit members": {stableWith(groupkitMember("a")), false},
		"a rebalance":           {describedGroup{State: "PreparingRebalance", Members: []describedMember{{MemberID: "a"}}}, false},
	} {
		runProcess(t, name, func(t *testing.T, p *process) {
			rule := assign.Require("rule", func(assign.Candidate) bool { return true })
			p.config.Protocols = []groupmeta.Protocol{{Name: "rule", Cooperative: true, Assignor: rule}}
			p.config.Announce = true
			p.follow(foreign.AppendTo(nil))
			p.describe(c.group)
			p.start()
			if got := p.last(events.Assigned); got.Kind != events.Assigned || (len(got.Assigned) > 0) != c.accepts {
				t.Errorf("got the event %+v, want one with the partition: %t", got, c.accepts)
			}
			pass(3 * heartbeat / 2)
			if joins := len(p.eventsOf(events.Joining)); (joins == 1) != c.accepts {
				t.Errorf("got %d joins, want a second one only after a refusal", joins)
			}
		})
	}
}
