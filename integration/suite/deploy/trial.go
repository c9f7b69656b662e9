package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/suite/internal/ledger"
	"github.com/groupkit/groupkit/internal/xtime"
)

const (
	// restartInterval is about the average interval between two member restarts.
	restartInterval = 10 * time.Second
	// settleTimeout limits the time until a group handles all partitions.
	settleTimeout = 5 * time.Minute
	// idleTimeout limits the wait for an idle machine.
	idleTimeout = 10 * time.Minute
	// crashDuration is how long a crash is measured: longer than a 45 s session and the rebalances after
	// it.
	crashDuration = 60 * time.Second
	// coordinatorOutage is how long the coordinator is down.
	coordinatorOutage = 40 * time.Second
)

// A disruption is what happens to a group.
type disruption string

const (
	aDeploy      disruption = "deploy"
	aCrash       disruption = "crash"
	aCoordinator disruption = "coordinator"
)

// disruptions are in the order of the tables' columns.
var disruptions = []disruption{aDeploy, aCrash, aCoordinator}

// A result is the cost of one setup in one run.
type result struct {
	Setup   string
	Impacts map[disruption]impact
}

// An impact is the effect of one disruption on a group.
type impact struct {
	ledger.Cost
	Waits ledger.Waits // of all records, without a cut-off
}

// A trial has a topic, and a group on it for each setup.
type trial struct {
	cluster     *cluster.Cluster
	client      *kgo.Client
	topic       string
	coordinator int32 // the broker that coordinates all groups
	writes      *ledger.Writes
	groups      []*group
}

func newTrial(c *cluster.Cluster, client *kgo.Client) *trial {
	return &trial{cluster: c, client: client, topic: fmt.Sprintf("deploy-%d", time.Now().UnixNano()), writes: ledger.NewWrites(partitions)}
}

// try measures a stateless setup.
func try(ctx context.Context, c *cluster.Cluster, s setup, measured []disruption, quiet time.Duration) (result, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Seeds()...))
	if err != nil {
		return result{}, err
	}
	defer client.Close()
	t := newTrial(c, client)
	if err := t.prepare(ctx, []setup{s}); err != nil {
		return result{}, err
	}
	g := t.groups[0]
	impacts, err := t.run(ctx, g, measured, quiet)
	if err := errors.Join(err, g.stop()); err != nil {
		return result{}, err
	}
	_, err = kadm.NewClient(client).DeleteTopic(ctx, t.topic) // or later setups would have busier brokers
	return result{Setup: s.Name, Impacts: impacts}, err
}

// prepare creates the topic on one broker, and picks groups that another broker coordinates.
func (t *trial) prepare(ctx context.Context, setups []setup) error {
	admin := kadm.NewClient(t.client)
	for n := 0; len(t.groups) < len(setups); n++ {
		setup := setups[len(t.groups)]
		name := fmt.Sprintf("%s-%s-%d", t.topic, strings.ReplaceAll(setup.Name, " ", "-"), n)
		found := admin.FindGroupCoordinators(ctx, name)
		if err := found.Error(); err != nil {
			return fmt.Errorf("find the coordinator of group %s: %w", name, err)
		}
		if id := found[name].NodeID; len(t.groups) == 0 || id == t.coordinator {
			t.coordinator = id
			t.groups = append(t.groups, newGroup(setup, t.cluster.Seeds(), name, t.topic))
		}
	}
	others := slices.DeleteFunc(t.cluster.NodeIDs(), func(id int32) bool { return id == t.coordinator })
	return createTopic(ctx, t.client, t.topic, others[0])
}

func (t *trial) run(ctx context.Context, g *group, measured []disruption, quiet time.Duration) (map[disruption]impact, error) {
	for i := range members {
		if err := g.start(i, time.Second); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var writing sync.WaitGroup
	defer writing.Wait()
	defer cancel(nil)
	writing.Go(func() { cancel(write(ctx, t.cluster.Seeds(), t.topic, t.writes)) })
	if err := t.settle(ctx, g); err != nil {
		return nil, err
	}
	if err := pause(ctx, quiet); err != nil {
		return nil, err
	}
	if err := t.awaitIdle(ctx, g); err != nil {
		return nil, err
	}
	impacts := make(map[disruption]impact)
	for _, d := range measured {
		cost, err := t.disrupt(ctx, g, d)
		if err != nil {
			return nil, err
		}
		log.Printf("%s, %s: %+v", g.setup.Name, d, cost)
		impacts[d] = cost
		if err := t.settle(ctx, g); err != nil {
			return nil, err
		}
	}
	cancel(nil)
	writing.Wait()
	time.Sleep(2 * time.Second)
	if missing := g.handlings.Missing(t.writes, time.Now()); missing > 0 {
		return nil, fmt.Errorf("%d records were not handled", missing)
	}
	return impacts, nil
}

// disrupt returns the impact of d on a group.
func (t *trial) disrupt(ctx context.Context, g *group, d disruption) (impact, error) {
	switch d {
	case aDeploy:
		return t.measure(ctx, g, (members+1)*restartInterval, deploy)
	case aCrash:
		return t.measure(ctx, g, crashDuration, crash)
	}
	cost, err := t.measure(ctx, g, coordinatorOutage, t.killCoordinator)
	if err != nil {
		return impact{}, err
	}
	return cost, t.cluster.Restart(ctx, t.coordinator)
}

// restartSeconds are the intervals of a deploy. With a constant interval, every restart would come at the same
// point between two heartbeats, and that one point would decide the result.
var restartSeconds = [members]float64{10, 8.5, 11.5, 9, 12, 8, 10.5, 11, 9.5, 12.5}

// deploy replaces all members, one at a time.
func deploy(ctx context.Context, g *group) error {
	for i, seconds := range restartSeconds {
		next := time.Now().Add(time.Duration(seconds * float64(time.Second)))
		if err := g.replace(i); err != nil {
			return err
		}
		if err := pause(ctx, time.Until(next)); err != nil {
			return err
		}
	}
	return nil
}

// crash kills a member and starts its replacement.
func crash(_ context.Context, g *group) error {
	const victim = members / 2
	g.processes[victim].Kill()
	return g.start(victim, restartGap)
}

func (t *trial) killCoordinator(ctx context.Context, _ *group) error {
	return t.cluster.Kill(ctx, t.coordinator)
}

// measure applies a disruption, and returns its impact within the given duration.
func (t *trial) measure(ctx context.Context, g *group, lasts time.Duration, apply func(context.Context, *group) error) (impact, error) {
	s := ledger.Span{From: time.Now()}
	s.To = s.From.Add(lasts)
	if err := apply(ctx, g); err != nil {
		return impact{}, err
	}
	if now := time.Now(); now.After(s.To) { // slow stops must not hide the last restart
		s.To = now.Add(restartInterval)
	}
	if err := pause(ctx, time.Until(s.To)+2*ledger.Noticeable); err != nil {
		return impact{}, err
	}
	return impact{Cost: g.handlings.Cost(t.writes, s), Waits: g.handlings.WaitsSoFar(t.writes, s)}, nil
}

// awaitIdle waits until records are handled promptly without any disruption. Otherwise other programs
// are loading the machine, and would distort the results.
func (t *trial) awaitIdle(ctx context.Context, g *group) error {
	const window, most = 10 * time.Second, 0.001 // the fraction of all partitions' time
	for deadline := time.Now().Add(idleTimeout); ; {
		s := ledger.Span{From: time.Now()}
		s.To = s.From.Add(window)
		if err := pause(ctx, window+2*ledger.Noticeable); err != nil {
			return err
		}
		waiting := g.handlings.Cost(t.writes, s).Waited.Seconds() / (partitions * window.Seconds())
		if waiting <= most {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the machine is too busy: records wait %.1f %% of the time without any disruption; retry on an idle machine", 100*waiting)
		}
		log.Printf("the machine is busy: records wait %.1f %% of the time without any disruption", 100*waiting)
	}
}

// settle waits until the group handles all partitions.
func (t *trial) settle(ctx context.Context, g *group) error {
	deadline := time.Now().Add(settleTimeout)
	for {
		if err := pause(ctx, 3*time.Second); err != nil {
			return err
		}
		if g.settled(t.writes) {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the group does not handle all partitions after %s", settleTimeout)
		}
	}
}

// pause sleeps for d, or returns the cause if ctx is canceled.
func pause(ctx context.Context, d time.Duration) error {
	if !xtime.Sleep(ctx, d) {
		return context.Cause(ctx)
	}
	return nil
}
