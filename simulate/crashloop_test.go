package simulate

import (
	"fmt"
	"testing"
	"time"

	"github.com/groupkit/groupkit/member"
)

// The observer joins first, so its dead processes are asked to count the votes, and for minutes no
// rebalance completes.
func TestACrashLoopDoesNotEndATerm(t *testing.T) {
	for _, period := range []time.Duration{2 * time.Second, 6 * time.Second} {
		t.Run(period.String(), func(t *testing.T) {
			if period < 6*time.Second {
				fullOnly(t)
			}
			simulate(t, Setup{}, func(t *T, c *Cluster) {
				host := c.Host("observer")
				host.Elect("e", member.ElectionConfig{Observer: true})
				time.Sleep(10 * time.Second)
				leader := c.Host("leader").Elect("e", member.ElectionConfig{})
				time.Sleep(10 * time.Second)
				for i := range int(4 * time.Minute / period) {
					host.Cut(time.Hour)
					host = c.Host(fmt.Sprint("observer-", i))
					host.Elect("e", member.ElectionConfig{Observer: true})
					time.Sleep(period)
				}
				if ended := leader.Events(member.EventResigned); len(ended) > 0 || !leader.Leading() {
					t.Errorf("the candidate is %s and %d of its terms ended, want one term throughout", leader.State(), len(ended))
				}
			})
		})
	}
}

func TestACrashLoopDoesNotFenceAMember(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		leader := c.Host("leader").Join(member.Config{}, nil)
		time.Sleep(10 * time.Second)
		for i := range 40 {
			host := c.Host(fmt.Sprint("crashing-", i))
			host.Join(member.Config{}, nil)
			time.Sleep(7 * time.Second)
			host.Cut(time.Hour)
		}
		if events := leader.Events(member.EventResigned, member.EventFenced); len(events) > 0 || !leader.Leading() {
			t.Errorf("the member is %s after %d disruptions, want it to lead throughout", leader.State(), len(events))
		}
	})
}
