package scenarios

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// An assignment that no kgo client wrote is not necessarily left over from KIP-848.
func TestAssignmentsOfAnotherVersionAreAccepted(t *testing.T) {
	for name, test := range map[string]struct {
		follows, undescribed   bool
		partitions, rebalances int
	}{
		"another client leads":          {follows: true, partitions: 2, rebalances: 2},
		"the group cannot be described": {follows: true, undescribed: true, partitions: 2, rebalances: 4},
		"the member leads":              {partitions: 4, rebalances: 1},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := fakeCluster(t, 4)
				cluster.ControlKey(int16(kmsg.SyncGroup), func(req kmsg.Request) (kmsg.Response, error, bool) {
					for _, a := range req.(*kmsg.SyncGroupRequest).GroupAssignment {
						a.MemberAssignment[1] = 1 // the version
					}
					return nil, nil, false
				})
				cluster.ControlKey(int16(kmsg.DescribeGroups), func(kmsg.Request) (kmsg.Response, error, bool) {
					cluster.KeepControl()
					return nil, errors.New("connection closed"), test.undescribed
				})
				if test.follows {
					leader, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(cluster.Dial), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))
					if err != nil {
						t.Fatal(err)
					}
					defer leader.Close()
					time.Sleep(5 * time.Second)
				}
				r := startRun(t, cluster, func(cfg *member.Config) {
					cfg.Protocols, cfg.CommitInterval = nil, time.Second
				}, ignore, kgo.FetchMaxWait(5*time.Second),
					kgo.SessionTimeout(45*time.Second), kgo.HeartbeatInterval(3*time.Second), kgo.RebalanceTimeout(time.Minute))
				time.Sleep(2 * time.Minute)
				rebalances := len(slices.DeleteFunc(r.events.All(), func(e member.Event) bool { return e.Kind != member.EventAssigned }))
				if has := len(r.Partitions()); has != test.partitions || rebalances > test.rebalances {
					t.Errorf("the member has %d partitions after %d rebalances, want %d after at most %d", has, rebalances, test.partitions, test.rebalances)
				}
			})
		})
	}
}
