package simulate

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/member"
)

// Static members switch from KIP-848 to the classic protocol, one at a time.
func TestStaticMembersGoBackToTheClassicProtocol(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		static := func(i int, protocol member.GroupProtocol) *Member {
			defer time.Sleep(time.Minute)
			return c.Host(fmt.Sprint(protocol, i)).Join(member.Config{
				GroupProtocol: protocol, Client: []kgo.Opt{kgo.InstanceID(fmt.Sprint("i", i))},
			}, nil)
		}
		members := []*Member{static(0, member.ConsumerProtocol), static(1, member.ConsumerProtocol)}
		for i, m := range members {
			if err := m.Close(context.Background()); err != nil {
				t.Fatal(err)
			}
			members[i] = static(i, member.ClassicProtocol)
		}
		time.Sleep(time.Hour)
		if !members[0].Leading() && !members[1].Leading() {
			t.Errorf("an hour later the members are %s and %s, want a leader", members[0].State(), members[1].State())
		}
	})
}

// A group is stopped, runs with KIP-848, is stopped, and runs with the classic protocol again.
func TestFencingTokensOfAGroupThatWasEmptyBetweenProtocols(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		for i, protocol := range []member.GroupProtocol{member.ClassicProtocol, member.ConsumerProtocol, member.ClassicProtocol} {
			m := c.Host(fmt.Sprint("m", i)).Join(member.Config{GroupProtocol: protocol}, nil)
			time.Sleep(time.Minute)
			if err := m.Close(context.Background()); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// The last KIP-848 member leaves between the JoinGroup and the SyncGroup of other members, and the coordinator
// moves before the following rebalance. The new coordinator considers the group stable.
func TestTheCoordinatorMovesAsAGroupGoesBackToTheClassicProtocol(t *testing.T) {
	// syncsLate delays the response to the nth JoinGroup from now.
	syncsLate := func(h *Host, nth int32) {
		var joins atomic.Int32
		h.OnRequest(func(_ *greynet.Conn, key kmsg.Key) {
			if key == kmsg.JoinGroup && joins.Add(1) == nth {
				h.Down.Hold(10 * time.Second)
			}
		})
	}
	kip848 := member.Config{GroupProtocol: member.ConsumerProtocol}
	fallback := member.Config{GroupProtocol: member.ConsumerProtocol, Client: []kgo.Opt{withoutKIP848()}}

	for name, test := range map[string]struct {
		owner, joiner member.Config
		rejoins       bool // the joiner, while it fetches its first offsets
	}{
		"classic members":                  {},
		"the owner fell back":              {owner: fallback},
		"the joiner fell back":             {joiner: fallback},
		"both fell back":                   {owner: fallback, joiner: fallback},
		"the joiner fell back and rejoins": {joiner: fallback, rejoins: true},
	} {
		t.Run("a new member takes nothing that another still has/"+name, func(t *testing.T) {
			simulate(t, Setup{Topics: map[string]int32{"t": 6}}, func(t *T, c *Cluster) {
				c.Produce("t", time.Second)
				last := c.Host("kip848").Join(kip848, nil)
				time.Sleep(10 * time.Second)
				a := c.Host("a").Join(test.owner, Work(time.Hour))
				time.Sleep(time.Minute)
				a.host.Cut(20 * time.Second)
				h := c.Host("b")
				syncsLate(h, 2) // the first JoinGroup only returns the member ID
				var dropped atomic.Bool
				test.joiner.OnEvent = func(e member.Event) {
					if e.Kind == member.EventLost {
						dropped.Store(true)
					}
				}
				b := h.Join(test.joiner, Work(time.Second))
				time.Sleep(time.Second)
				rejoin := sync.OnceFunc(func() {
					b.Client().ForceRebalance()
					time.Sleep(time.Second) // so that kgo cancels this request
				})
				h.OnRequest(func(_ *greynet.Conn, key kmsg.Key) {
					if key == kmsg.OffsetFetch && test.rejoins {
						rejoin()
					}
				})
				last.host.closed(last.Close)
				c.Move(0, 0)
				time.Sleep(2 * time.Minute)
				if len(a.Partitions()) != 3 || len(b.Partitions()) != 3 {
					t.Errorf("a has %d partitions and b has %d, want 3 each", len(a.Partitions()), len(b.Partitions()))
				}
				if test.rejoins && !dropped.Load() {
					t.Errorf("b kept the partitions that it had claimed without a check, want them dropped")
				}
				bothCanLead := test.owner.GroupProtocol == member.ClassicProtocol && test.joiner.GroupProtocol == member.ClassicProtocol
				if bothCanLead && a.Leading() == b.Leading() {
					t.Errorf("a is %s and b is %s, want one leader", a.State(), b.State())
				}
			})
		})
	}

	// downgrade lets the last KIP-848 member leave while the host's client rejoins.
	downgrade := func(c *Cluster, last *Member, h *Host, client *kgo.Client) {
		time.Sleep(10 * time.Second) // a later JoinGroup would need a new connection
		syncsLate(h, 1)
		client.ForceRebalance()
		time.Sleep(time.Second)
		last.host.closed(last.Close)
		c.Move(0, 0)
		time.Sleep(2 * time.Minute)
	}
	t.Run("somebody leads, and each partition has a member", func(t *testing.T) {
		simulate(t, Setup{}, func(t *T, c *Cluster) {
			last := c.Host("kip848").Join(kip848, nil)
			time.Sleep(10 * time.Second)
			h := c.Host("a")
			a := h.Hook(member.HooksConfig{})
			downgrade(c, last, h, a.Client)
			if !a.Leading() || len(owned(a)) != 4 {
				t.Errorf("a is %s with the partitions %v, want it to lead and own all 4", a.State(), owned(a))
			}
		})
	})
	t.Run("each partition has a member after a fallback", func(t *testing.T) {
		simulate(t, Setup{}, func(t *T, c *Cluster) {
			last := c.Host("kip848").Join(kip848, nil)
			time.Sleep(10 * time.Second)
			a := c.Host("a").Join(fallback, nil)
			downgrade(c, last, a.host, a.Client())
			if got := len(a.Partitions()); got != 4 {
				t.Errorf("a has %d partitions, want all 4", got)
			}
		})
	})
}

// Kafka cannot convert a classic group before its first rebalance has completed, and each attempt fails the
// JoinGroup requests of that rebalance.
func TestMembersOfBothProtocolsStartANewGroupTogether(t *testing.T) {
	for _, lead := range []time.Duration{100 * time.Millisecond, time.Second, 2900 * time.Millisecond} {
		t.Run(lead.String(), func(t *testing.T) {
			simulate(t, Setup{}, func(t *T, c *Cluster) {
				first := c.Host("first").Join(asInstance("pod-0", member.ClassicProtocol), nil)
				second := c.Host("second").Join(asInstance("pod-1", member.ClassicProtocol), nil)
				time.Sleep(lead)
				third := c.Host("third").Join(member.Config{GroupProtocol: member.ConsumerProtocol}, nil)
				time.Sleep(30 * time.Second)
				for i, m := range []*Member{first, second, third} {
					if len(m.Partitions()) == 0 {
						t.Errorf("member %d has no partitions after 30 s, want some", i)
					}
				}
			})
		})
	}
}

func TestARejectedKIP848MemberShutsDownWhileTheGroupRebalances(t *testing.T) {
	simulate(t, Setup{Config: map[string]string{"group.initial.rebalance.delay.ms": "60000"}}, func(t *T, c *Cluster) {
		c.Host("classic").Join(asInstance("pod-0", member.ClassicProtocol), nil)
		time.Sleep(time.Second)
		rejected := c.Host("kip848").Join(member.Config{GroupProtocol: member.ConsumerProtocol}, nil)
		time.Sleep(5 * time.Second)
		if err := lastOf(rejected, member.EventLost).Err; err == nil {
			t.Fatal("the KIP-848 member has no lost event, want its join rejected")
		}
		began := time.Now()
		shut(t, rejected)
		if took := time.Since(began); took > time.Second {
			t.Errorf("the shutdown took %s, want at most 1s", took)
		}
	})
}
