package simulate

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// The only member of a group is static, and switches from KIP-848 to the classic protocol.
func TestTheOnlyMemberGoesBackToTheClassicProtocol(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		instance := []kgo.Opt{kgo.InstanceID("i")}
		m := c.Host("before").Join(member.Config{GroupProtocol: member.ConsumerProtocol, Client: instance}, nil)
		time.Sleep(time.Minute)
		shut(t, m)
		m = c.Host("after").Join(member.Config{Client: instance}, nil)
		time.Sleep(10 * time.Second)
		if !m.Leading() {
			t.Errorf("the member is %s 10 s later, want it to lead", m.State())
		}
	})
}

// The last KIP-848 member restarts on the classic protocol, as a client that does not check for a leader. The
// existing groupkit member notices within two sessions.
func TestAnotherClientIsTheLastToGoBackToTheClassicProtocol(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		m := c.Host("groupkit").Join(member.Config{}, nil)
		options := []kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.InstanceID("i")}
		last := c.Host("before").Client(append(options, kgo.ServerSideBalancer(), kgo.Balancers(kgo.CooperativeStickyBalancer()))...)
		time.Sleep(time.Minute)
		last.Close()
		last = c.Host("after").Client(append(options, kgo.Balancers(kgo.CooperativeStickyBalancer()))...)
		defer last.Close()
		time.Sleep(2 * time.Minute)
		if m.State() == member.StateLeaderless {
			t.Error("the member is leaderless two minutes later, want a leader")
		}
	})
}

// The restart of a static follower triggers no rebalance.
func TestAStaticFollowerRestarts(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		static := func(instance string) *Member {
			defer time.Sleep(time.Minute)
			return c.Host(instance).Join(member.Config{Client: []kgo.Opt{kgo.InstanceID(instance)}}, nil)
		}
		leader, follower := static("a"), static("b")
		before := len(leader.Events(member.EventElected))
		shut(t, follower)
		static("b")
		if rebalances := len(leader.Events(member.EventElected)) - before; rebalances > 0 {
			t.Errorf("the restart triggered %d rebalances, want 0", rebalances)
		}
	})
}
