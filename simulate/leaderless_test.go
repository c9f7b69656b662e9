package simulate

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/member"
)

// isOnlyLeaderless reports whether a Health.Err is ErrLeaderless, and is not joined with another failure.
func isOnlyLeaderless(err error) bool { return errors.Unwrap(err) == member.ErrLeaderless }

func TestLeaderlessGroupShowsInHealthAfterAMinute(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		leader := c.Host("leader").Join(member.Config{}, nil)
		time.Sleep(10 * time.Second)
		follower := c.Host("follower").Join(member.Config{}, nil)
		want := func(leaderless bool) {
			for _, m := range []*Member{leader, follower} {
				h := m.Health()
				asWanted := h.Err == nil
				if leaderless {
					asWanted = isOnlyLeaderless(h.Err)
				}
				if !h.Ready() || !asWanted {
					t.Errorf("%s is %q, want it ready, with ErrLeaderless: %t", m.host.Name, h, leaderless)
				}
			}
		}
		time.Sleep(2 * time.Minute)
		want(false)

		kip848 := member.Config{GroupProtocol: member.ConsumerProtocol}
		for range 2 { // each conversion has its own minute
			first := c.Host("first").Join(kip848, nil)
			time.Sleep(30 * time.Second)
			second := c.Host("second").Join(kip848, nil) // a rebalance does not restart the minute
			time.Sleep(29 * time.Second)
			want(false)
			time.Sleep(6 * time.Second)
			want(true)

			shut(t, second)
			time.Sleep(20 * time.Second)
			shut(t, first)
			time.Sleep(20 * time.Second)
			want(false)
			if !leader.Leading() && !follower.Leading() {
				t.Error("got no leader after the KIP-848 members left, want one")
			}
		}
	})
}

func TestLeaderlessGroupIsHealthyWithoutLead(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		host := c.Host("classic")
		m, err := member.New(member.Config{Group: "g", Topics: []string{"t"}, Client: host.Opts()}) // Join would set Lead
		if err != nil {
			t.Fatal(err)
		}
		defer host.closed(m.Close)
		time.Sleep(10 * time.Second)
		c.Host("other").Join(member.Config{GroupProtocol: member.ConsumerProtocol}, nil)
		time.Sleep(2 * time.Minute)
		if h := m.Health(); h.Err != nil || m.State() != member.StateLeaderless {
			t.Errorf("the member is %s and %q, want it leaderless without an error", m.State(), h)
		}
	})
}

func TestLeaderlessGroupHidesNoOtherFailure(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		c.Host("other").Join(member.Config{GroupProtocol: member.ConsumerProtocol}, nil)
		time.Sleep(10 * time.Second)
		m := c.Host("classic").Join(member.Config{Topics: []string{"t", "misspelled"}}, nil)
		time.Sleep(3 * time.Minute)
		if h := m.Health(); !errors.Is(h.Err, member.ErrLeaderless) || !strings.Contains(h.String(), "misspelled") {
			t.Errorf("the member is %q, want ErrLeaderless and the missing topic", h)
		}
	})
}
