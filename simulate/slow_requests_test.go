package simulate

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/member"
)

// These requests share a connection with the heartbeats of the lease and the term. During a JoinGroup, kgo sends
// no heartbeats that could renew them instead.
func TestSlowRequestsExpireNoLeaseOrTerm(t *testing.T) {
	const session = 6 * time.Second
	for _, slow := range []kmsg.Key{kmsg.OffsetCommit, kmsg.ListOffsets} {
		for _, took := range []time.Duration{session - time.Second, 2 * session} {
			t.Run(fmt.Sprint(slow.Name(), " takes ", took), func(t *testing.T) {
				simulate(t, Setup{Brokers: 1}, func(t *T, c *Cluster) {
					cfg := member.Config{Client: []kgo.Opt{kgo.SessionTimeout(session), kgo.HeartbeatInterval(session / 3)}}
					host, other := c.Host("a"), c.Host("b")
					host.SetLatency(300*time.Millisecond, 0)
					leader := host.Join(cfg, Work(10*time.Millisecond))
					time.Sleep(10 * time.Second)
					other.Join(cfg, Work(10*time.Millisecond))
					if slow == kmsg.OffsetCommit { // ListOffsets is for idle partitions
						defer c.Produce("t", 200*time.Millisecond)()
					}
					time.Sleep(20 * time.Second)

					host.OnRequest(func(_ *greynet.Conn, key kmsg.Key) {
						if key == slow {
							time.Sleep(took)
						}
					})
					watch := func(phase string) {
						before := host.Counts().Requests[slow]
						for end := time.Now().Add(40 * time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
							if left := leader.Health().Lease; left <= 0 || !leader.Leading() {
								t.Errorf("%s: got a lease of %s, and a term: %t; want both", phase, left, leader.Leading())
								return
							}
						}
						if host.Counts().Requests[slow] == before {
							t.Errorf("%s: got no %s request, want some", phase, slow.Name())
						}
					}
					other.DelayJoins(40 * time.Second)
					leader.Client().ForceRebalance()
					watch("during a JoinGroup")
					watch("afterwards")
					host.OnRequest(nil)
					time.Sleep(2 * took)
				})
			})
		}
	}
}
