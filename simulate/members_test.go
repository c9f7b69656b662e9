package simulate

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// A leader is cut off. Its term ends within its session, and then the other member leads.
func TestALeaderThatIsCutOffIsSucceeded(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		session := member.Config{Client: []kgo.Opt{kgo.SessionTimeout(10 * time.Second), kgo.HeartbeatInterval(time.Second)}}
		first := c.Host("a")
		a := first.Join(session, nil)
		time.Sleep(10 * time.Second)
		b := c.Host("b").Join(session, nil)
		time.Sleep(time.Minute)
		if !a.Leading() || b.Leading() {
			t.Errorf("a is %s and b is %s, want a to lead because it joined first", a.State(), b.State())
		}

		first.Cut(time.Minute)
		time.Sleep(20 * time.Second)
		if a.Leading() || !b.Leading() {
			t.Errorf("20 s after a was cut off, a is %s and b is %s, want b to lead", a.State(), b.State())
		}
		time.Sleep(2 * time.Minute)
		if a.State() != member.StateFollowing {
			t.Errorf("a is %s after it reconnected, want it to follow", a.State())
		}
	})
}
