package classic

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

// Package simulate shows that the leader then consumes during the rebalance.
func TestStaticLeaderSchedulesItsRebalanceOnlyIfItKeepsPartitions(t *testing.T) {
	previous := new(kmsg.DescribeGroupsResponseGroupMember)
	for name, c := range map[string]struct {
		join     staticJoin
		protocol groupmeta.Protocol
		owned    []int32
		want     time.Duration
	}{
		"restart":                    {staticJoin{previous: previous}, cooperative, []int32{0}, time.Second},
		"restart during a rebalance": {staticJoin{rebalancing: true}, cooperative, []int32{0}, time.Second},
		"DescribeGroups failed":      {staticJoin{unknown: true}, cooperative, []int32{0}, time.Second},
		"first start":                {staticJoin{}, cooperative, []int32{0}, 0},
		"changed subscription":       {staticJoin{previous: previous, outdated: "topics"}, cooperative, []int32{0}, 0},
		"eager":                      {staticJoin{previous: previous}, eager, []int32{0}, 0},
		"no partitions":              {staticJoin{previous: previous}, cooperative, nil, 0},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				l := newLeader(t, Config{})
				l.use(c.protocol)
				l.elect(l.member("me")) // kgo requests no plan
				if err := l.Attach(kafkatest.NewCluster(t).NewClient(t, append(l.Opts(), kgo.ConsumerGroup("g"))...)); err != nil {
					t.Fatal(err)
				}
				l.static = c.join
				l.static.active = true
				l.static.topics = []string{"t"}
				l.static.protocol = c.protocol.Name
				l.sync(encodeAssignment(c.owned...))

				if got := max(0, time.Until(l.trigger.at)); got != c.want {
					t.Errorf("got a delay of %s, want %s", got, c.want)
				}
				time.Sleep(time.Minute)
				if l.terms.last != nil {
					t.Errorf("got a term for %+v, want none before the rebalance", l.terms.last.Info())
				}
			})
		})
	}
}
