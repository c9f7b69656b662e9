package planner

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
)

func TestRacksThatMatchNoReplicaAreLoggedOnce(t *testing.T) {
	racksFirst := assign.Balanced{RacksFirst: true}
	brokers := map[int32]kgo.BrokerMetadata{0: {}, 1: {Rack: new("az1")}, 2: {Rack: new("az2")}}
	for _, c := range []struct {
		name         string
		assignor     assign.Assignor
		balanceRacks bool
		members      [2]string
		replicas     []int32
		want         string // empty for no warning
	}{
		{"zone names", racksFirst, false, [2]string{"b", "a"}, []int32{1, 2}, `member_racks="[a b]" replica_racks="[az1 az2]"`},
		{"kgo.BalanceRacks", assign.Range(), true, [2]string{"az2"}, []int32{1}, "member_racks=[az2] replica_racks=[az1]"},
		{"members without racks", racksFirst, false, [2]string{}, []int32{0, 1}, "member_racks=[] replica_racks=[az1]"},
		{"brokers without racks", racksFirst, false, [2]string{"a"}, []int32{0}, "member_racks=[a] replica_racks=[]"},
		{"one match", racksFirst, false, [2]string{"a", "az2"}, []int32{1, 2}, ""},
		{"unknown replicas", racksFirst, false, [2]string{"a"}, nil, ""},
		{"not requested", assign.Balanced{}, false, [2]string{"a"}, []int32{1}, ""},
	} {
		l, log := newLoggingLeader(t, c.assignor)
		l.settings.BalanceRacks = c.balanceRacks
		topics := map[string]kgo.TopicMetadata{"t": {Partitions: []kgo.PartitionMetadata{{Replicas: c.replicas}}}}
		for range 3 {
			r := l.planner.Begin(Input{Protocol: l.protocol, Settings: l.settings})
			r.Read([]joinedMember{l.member("me"), l.member("other")})
			for i, rack := range c.members {
				r.group.Members[i].Rack = rack
			}
			r.SetBalanceInfo(kgo.BalanceInfo{
				Topics:  func() map[string]kgo.TopicMetadata { return topics },
				Brokers: func() map[int32]kgo.BrokerMetadata { return brokers },
			})
			r.Balance(map[string]int32{"t": 1})
		}
		switch {
		case c.want == "" && log.String() != "":
			t.Errorf("%s: got the log %q, want none", c.name, log)
		case c.want != "" && strings.Count(log.String(), c.want) != 1:
			t.Errorf("%s: got the log %q, want one warning with %s", c.name, log, c.want)
		}
	}
}
