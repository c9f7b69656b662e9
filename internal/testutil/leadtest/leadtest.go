// Package leadtest holds the contract tests of member.HooksConfig.Lead. They run on both membertest and a real
// Kafka, so that a user's test on the former holds on the latter.
package leadtest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// patience bounds each wait. A passing test never reaches it.
const patience = 5 * time.Minute

// Contract holds the tests by name.
var Contract = map[string]func(*Group){
	"one member leads after each failover": func(g *Group) {
		members := g.start(4)
		for terms := 1; len(members) > 0; terms++ {
			leader := g.settle(members, terms)
			g.stop(leader)
			members = slices.DeleteFunc(members, func(p *process) bool { return p == leader })
		}
	},
	"a successor's term outlasts rebalances": func(g *Group) {
		members := g.start(4)
		g.stop(members[0])
		members = members[1:]
		leader := g.settle(members, 2)
		before := g.generation(leader)
		leader.Replan("test")
		g.await("Replan starts a rebalance", func() bool { return leader.generation > before })
		members = append(members, g.join(""))
		g.settle(members, 2)
		follower := slices.IndexFunc(members, func(p *process) bool { return p != leader })
		g.stop(members[follower])
		g.settle(slices.Delete(members, follower, follower+1), 2)
	},
	"one member leads after a static leader restarts": func(g *Group) {
		first := g.start(1)[0]
		members := []*process{g.join("a"), g.join("b"), g.join("c")}
		g.settle(append([]*process{first}, members...), 1)
		g.stop(first)
		leader := g.settle(members, 2)
		g.stop(leader)
		members[slices.Index(members, leader)] = g.join(leader.instance)
		g.settle(members, 3)
	},
}

// A Config describes a member to start. The caller adapts it, because internal packages must not import member.
type Config struct {
	Client   []kgo.Opt
	Lead     func(ctx context.Context, token int64) error
	Assigned func(generation int32)
}

// A Member is a member.Member.
type Member interface {
	Replan(reason string)
	Leading() bool
	Close(context.Context) error
}

// A Group fails its test if terms overlap, or if their fencing tokens do not increase.
type Group struct {
	t      *testing.T
	launch func(Config) Member

	mu     sync.Mutex
	leader *process // the member on which Lead runs, or nil
	terms  int
	token  int64
}

// NewGroup returns a group without members. launch starts a member of it.
func NewGroup(t *testing.T, launch func(Config) Member) *Group { return &Group{t: t, launch: launch} }

type process struct {
	Member
	instance   string
	generation int32 // of its last assignment; guarded by Group.mu
}

// start starts the first n members. The first of them leads.
func (g *Group) start(n int) []*process {
	members := []*process{g.join("")}
	g.settle(members, 1)
	for len(members) < n {
		members = append(members, g.join(""))
	}
	g.settle(members, 1)
	return members
}

// join starts a member, which is static if instance is not empty.
func (g *Group) join(instance string) *process {
	p := &process{instance: instance}
	config := Config{
		Client: []kgo.Opt{kgo.HeartbeatInterval(200 * time.Millisecond)},
		Lead:   func(ctx context.Context, token int64) error { return g.lead(ctx, p, token) },
		Assigned: func(generation int32) {
			g.mu.Lock()
			defer g.mu.Unlock()
			p.generation = generation
		},
	}
	if instance != "" {
		config.Client = append(config.Client, kgo.InstanceID(instance))
	}
	p.Member = g.launch(config)
	return p
}

func (g *Group) lead(ctx context.Context, p *process, token int64) error {
	g.mu.Lock()
	if g.leader != nil {
		g.t.Error("Lead runs on two members, want one")
	}
	if token <= g.token {
		g.t.Errorf("got the fencing token %d, want one above %d", token, g.token)
	}
	g.leader = p
	g.terms++
	g.token = token
	g.mu.Unlock()
	<-ctx.Done()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.leader = nil
	return nil
}

func (g *Group) stop(p *process) {
	if err := p.Close(context.Background()); err != nil {
		g.t.Errorf("Close returned %v, want nil", err)
	}
}

func (g *Group) generation(p *process) int32 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return p.generation
}

// settle waits until the members are in one generation and Lead runs, and returns the leader. The group must have
// had the given number of terms.
func (g *Group) settle(members []*process, terms int) (leader *process) {
	g.t.Helper()
	var got int
	g.await(fmt.Sprintf("one of %d members leads", len(members)), func() bool {
		leader, got = g.leader, g.terms
		return slices.Contains(members, leader) && !slices.ContainsFunc(members, func(p *process) bool { return p.generation != leader.generation })
	})
	if got != terms {
		g.t.Fatalf("got %d terms, want %d", got, terms)
	}
	for _, p := range members {
		if p.Leading() != (p == leader) {
			g.t.Fatalf("got Leading() = %t, want it true only on the member that runs Lead", p.Leading())
		}
	}
	return leader
}

// await polls cond with g.mu held.
func (g *Group) await(what string, cond func() bool) {
	g.t.Helper()
	for began := time.Now(); time.Since(began) < patience; time.Sleep(50 * time.Millisecond) {
		g.mu.Lock()
		done := cond()
		g.mu.Unlock()
		if done {
			return
		}
	}
	g.t.Fatalf("timed out after %s waiting until %s", patience, what)
}
