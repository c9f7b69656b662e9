package scenarios

import (
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// A KafkaJS leader reassigns partitions at once, so their owners must have revoked them before they join.
func TestProtocolOfKafkaJSIsEager(t *testing.T) {
	if member.Balancer(assign.New("RoundRobinAssigner", assign.RoundRobin().Assign)).IsCooperative() {
		t.Error("got a cooperative protocol, want an eager one")
	}
}
