package simulate

import (
	"testing"
	"time"

	"github.com/groupkit/groupkit/member"
)

// The responses to kgo's heartbeat and to the leader's own arrive together, and each says that the
// group is rebalancing. If the leader signals kgo after kgo has begun to join, it joins twice. kgo calls
// no hook as it begins, so a window of microseconds remains, which responses of the same instant hit
// in about one join of 30. A window as long as a request is hit in half of them.
func TestHeartbeatsInFlightRarelyCauseASecondRebalance(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 1}}, func(t *T, c *Cluster) {
		host := c.Host("leader")
		leader := host.Join(member.Config{}, nil)
		time.Sleep(time.Minute)
		const joins = 20
		before := len(leader.Events(member.EventElected))
		for i := range joins {
			host.Down.Hold(4 * time.Second)
			c.Host("follower").Join(member.Config{}, nil)
			time.Sleep(20*time.Second + time.Duration(i)*170*time.Millisecond)
		}
		if got := len(leader.Events(member.EventElected)) - before; got < joins || got > joins+joins/4 {
			t.Errorf("got %d rebalances for %d joins, want one each, and a second for at most a quarter", got, joins)
		}
	})
}
