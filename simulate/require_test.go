package simulate

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// Members with and without the required label come and go, while the rule and OnPlan fail now and then.
func TestRequireHoldsInRandomGroups(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			topics := map[string]int32{"t": 6, "t-g-retry-1000": 2, "g.replay": 1}
			simulate(t, Setup{Seed: seed, Topics: topics, Last: 60}, func(t *T, c *Cluster) {
				g := &requiringGroup{t: t, c: c, random: rand.New(rand.NewPCG(seed, 0)), warms: seed&1 != 0, holds: seed&2 != 0, reviews: seed&4 != 0}
				for range 30 {
					g.change()
					time.Sleep(time.Duration(g.random.IntN(15_000)) * time.Millisecond)
				}
				g.ruleFails.Store(false)
				g.onPlanFails.Store(false)

				for _, p := range slices.Clone(g.processes) {
					if p.large {
						g.kill(p)
					}
				}
				g.start("", false)
				g.await(4, true)
				g.start("", true)
				g.await(g.partitions(), false)
			})
		})
	}
}

// A requiringGroup keeps the first two partitions of "t" on large members.
type requiringGroup struct {
	t      *T
	c      *Cluster
	random *rand.Rand

	warms, holds, reviews  bool // members have a WarmUp instead of retries, a Hold, or OnPlan
	ruleFails, onPlanFails atomic.Bool

	processes []*requiringProcess
	started   int
}

type requiringProcess struct {
	*Member
	instance string
	large    bool
}

func (g *requiringGroup) partitions() int {
	if g.warms {
		return 6
	}
	return 9
}

func (g *requiringGroup) change() {
	large := g.random.IntN(3) == 0
	if len(g.processes) < 2 || len(g.processes) < 5 && g.random.IntN(3) == 0 {
		g.start([]string{"", fmt.Sprint("pod-", g.started)}[g.random.IntN(2)], large)
		return
	}
	p := g.processes[g.random.IntN(len(g.processes))]
	switch g.random.IntN(7) {
	case 0:
		g.kill(p)
	case 1, 2: // a static member gets the assignment of its predecessor, which may have had another label
		g.kill(p)
		g.start(p.instance, !p.large)
	case 3:
		g.remove(p)
		_ = p.Stop(g.t.Context()) // a cut member cannot commit
	case 4:
		p.host.Cut(2 * warmSession)
	case 5:
		g.ruleFails.Store(g.random.IntN(2) == 0)
	case 6:
		g.onPlanFails.Store(g.random.IntN(2) == 0)
	}
}

func (g *requiringGroup) remove(p *requiringProcess) {
	g.processes = slices.DeleteFunc(g.processes, func(other *requiringProcess) bool { return other == p })
}

func (g *requiringGroup) kill(p *requiringProcess) {
	g.remove(p)
	p.host.Kill()
}

func (g *requiringGroup) rule(c assign.Candidate) bool {
	if g.ruleFails.Load() {
		panic("the rule is broken")
	}
	return c.Partition >= 2 || c.Member.Labels["large"] == "true"
}

func (g *requiringGroup) onPlan(_ context.Context, r member.Rebalance) (assign.Plan, error) {
	if g.onPlanFails.Load() {
		return assign.Plan{}, errors.New("OnPlan is broken")
	}
	return r.Proposed, nil
}

func (g *requiringGroup) start(instance string, large bool) {
	g.started++
	host := g.c.Host(fmt.Sprint("m", g.started))
	cfg := member.Config{HandOver: true, Client: []kgo.Opt{kgo.SessionTimeout(warmSession), kgo.HeartbeatInterval(warmHeartbeat)}}
	cfg.Protocols = []member.Protocol{{Assignor: assign.Require("sizes", g.rule)}}
	cfg.Traits.Labels = map[string]string{"large": fmt.Sprint(large)}
	if !large {
		cfg.OnEvent = func(e member.Event) { g.checkSmall(host, e) }
	}
	if instance != "" {
		cfg.Client = append(cfg.Client, kgo.InstanceID(instance))
	}
	if g.holds {
		cfg.Hold.For = 3 * warmSession
	}
	if g.reviews {
		cfg.OnPlan = g.onPlan
	}
	p := &requiringProcess{instance: instance, large: large}
	if g.warms {
		cfg.WarmUp = 2 * warmSession
		p.Member = host.JoinPartitions(cfg, Stateful{Open: slowOpen(warmSession)})
	} else {
		cfg.RetryDelays = []time.Duration{time.Second}
		cfg.ReplayTopic = "g.replay"
		p.Member = host.Join(cfg, nil)
	}
	g.processes = append(g.processes, p)
}

// checkSmall checks the invariant of Require for each assignment of a member without the label.
func (g *requiringGroup) checkSmall(host *Host, e member.Event) {
	if e.Kind != member.EventAssigned {
		return
	}
	for _, tp := range e.Assigned {
		if tp.Topic != "t" || slices.Min(tp.Partitions) < 2 {
			g.t.Errorf("%s was assigned %v, want only partitions that the rule accepts for it", host.Name, e.Assigned)
		}
	}
}

// await waits until the members own that many partitions, and the leader reports the others if there are any.
func (g *requiringGroup) await(partitions int, isStarved bool) {
	await(g.t, fmt.Sprintf("%d partitions are owned, and others are reported: %t", partitions, isStarved), func() (bool, string) {
		owned, reported := 0, false
		for _, p := range g.processes {
			health := p.Health()
			owned += health.Owned
			reported = reported || health.Ready() && health.Err != nil && strings.Contains(health.Err.Error(), "cannot assign")
		}
		return owned == partitions && reported == isStarved, fmt.Sprint(owned, " and ", reported)
	})
}
