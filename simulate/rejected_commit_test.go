package simulate

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// The commit comes long before the next heartbeat, and a slow Close keeps an eager member from rejoining.
func TestRejectedCommitStopsHandlersAndLead(t *testing.T) {
	for _, assignor := range []assign.Assignor{assign.Range(), assign.CooperativeSticky()} {
		for _, rejection := range []*kerr.Error{kerr.FencedInstanceID, kerr.UnknownMemberID} {
			t.Run(assignor.Name()+" "+rejection.Message, func(t *testing.T) {
				simulate(t, Setup{Topics: map[string]int32{"t": 1}}, func(t *T, c *Cluster) {
					cfg := withInstance("i", assignor)
					cfg.Client = append(cfg.Client, kgo.HeartbeatInterval(10*time.Second))
					m := c.Host("a").JoinPartitions(cfg, Stateful{Close: func(context.Context, error) error {
						time.Sleep(2 * time.Second)
						return nil
					}})
					time.Sleep(time.Minute)
					if rejection == kerr.FencedInstanceID {
						duplicate := c.Host("b").Client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.InstanceID("i"),
							kgo.Balancers(kgo.RangeBalancer(), kgo.CooperativeStickyBalancer()))
						defer duplicate.Close()
					} else {
						c.removeMember(lastOf(m, member.EventAssigned).Member)
					}
					time.Sleep(50 * time.Millisecond)
					if !m.Leading() {
						t.Fatal("the term has ended, want the commit to come before any heartbeat")
					}
					c.Produce("t", time.Hour)
					time.Sleep(100 * time.Millisecond)
					for _, kind := range []member.EventKind{member.EventFenced, member.EventResigned} {
						if err := lastOf(m, kind).Err; !errors.Is(err, member.ErrLost) || !errors.Is(err, rejection) {
							t.Errorf("got %v in the event %s, want ErrLost with %s", err, kind, rejection.Message)
						}
					}
					time.Sleep(5 * time.Second)
					started := c.owners.find(func(life HandlerLife) bool { return !life.Started.IsZero() })
					if life := started[0]; !life.Canceled || !errors.Is(life.Cause, member.ErrLost) {
						t.Errorf("got %+v, want Close with a canceled context and ErrLost", life)
					}
				})
			})
		}
	}
}
