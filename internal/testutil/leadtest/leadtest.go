// Package leadtest holds the contract tests of member.HooksConfig.Lead. They run on both membertest and a real
// Kafka, so that a user's test on the former holds on the latter.
package leadtest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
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

// A Group fails its test if terms overlap, or if their fencing tokens do not increase.
type Group struct {
	t      *testing.T
	config member.Config

	mu     sync.Mutex
	leader *process // the member on which Lead runs, or nil
	terms  int
	token  member.FencingToken
}

// NewGroup returns a group without members. The topic must exist.
func NewGroup(t *testing.T, client []kgo.Opt, group, topic string) *Group {
	config := member.Config{Group: group, Topics: []string{topic}, Client: append(slices.Clone(client), kgo.HeartbeatInterval(200*time.Millisecond))}
	config.Logger, config.ReplanInterval = slog.New(slog.DiscardHandler), time.Millisecond
	return &Group{t: t, config: config}
}

type process struct {
	*member.Member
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
	p, config := &process{instance: instance}, g.config
	if instance != "" {
		config.Client = append(slices.Clone(config.Client), kgo.InstanceID(instance))
	}
	config.Lead = func(ctx context.Context, term member.Term) error { return g.lead(ctx, p, term) }
	config.OnEvent = func(e member.Event) {
		if e.Kind == member.EventAssigned {
			g.mu.Lock()
			defer g.mu.Unlock()
			p.generation = e.Generation
		}
	}
	var err error
	if p.Member, err = member.New(config); err != nil {
		g.t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { _ = p.Run(context.Background(), func(context.Context, []*kgo.Record) error { return nil }) })
	g.t.Cleanup(func() {
		_ = p.Close(context.Background())
		running.Wait()
	})
	return p
}

func (g *Group) lead(ctx context.Context, p *process, term member.Term) error {
	g.mu.Lock()
	if g.leader != nil {
		g.t.Error("Lead runs on two members, want one")
	}
	if token := term.FencingToken(); g.terms > 0 && token.Compare(g.token) <= 0 {
		g.t.Errorf("got the fencing token %s, want one above %s", token, g.token)
	}
	g.leader, g.terms, g.token = p, g.terms+1, term.FencingToken()
	g.mu.Unlock()
	<-ctx.Done()
	if cause := context.Cause(ctx); !errors.Is(cause, member.ErrClosed) {
		g.t.Errorf("a term ended with %v, want ErrClosed", cause)
	}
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
