package simulate

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/groupkit/groupkit/member"
)

func TestKIP848SpreadsTheMainTopicWithRetryTopics(t *testing.T) {
	for assignors, even := range map[string]bool{"uniform,range": true, "uniform": false} {
		t.Run(assignors, func(t *testing.T) {
			topics := map[string]int32{"t": 12, "t-g-retry-1000": 12, "t-g-retry-2000": 12, "t-g-retry-3000": 12}
			simulate(t, Setup{Topics: topics, Config: map[string]string{"group.consumer.assignors": assignors}}, func(t *T, c *Cluster) {
				cfg := member.Config{GroupProtocol: member.ConsumerProtocol, RetryDelays: []time.Duration{time.Second, 2 * time.Second, 3 * time.Second}}
				var members []*Member
				for i := range 4 {
					members = append(members, c.Host(fmt.Sprint("m", i)).Join(cfg, nil))
					time.Sleep(30 * time.Second)
				}
				for i, m := range members {
					all := len(m.Partitions())
					main := len(slices.DeleteFunc(m.Partitions(), func(s member.PartitionStatus) bool { return s.Topic != "t" }))
					if all != 12 || even && main != 3 {
						t.Errorf("member %d has %d partitions, %d of the main topic; want 12, and 3 if the brokers have range", i, all, main)
					}
				}
			})
		})
	}
}
