// Package explaintest provokes each known cause of rebalances in a consumer group, and checks that
// [inspect.Inspector.Explain] diagnoses it. The simulation and the integration tests run the same
// cases, each with its own [Env]. Diagnosis from __consumer_offsets is tested only on real brokers.
package explaintest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member"
)

// Partitions is the number of partitions that the topic of a [Group] starts with.
const Partitions = 6

// An Env is a simulated or real cluster. Its methods fail the test on an error.
type Env interface {
	// Client returns a client with the given client ID, which the caller closes. setCut(true)
	// stops its requests from reaching the brokers.
	Client(id string, opts ...kgo.Opt) (client *kgo.Client, setCut func(bool))
	NewTopic(partitions int32) string
	SetPartitions(topic string, partitions int32)
	// Await polls cond until it is true. cond also returns the observed state.
	Await(what string, cond func() (bool, string))
}

// A Group is a consumer group whose members log their events.
type Group struct {
	Name, Topic string

	t   testing.TB
	env Env

	idle       atomic.Bool  // no records are produced
	assignTime atomic.Int64 // the duration of a slowAssignor call
	revokeTime atomic.Int64 // the duration of the next slow revocation

	mu      sync.Mutex
	workers []*Worker
	logs    []*Log
}

// NewGroup returns a group without members. Its workers leave when the test ends.
func NewGroup(t testing.TB, env Env, name, topic string) *Group {
	g := &Group{Name: name, Topic: topic, t: t, env: env}
	t.Cleanup(func() {
		var leaving sync.WaitGroup
		for _, w := range g.started() {
			leaving.Go(w.Leave)
		}
		leaving.Wait()
	})
	return g
}

// started returns all workers in the order of their start.
func (g *Group) started() []*Worker {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.workers)
}

// Start starts a kgo consumer with [member.Hooks] and the cooperative-sticky assignor.
func (g *Group) Start(name string, opts ...kgo.Opt) *Worker {
	return g.startWith(name, protocols(assign.CooperativeSticky()), opts...)
}

func (g *Group) startWith(name string, cfg member.HooksConfig, opts ...kgo.Opt) *Worker {
	cfg.Logger = g.NewLog().Logger()
	hooks, err := member.NewHooks(cfg)
	if err != nil {
		g.t.Fatal(err)
	}
	return g.run(name, hooks, append(hooks.Opts(), opts...))
}

// startPlain starts a kgo consumer without hooks, which logs only its group errors.
func (g *Group) startPlain(name string, opts ...kgo.Opt) *Worker {
	return g.run(name, nil, append([]kgo.Opt{kgo.WithHooks(errorLogger{g.NewLog().Logger(), g.Name, name})}, opts...))
}

// startSlowAssignor starts a member whose assignor takes assignTime, and whose session outlasts that.
func (g *Group) startSlowAssignor(name string) {
	cfg := protocols(slowAssignor{assign.Range(), &g.assignTime})
	cfg.PlanTimeout = 15 * time.Second
	g.startWith(name, cfg, kgo.SessionTimeout(20*time.Second))
}

// run starts a member with a short session and frequent commits.
func (g *Group) run(name string, hooks *member.Hooks, opts []kgo.Opt) *Worker {
	ctx, cancel := context.WithCancel(context.Background())
	w := &Worker{hooks: hooks, stop: cancel, done: make(chan struct{})}
	w.client, w.setCut = g.env.Client(name, append([]kgo.Opt{
		kgo.ConsumerGroup(g.Name), kgo.ConsumeTopics(g.Topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.SessionTimeout(6 * time.Second), kgo.HeartbeatInterval(300 * time.Millisecond), kgo.RebalanceTimeout(20 * time.Second),
		kgo.AutoCommitInterval(400 * time.Millisecond), kgo.MetadataMinAge(500 * time.Millisecond), kgo.MetadataMaxAge(time.Second),
	}, opts...)...)
	if hooks != nil {
		if err := hooks.Attach(w.client); err != nil {
			g.t.Fatal(err)
		}
	}
	go w.poll(ctx)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.workers = append(g.workers, w)
	return w
}

// AwaitMembers waits until the group is stable with n members in two polls a second apart, so that
// a follow-up rebalance is over too.
func (g *Group) AwaitMembers(n int) {
	client, _ := g.env.Client("observer")
	defer client.Close()
	admin := kadm.NewClient(client)
	wasStable := false
	g.env.Await(fmt.Sprintf("group %s is stable with %d members", g.Name, n), func() (bool, string) {
		stable, state := g.isStable(admin, n)
		if stable && wasStable {
			return true, state
		}
		wasStable = stable
		time.Sleep(time.Second)
		return false, state
	})
}

func (g *Group) isStable(admin *kadm.Client, members int) (bool, string) {
	groups, err := admin.DescribeGroups(g.t.Context(), g.Name)
	if err != nil {
		return false, err.Error()
	}
	classic := groups[g.Name]
	if classic.State == "Stable" && len(classic.Members) == members && len(classic.AssignedPartitions()[g.Topic]) == Partitions {
		return true, classic.State
	}
	kip848, err := admin.DescribeConsumerGroups(g.t.Context(), g.Name)
	return err == nil && kip848[g.Name].State == "Stable" && len(kip848[g.Name].Members) == members,
		fmt.Sprintf("classic: %s with %d members; KIP-848: %s with %d", classic.State, len(classic.Members), kip848[g.Name].State, len(kip848[g.Name].Members))
}

// produce writes records until ctx is canceled, so that the members keep committing.
func (g *Group) produce(ctx context.Context) {
	client, _ := g.env.Client("producer", kgo.DefaultProduceTopic(g.Topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	defer client.Close()
	for ; ctx.Err() == nil; xtime.Sleep(ctx, 200*time.Millisecond) {
		for n := 0; n < 2*Partitions && !g.idle.Load(); n++ {
			client.Produce(ctx, kgo.StringRecord(fmt.Sprint(n)), nil)
		}
	}
}
