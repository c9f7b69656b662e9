package simulate

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
)

// A group that the broker hosts puts a member out whose JoinGroup is late, and gives its
// partition to another. When the request arrives the member is taken in again under its own
// id, without an error that says so, and gives up what it lost long ago.
func TestAMemberThatAHostedGroupPutOut(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 1}}, func(t *T, c *Cluster) {
		c.CheckCommits()
		var left atomic.Bool
		c.onAnswer = func(e exchange) { left.CompareAndSwap(false, e.key() == kmsg.LeaveGroup) }
		c.Produce("t", 100*time.Millisecond)
		cfg := member.Config{Client: []kgo.Opt{kgo.SessionTimeout(10 * time.Second), kgo.HeartbeatInterval(time.Second)}}
		var joinsLate atomic.Bool
		a, late := c.Host("a"), cfg
		late.OnEvent = func(e member.Event) {
			if e.Kind == member.EventJoining && joinsLate.CompareAndSwap(true, false) {
				a.Up.Hold(25 * time.Second)
			}
		}
		m := a.Join(late, Work(time.Second))
		time.Sleep(10 * time.Second)
		c.Host("hosted").Join(member.Config{GroupProtocol: member.ConsumerProtocol}, Work(100*time.Millisecond))
		time.Sleep(5 * time.Second) // later JoinGroup would need a new connection, and fail
		joinsLate.Store(true)
		c.Host("b").Join(cfg, Work(100*time.Millisecond)) // for which a has to join again
		time.Sleep(time.Minute)
		if lost := m.Events(member.EventLost); len(lost) != 1 || !strings.Contains(lost[0].Err.Error(), "may have evicted and readmitted the member") || m.State() != member.StateLeaderless {
			t.Errorf("a should have been lost once, and be back: it is %s after %v", m.State(), lost)
		}
		if left.Load() {
			t.Errorf("a sent a LeaveGroup, which may arrive when it is back under the same id")
		}
	})
}
