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
	"github.com/groupkit/groupkit/integration/internal/ledger"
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

// A trial measures several setups concurrently, each in its own group on the same topic.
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

func (t *trial) impact(g *group, s ledger.Span) impact {
	return impact{Cost: g.handlings.Cost(t.writes, s), Waits: g.handlings.WaitsSoFar(t.writes, s)}
}

// try measures the setups.
func try(ctx context.Context, c *cluster.Cluster, setups []setup, measured []disruption) ([]result, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Seeds()...))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	t := newTrial(c, client)
	if err := t.prepare(ctx, setups); err != nil {
		return nil, err
	}
	return t.run(ctx, measured)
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

func (t *trial) run(ctx context.Context, measured []disruption) (results []result, err error) {
	defer func() {
		for _, g := range t.groups {
			err = errors.Join(err, g.stop())
		}
	}()
	for i := range members {
		for _, g := range t.groups {
			if err := g.start(i, time.Second); err != nil {
				return nil, err
			}
		}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var writing sync.WaitGroup
	defer writing.Wait()
	defer cancel(nil)
	writing.Go(func() { cancel(write(ctx, t.cluster.Seeds(), t.topic, t.writes)) })
	if err := t.settle(ctx, t.groups...); err != nil {
		return nil, err
	}
	if err := t.awaitIdle(ctx); err != nil {
		return nil, err
	}
	results = make([]result, len(t.groups))
	for i, g := range t.groups {
		results[i] = result{g.setup.Name, make(map[disruption]impact)}
	}
	for _, d := range measured {
		costs, err := t.disrupt(ctx, d)
		if err != nil {
			return nil, err
		}
		for i := range results {
			results[i].Impacts[d] = costs[i]
		}
		if err := t.settle(ctx, t.groups...); err != nil {
			return nil, err
		}
	}
	cancel(nil)
	writing.Wait()
	time.Sleep(2 * time.Second)
	for _, g := range t.groups {
		if missing := g.handlings.Missing(t.writes, time.Now()); missing > 0 {
			return nil, fmt.Errorf("%s did not handle %d records", g.setup.Name, missing)
		}
	}
	return results, nil
}

// disrupt returns the impact of d on each group.
func (t *trial) disrupt(ctx context.Context, d disruption) ([]impact, error) {
	switch d {
	case aDeploy:
		return t.each(ctx, (members+1)*restartInterval, deploy)
	case aCrash:
		return t.each(ctx, crashDuration, crash)
	}
	return t.loseCoordinator(ctx)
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

// loseCoordinator kills the coordinator of all groups, and restarts it.
func (t *trial) loseCoordinator(ctx context.Context) (costs []impact, err error) {
	s := ledger.Span{From: time.Now()}
	s.To = s.From.Add(coordinatorOutage)
	if err := t.cluster.Kill(ctx, t.coordinator); err != nil {
		return nil, err
	}
	if err := pause(ctx, time.Until(s.To)+2*ledger.Noticeable); err != nil {
		return nil, err
	}
	for i, g := range t.groups {
		costs = append(costs, t.impact(g, s))
		log.Printf("%s: %+v", g.setup.Name, costs[i])
	}
	return costs, t.cluster.Restart(ctx, t.coordinator)
}

// each applies a disruption to every group and measures it for the same duration. The groups are
// staggered, so that they interfere less.
func (t *trial) each(ctx context.Context, lasts time.Duration, do func(context.Context, *group) error) ([]impact, error) {
	costs, errs := make([]impact, len(t.groups)), make([]error, len(t.groups))
	var doing sync.WaitGroup
	for i, g := range t.groups {
		doing.Go(func() {
			errs[i] = func() error {
				if err := pause(ctx, time.Duration(i)*restartInterval/time.Duration(len(t.groups))); err != nil {
					return err
				}
				s := ledger.Span{From: time.Now()}
				s.To = s.From.Add(lasts)
				if err := do(ctx, g); err != nil {
					return fmt.Errorf("%s: %w", g.setup.Name, err)
				}
				if err := pause(ctx, time.Until(s.To)+2*ledger.Noticeable); err != nil {
					return err
				}
				costs[i] = t.impact(g, s)
				log.Printf("%s: %+v", g.setup.Name, costs[i])
				return nil
			}()
		})
	}
	doing.Wait()
	return costs, errors.Join(errs...)
}

// awaitIdle waits until records are handled promptly without any disruption. Otherwise other programs
// are loading the machine, and would distort the results.
func (t *trial) awaitIdle(ctx context.Context) error {
	const window, most = 10 * time.Second, 0.001 // the fraction of all partitions' time
	for deadline := time.Now().Add(idleTimeout); ; {
		s := ledger.Span{From: time.Now()}
		s.To = s.From.Add(window)
		if err := pause(ctx, window+2*ledger.Noticeable); err != nil {
			return err
		}
		worst := 0.0
		for _, g := range t.groups {
			worst = max(worst, g.handlings.Cost(t.writes, s).Waited.Seconds()/(partitions*window.Seconds()))
		}
		if worst <= most {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the machine is too busy: records wait %.1f %% of the time without any disruption; retry on an idle machine", 100*worst)
		}
		log.Printf("the machine is busy: records wait %.1f %% of the time without any disruption", 100*worst)
	}
}

// settle waits until the groups handle all partitions.
func (t *trial) settle(ctx context.Context, groups ...*group) error {
	deadline := time.Now().Add(settleTimeout)
	for {
		if err := pause(ctx, 3*time.Second); err != nil {
			return err
		}
		unsettled := slices.IndexFunc(groups, func(g *group) bool { return !g.settled(t.writes) })
		if unsettled < 0 {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%s does not handle all partitions after %s", groups[unsettled].setup.Name, settleTimeout)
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
