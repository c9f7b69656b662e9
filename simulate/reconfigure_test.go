package simulate

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

type eventSource interface {
	Events(...member.EventKind) []member.Event
}

// assignedCounts returns how many partitions of each topic the members were last assigned, together.
func assignedCounts(members ...eventSource) map[string]int {
	counts := map[string]int{}
	for _, m := range members {
		for _, tp := range lastOf(m, member.EventAssigned).Assigned {
			counts[tp.Topic] += len(tp.Partitions)
		}
	}
	return counts
}

func wantAssigned(t *T, want map[string]int, members ...eventSource) {
	t.Helper()
	if got := assignedCounts(members...); !maps.Equal(got, want) {
		t.Errorf("got partitions per topic %v, want %v", got, want)
	}
}

func generationOf(m eventSource) int32 { return lastOf(m, member.EventAssigned).Generation }

// A staticConfig is what a static member is started with.
type staticConfig struct {
	topics []string
	traits member.Traits
	opts   []kgo.Opt
}

// startStatic starts a Member, or a client with Hooks, and waits until the group is stable. stop
// does not leave the group.
func startStatic(t *T, c *Cluster, instance string, hooks bool, protocols []member.Protocol, cfg staticConfig) (m eventSource, stop func()) {
	defer time.Sleep(time.Minute)
	hooksConfig := member.HooksConfig{Protocols: protocols, Traits: cfg.traits}
	opts := append([]kgo.Opt{kgo.InstanceID(instance)}, cfg.opts...)
	if hooks {
		k := c.Host(instance).Hook(hooksConfig, append(opts, kgo.ConsumeTopics(cfg.topics...))...)
		return k, func() { k.Close(); k.Client.Close() }
	}
	joined := c.Host(instance).Join(member.Config{Topics: cfg.topics, HooksConfig: hooksConfig, Client: opts}, nil)
	return joined, func() { shut(t, joined) }
}

var threeTopics = Setup{Topics: map[string]int32{"t": 4, "u": 4, "v": 4}}

// A changed configuration causes one rebalance, and the next restart none.
func TestAStaticFollowerRestartsWithAnotherConfiguration(t *testing.T) {
	both, regex := []string{"t", "u"}, []kgo.Opt{kgo.ConsumeRegex()}
	changes := []struct {
		name          string
		before, after staticConfig
		want          map[string]int // of both members
		traits        bool
	}{
		{"added topic", staticConfig{topics: both}, staticConfig{topics: []string{"t", "u", "v"}}, map[string]int{"t": 4, "u": 4, "v": 4}, false},
		{"dropped topic", staticConfig{topics: both}, staticConfig{topics: []string{"t"}}, map[string]int{"t": 4, "u": 4}, false},
		{"pattern", staticConfig{topics: []string{"^[tu]$"}, opts: regex}, staticConfig{topics: []string{"^[tuv]$"}, opts: regex}, map[string]int{"t": 4, "u": 4, "v": 4}, false},
		{"rack", staticConfig{topics: both, opts: []kgo.Opt{kgo.Rack("a")}}, staticConfig{topics: both, opts: []kgo.Opt{kgo.Rack("b")}}, map[string]int{"t": 4, "u": 4}, false},
		{"label", staticConfig{topics: both}, staticConfig{topics: both, traits: member.Traits{Labels: map[string]string{"tier": "1"}}}, map[string]int{"t": 4, "u": 4}, true},
	}
	for _, protocol := range []member.Protocol{
		{Assignor: assign.Balanced{}, Name: "own"},
		{Assignor: assign.Balanced{}, Name: "own-eager", Eager: true},
		{Assignor: assign.Balanced{}, Name: "cooperative-sticky"},
		{Assignor: assign.Balanced{}, Name: "range"},
		{Assignor: assign.Balanced{}, Name: "sticky"},
	} {
		for _, change := range changes {
			if change.traits && protocol.Name == "sticky" {
				continue // its user data has no room for traits
			}
			for _, hooks := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%s/hooks=%v", protocol.Name, change.name, hooks), func(t *testing.T) {
					simulate(t, threeTopics, func(t *T, c *Cluster) {
						protocols := []member.Protocol{protocol}
						leader, _ := startStatic(t, c, "a", hooks, protocols, staticConfig{topics: both})
						_, stop := startStatic(t, c, "b", hooks, protocols, change.before)
						for _, want := range []int{1, 0} {
							before := len(leader.Events(member.EventPlanned))
							stop()
							var follower eventSource
							follower, stop = startStatic(t, c, "b", hooks, protocols, change.after)
							if got := rebalancesSince(leader, before); got != want {
								t.Errorf("got %d rebalances, want %d", got, want)
							}
							wantAssigned(t, change.want, leader, follower)
						}
					})
				})
			}
		}
	}
}

// rebalancesSince counts a leader's rebalances after the first skip, without those that only assign
// what a cooperative rebalance revoked.
func rebalancesSince(leader eventSource, skip int) int {
	return len(slices.DeleteFunc(leader.Events(member.EventPlanned)[skip:], func(e member.Event) bool {
		return len(e.Causes) == 1 && e.Causes[0].Kind == member.CauseRevoked
	}))
}

// A member without partitions is no reason for a rebalance either.
func TestAnIdleStaticFollowerRestarts(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 1}}, func(t *T, c *Cluster) {
		cfg := staticConfig{topics: []string{"t"}}
		leader, _ := startStatic(t, c, "a", false, nil, cfg)
		follower, stop := startStatic(t, c, "b", false, nil, cfg)
		wantAssigned(t, map[string]int{}, follower)
		before := generationOf(leader)
		stop()
		startStatic(t, c, "b", false, nil, cfg)
		if got := generationOf(leader); got != before {
			t.Errorf("got generation %d, want %d", got, before)
		}
	})
}

func TestAStaticLeaderRestartsWithAnotherTopic(t *testing.T) {
	for _, name := range []string{"own", "cooperative-sticky"} {
		t.Run(name, func(t *testing.T) {
			simulate(t, threeTopics, func(t *T, c *Cluster) {
				protocols := []member.Protocol{{Assignor: assign.Balanced{}, Name: name}}
				_, stop := startStatic(t, c, "a", false, protocols, staticConfig{topics: []string{"t"}})
				follower, _ := startStatic(t, c, "b", false, protocols, staticConfig{topics: []string{"t"}})
				before := generationOf(follower)
				stop()
				leader, _ := startStatic(t, c, "a", false, protocols, staticConfig{topics: []string{"t", "u"}})
				wantAssigned(t, map[string]int{"t": 4, "u": 4}, leader, follower)
				last := lastOf(leader, member.EventAssigned)
				if got := last.Generation - before; !last.Leader || got != 2 {
					t.Errorf("got leader %v after %d generations, want true after 2: one revokes, one assigns", last.Leader, got)
				}
			})
		})
	}
}

// The leader takes no part in detecting the change, so it may be any client.
func TestAStaticFollowerOfAnotherClientRestarts(t *testing.T) {
	restarts := func(t *T, c *Cluster) {
		time.Sleep(10 * time.Second)
		follower, stop := startStatic(t, c, "b", false, nil, staticConfig{topics: []string{"t"}})
		for _, step := range []struct {
			cfg         staticConfig
			generations int32
		}{
			{staticConfig{topics: []string{"t"}}, 0},
			{staticConfig{topics: []string{"t"}, traits: member.Traits{Capacity: 2}}, 1},
		} {
			before := generationOf(follower)
			stop()
			follower, stop = startStatic(t, c, "b", false, nil, step.cfg)
			if got := generationOf(follower) - before; got != step.generations {
				t.Errorf("restart with %+v: got %d rebalances, want %d", step.cfg, got, step.generations)
			}
		}
	}
	t.Run("kgo", func(t *testing.T) {
		simulate(t, threeTopics, func(t *T, c *Cluster) {
			leader := c.Host("kgo").Client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))
			defer leader.Close()
			restarts(t, c)
		})
	})
	t.Run("Java", func(t *testing.T) {
		folder := os.Getenv("GROUPKIT_SIMULATE")
		process, err := startJava("-cp", folder+"/assignor:"+folder+"/clients/kafka-clients-3.4.0.jar:"+folder+"/coordinator/*", "JavaAssignor")
		if err != nil {
			t.Fatal(err)
		}
		defer process.close()
		simulate(t, Setup{Topics: map[string]int32{"t": 8}}, func(t *T, c *Cluster) {
			java := &javaConsumer{t: t, process: process, client: c.Host("java").Client()}
			ended := make(chan struct{})
			go func() { defer close(ended); java.run() }()
			defer func() { java.client.Close(); <-ended }()
			restarts(t, c)
		})
	})
}

// crashWhenAssigned starts the static member "b". Nothing that it sends after its nth assignment
// arrives before the scenario's checks.
func crashWhenAssigned(c *Cluster, nth int, topics ...string) (crashed <-chan struct{}) {
	host, done := c.Host("crashes"), make(chan struct{})
	var mu sync.Mutex
	host.Hook(member.HooksConfig{OnEvent: func(e member.Event) {
		mu.Lock()
		defer mu.Unlock()
		if e.Kind != member.EventAssigned {
			return
		}
		if nth--; nth == 0 {
			host.Cut(2 * time.Minute)
			close(done)
		}
	}}, kgo.InstanceID("b"), kgo.ConsumeTopics(topics...))
	return done
}

func TestAStaticFollowerCrashesBeforeItTriggersTheRebalance(t *testing.T) {
	simulate(t, threeTopics, func(t *T, c *Cluster) {
		leader, _ := startStatic(t, c, "a", true, nil, staticConfig{topics: []string{"t"}})
		_, stop := startStatic(t, c, "b", true, nil, staticConfig{topics: []string{"t"}})
		before := len(leader.Events(member.EventPlanned))
		stop()
		<-crashWhenAssigned(c, 1, "t", "u")
		time.Sleep(5 * time.Second)
		follower, _ := startStatic(t, c, "b", true, nil, staticConfig{topics: []string{"t", "u"}})
		wantAssigned(t, map[string]int{"t": 4, "u": 4}, leader, follower)
		if got := rebalancesSince(leader, before); got != 1 {
			t.Errorf("got %d rebalances, want 1", got)
		}
	})
}

// Revoked partitions are withheld until their previous owner rejoins, which its successor has to do.
func TestAStaticFollowerCrashesWhileItRevokes(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 4, "u": 4}}, func(t *T, c *Cluster) {
		leader, _ := startStatic(t, c, "a", true, nil, staticConfig{topics: []string{"t"}})
		crashed := crashWhenAssigned(c, 2, "u")
		time.Sleep(time.Minute)
		third := c.Host("c").Hook(member.HooksConfig{}, kgo.ConsumeTopics("u"))
		<-crashed
		time.Sleep(5 * time.Second)
		wantAssigned(t, map[string]int{}, third)
		follower, _ := startStatic(t, c, "b", true, nil, staticConfig{topics: []string{"u"}})
		wantAssigned(t, map[string]int{"t": 4, "u": 4}, leader, follower, third)
	})
}

// A member that is killed after it drained, and before it left, gets partitions again.
func TestAStaticFollowerRestartsAfterItDrained(t *testing.T) {
	simulate(t, threeTopics, func(t *T, c *Cluster) {
		cfg := staticConfig{topics: []string{"t"}}
		startStatic(t, c, "a", false, nil, cfg)
		drained, stop := startStatic(t, c, "b", false, nil, staticConfig{topics: cfg.topics, traits: member.Traits{Draining: true}})
		wantAssigned(t, map[string]int{}, drained)
		stop()
		follower, _ := startStatic(t, c, "b", false, nil, cfg)
		wantAssigned(t, map[string]int{"t": 2}, follower)
	})
}

// With server-side assignment the broker detects the change, also of a classic member.
func TestAStaticMemberOfAKIP848GroupRestartsWithAnotherTopic(t *testing.T) {
	for name, protocol := range map[string]member.GroupProtocol{"consumer": member.ConsumerProtocol, "classic": member.ClassicProtocol} {
		t.Run(name, func(t *testing.T) {
			simulate(t, threeTopics, func(t *T, c *Cluster) {
				other := c.Host("a").Join(member.Config{GroupProtocol: member.ConsumerProtocol}, nil)
				start := func(topics ...string) *Member {
					defer time.Sleep(time.Minute)
					return c.Host("b").Join(member.Config{GroupProtocol: protocol, Topics: topics, Client: []kgo.Opt{kgo.InstanceID("b")}}, nil)
				}
				time.Sleep(10 * time.Second)
				shut(t, start("t"))
				restarted := start("t", "u")
				if got := other.Health().Owned + restarted.Health().Owned; got != 8 {
					t.Errorf("got %d owned partitions, want 8", got)
				}
			})
		})
	}
}
