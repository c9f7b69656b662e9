package simulate

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
)

// recordBases returns a HooksConfig that announces, and whose Lead records its token less its generation.
func recordBases(bases *capture.Events[int64]) member.HooksConfig {
	return member.HooksConfig{Announce: true, Lead: func(ctx context.Context, term member.Term) error {
		bases.Add(term.FencingToken().Number - int64(term.Generation))
		<-ctx.Done()
		return nil
	}}
}

// storeFastToken commits an offset with the token of a leader whose clock was a year ahead, so that the clocks of all
// later leaders are behind. It returns the token.
func storeFastToken(t *T, c *Cluster) int64 {
	token := time.Now().AddDate(1, 0, 0).UnixMilli()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "t", LeaderEpoch: -1, Metadata: fmt.Sprint("gone groupkit.fence=", token)})
	admin := kadm.NewClient(c.Host("fast").Client(kgo.MaxVersions(kversion.V4_0_0())))
	defer admin.Close()
	if err := admin.CommitAllOffsets(t.Context(), "g", offsets); err != nil {
		t.Fatal(err)
	}
	return token
}

func TestTokenBaseRisesWhenTheGroupIsDeleted(t *testing.T) {
	for kind, lead := range map[string]func(*T, *Host, member.HooksConfig){
		"Member": func(t *T, h *Host, cfg member.HooksConfig) {
			m := h.Join(member.Config{HooksConfig: cfg}, nil)
			time.Sleep(time.Minute)
			shut(t, m)
		},
		"Hooks": func(_ *T, h *Host, cfg member.HooksConfig) {
			k := h.Hook(cfg)
			time.Sleep(time.Minute)
			k.Hooks.Close()
			k.Client.Close()
		},
	} {
		t.Run(kind, func(t *testing.T) {
			simulate(t, Setup{}, func(t *T, c *Cluster) {
				var bases capture.Events[int64]
				for i := range 3 {
					lead(t, c.Host(fmt.Sprint("m", i)), recordBases(&bases))
				}
				admin := kadm.NewClient(c.Host("administrator").Client())
				defer admin.Close()
				if _, err := admin.DeleteGroup(t.Context(), "g"); err != nil {
					t.Fatal(err)
				}
				lead(t, c.Host("last"), recordBases(&bases))
				if got := len(bases.All()); got != 4 { // Cluster.tokens has checked their order
					t.Errorf("got %d terms, want 4", got)
				}
			})
		})
	}
}

// Hooks store no token, so only announcements keep their tokens independent of clocks.
func TestTokenBaseReachesALeaderThatHasJustJoined(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		fast := storeFastToken(t, c)
		var bases capture.Events[int64]
		hosts := map[*Hooked]*Host{}
		join := func() *Hooked {
			host := c.Host(fmt.Sprint("m", len(hosts)))
			k := host.Hook(recordBases(&bases))
			hosts[k] = host
			return k
		}
		leader := join()
		time.Sleep(time.Minute)
		follower := join()
		for isNew := false; !isNew; { // the coordinator picks either of the remaining members
			time.Sleep(time.Minute)
			hosts[leader].Cut(24 * time.Hour)
			newcomer := join() // the rebalance lasts until the leader is evicted
			time.Sleep(2 * time.Minute)
			isNew = newcomer.Leading()
			leader, follower = follower, newcomer
		}
		if all := bases.All(); len(all) < 2 || slices.Min(all) < fast { // Cluster.tokens has checked their order
			t.Errorf("got the bases %v, want several from %d on", all, fast)
		}
	})
}

// A member is cut off while its group restarts with a new base, and then is the only one left.
func TestTokenBaseOfAMemberThatMissedATermIsNotReused(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		var bases capture.Events[int64]
		absent := c.Host("absent")
		absent.Hook(recordBases(&bases))
		time.Sleep(time.Minute)
		absent.Cut(4 * time.Minute)
		time.Sleep(2 * time.Minute)
		other := c.Host("other").Hook(recordBases(&bases))
		time.Sleep(time.Minute)
		other.Hooks.Close()
		other.Client.Close()
		time.Sleep(3 * time.Minute)
		if got := len(bases.All()); got != 3 { // Cluster.tokens has checked their order
			t.Errorf("got %d terms, want 3", got)
		}
	})
}

// The member's last generation happens to precede the one in which it joins the new group.
func TestTokenBaseOfADeletedGroupIsNotReused(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		var bases capture.Events[int64]
		absent := c.Host("absent")
		absent.Hook(recordBases(&bases))
		time.Sleep(time.Minute)
		absent.Cut(4 * time.Minute)
		time.Sleep(2 * time.Minute)
		admin := kadm.NewClient(c.Host("administrator").Client())
		defer admin.Close()
		if _, err := admin.DeleteGroup(t.Context(), "g"); err != nil {
			t.Fatal(err)
		}
		other := c.Host("other")
		other.Hook(recordBases(&bases))
		time.Sleep(2*time.Minute - time.Second)
		other.Cut(24 * time.Hour)
		time.Sleep(3 * time.Minute)
		if got := len(bases.All()); got != 3 { // Cluster.tokens has checked their order
			t.Errorf("got %d terms, want 3", got)
		}
	})
}

// The first leader has no partitions, so it cannot store its token.
func TestTokenBaseIsStoredByFollowers(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		fast := storeFastToken(t, c)
		var bases capture.Events[int64]
		leader := c.Host("leader").Hook(recordBases(&bases))
		time.Sleep(time.Minute)
		follower := c.Host("follower").Join(member.Config{}, nil)
		time.Sleep(time.Minute)
		shut(t, follower)
		leader.Hooks.Close()
		leader.Client.Close()
		time.Sleep(time.Minute)
		c.Host("restarted").Hook(recordBases(&bases))
		time.Sleep(time.Minute)
		if all := bases.All(); len(all) != 2 || all[0] != fast { // Cluster.tokens has checked their order
			t.Errorf("got the bases %v, want two, from %d on", all, fast)
		}
	})
}

// All clocks are behind, most leaders have no partition, and no record arrives that would make its owner commit.
func TestTokenBaseSurvivesRestartsOfAnIdleGroup(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 1}}, func(t *T, c *Cluster) {
		storeFastToken(t, c)
		var bases capture.Events[int64]
		const restarts = 4
		for restart := range restarts {
			var members []*Member
			for _, name := range []string{"z", "y", "x", "a"} {
				members = append(members, c.Host(fmt.Sprint(name, restart)).Join(member.Config{HooksConfig: recordBases(&bases)}, nil))
				time.Sleep(200 * time.Millisecond)
			}
			time.Sleep(20 * time.Second)
			if first := members[0]; !first.Leading() || first.Health().Owned > 0 {
				t.Fatalf("got the first member %s and %s, want a leader without partitions", first.State(), first.Health())
			}
			var stopping sync.WaitGroup
			for _, m := range members {
				stopping.Go(func() { shut(t, m) })
			}
			stopping.Wait()
			time.Sleep(time.Minute)
		}
		if got := len(bases.All()); got != restarts { // Cluster.tokens has checked their order
			t.Errorf("got %d terms, want %d", got, restarts)
		}
	})
}

// The first leader has no partition. Its followers store the base only if it is announced to them.
func TestTokenBaseOfALeaderWithoutPartitions(t *testing.T) {
	for name, configure := range map[string]func(*member.Config){
		"announced":   func(*member.Config) {},
		"unannounced": func(cfg *member.Config) { cfg.Announce = false },
		"sticky":      func(cfg *member.Config) { cfg.Protocols = []member.Protocol{{Assignor: assign.Sticky()}} },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Setup{Topics: map[string]int32{"t": 1}}, func(t *T, c *Cluster) {
				c.Produce("t", time.Second)
				var bases capture.Events[int64]
				cfg := member.Config{HooksConfig: recordBases(&bases)}
				configure(&cfg)
				var members []*Member
				for _, name := range []string{"z", "y", "x", "w", "a"} {
					members = append(members, c.Host(name).Join(cfg, nil))
					time.Sleep(200 * time.Millisecond)
				}
				time.Sleep(time.Minute)
				if first := members[0]; !first.Leading() || first.Health().Owned > 0 {
					t.Fatalf("got the first member %s and %s, want a leader without partitions", first.State(), first.Health())
				}
				for len(members) > 0 {
					leader := slices.IndexFunc(members, (*Member).Leading)
					shut(t, members[leader])
					members = slices.Delete(members, leader, leader+1)
					time.Sleep(time.Minute)
				}
			})
		})
	}
}

// The group's commits store a token, but not the latest. Cluster.tokens checks that the next one is higher anyway.
func TestTokenBaseExceedsAnOutdatedStoredToken(t *testing.T) {
	lead := func(t *T, c *Cluster, host, topic string) {
		m := c.Host(host).Join(member.Config{Topics: []string{topic}}, nil)
		time.Sleep(time.Minute)
		shut(t, m)
	}
	for name, forget := range map[string]func(*T, *Cluster, *kadm.Client) error{
		"a member without Lead has recreated the group": func(t *T, c *Cluster, admin *kadm.Client) error {
			_, err := admin.DeleteGroup(t.Context(), "g")
			consumeWithoutLead(t, c)
			return err
		},
		"only a former topic has offsets": func(t *T, _ *Cluster, admin *kadm.Client) error {
			_, err := admin.DeleteOffsets(t.Context(), "g", kadm.TopicsSet{"t": {0: {}}})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Setup{Topics: map[string]int32{"t": 1, "u": 1}}, func(t *T, c *Cluster) {
				c.Produce("t", time.Second)
				c.Produce("u", time.Second)
				for i, topic := range []string{"u", "t", "t", "t", "t"} {
					lead(t, c, fmt.Sprint("m", i), topic)
				}
				admin := kadm.NewClient(c.Host("administrator").Client())
				defer admin.Close()
				if err := forget(t, c, admin); err != nil {
					t.Fatal(err)
				}
				lead(t, c, "last", "t")
			})
		})
	}
}
