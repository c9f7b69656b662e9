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
)

const (
	// every is how long after one member the next is stopped.
	every = 10 * time.Second
	// settling is how long a group may take until all partitions are handled.
	settling = 5 * time.Minute
	// busy is how long to wait for other programs to leave the machine alone.
	busy = 10 * time.Minute
	// crashed is how long a crash is followed: for longer than a session of 45 s, and the rounds after it.
	crashed = 60 * time.Second
	// without is how long the coordinator is away.
	without = 40 * time.Second
)

// A result is what a setup cost.
type result struct {
	Setup                      string
	Deploy, Crash, Coordinator figure
}

// A trial measures several setups at the same time: each has a group of its own on the same topic.
type trial struct {
	cluster *cluster.Cluster
	client  *kgo.Client
	topic   string
	leads   int32 // the broker that coordinates all groups
	writes  *writes
	groups  []*group
}

// try measures these setups.
func try(ctx context.Context, c *cluster.Cluster, setups []setup) ([]result, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Seeds()...))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	t := &trial{cluster: c, client: client, topic: fmt.Sprintf("deploy-%d", time.Now().UnixNano()), writes: newWrites(partitions)}
	if err := t.prepare(ctx, setups); err != nil {
		return nil, err
	}
	return t.run(ctx)
}

// prepare creates the topic on one broker, and groups that another coordinates.
func (t *trial) prepare(ctx context.Context, setups []setup) error {
	admin := kadm.NewClient(t.client)
	for n := 0; len(t.groups) < len(setups); n++ {
		setup := setups[len(t.groups)]
		name := fmt.Sprintf("%s-%s-%d", t.topic, strings.ReplaceAll(setup.Name, " ", "-"), n)
		found := admin.FindGroupCoordinators(ctx, name)
		if err := found.Error(); err != nil {
			return fmt.Errorf("nobody coordinates the group %s: %w", name, err)
		}
		if id := found[name].NodeID; len(t.groups) == 0 || id == t.leads {
			t.leads = id
			t.groups = append(t.groups, newGroup(setup, t.cluster.Seeds(), name, t.topic))
		}
	}
	others := slices.DeleteFunc(t.cluster.NodeIDs(), func(id int32) bool { return id == t.leads })
	return createTopic(ctx, t.client, t.topic, others[0])
}

func (t *trial) run(ctx context.Context) (results []result, err error) {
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
	if err := t.settle(ctx); err != nil {
		return nil, err
	}
	if err := t.calm(ctx); err != nil {
		return nil, err
	}
	results = make([]result, len(t.groups))
	for i, g := range t.groups {
		results[i].Setup = g.setup.Name
	}
	for _, trouble := range []struct {
		lasts time.Duration
		do    func(context.Context, *group) error
		into  func(*result) *figure
	}{
		{(members + 1) * every, deploy, func(r *result) *figure { return &r.Deploy }},
		{crashed, crash, func(r *result) *figure { return &r.Crash }},
	} {
		figures, err := t.each(ctx, trouble.lasts, trouble.do)
		if err != nil {
			return nil, err
		}
		for i := range results {
			*trouble.into(&results[i]) = figures[i]
		}
		if err := t.settle(ctx); err != nil {
			return nil, err
		}
	}
	if err := t.loseCoordinator(ctx, results); err != nil {
		return nil, err
	}
	cancel(nil)
	writing.Wait()
	time.Sleep(2 * time.Second)
	for _, g := range t.groups {
		if missing := g.handlings.missing(t.writes, time.Now()); missing > 0 {
			return nil, fmt.Errorf("%s did not handle %d records", g.setup.Name, missing)
		}
	}
	return results, nil
}

// deploy replaces all members, one after the other.
func deploy(ctx context.Context, g *group) error {
	for i := range members {
		next := time.Now().Add(every)
		if err := g.replace(i); err != nil {
			return err
		}
		if err := pause(ctx, time.Until(next)); err != nil {
			return err
		}
	}
	return nil
}

// crash kills a member, and starts the next in its place.
func crash(_ context.Context, g *group) error {
	const victim = members / 2
	g.processes[victim].kill()
	return g.start(victim, gone)
}

// loseCoordinator kills the broker that coordinates all groups, and brings it back.
func (t *trial) loseCoordinator(ctx context.Context, results []result) error {
	s := span{from: time.Now()}
	s.to = s.from.Add(without)
	if err := t.cluster.Kill(ctx, t.leads); err != nil {
		return err
	}
	if err := pause(ctx, time.Until(s.to)+2*noticeable); err != nil {
		return err
	}
	for i, g := range t.groups {
		results[i].Coordinator = g.handlings.figure(t.writes, s)
		log.Printf("%s: %+v", g.setup.Name, results[i].Coordinator)
	}
	if err := t.cluster.Restart(ctx, t.leads); err != nil {
		return err
	}
	return t.settle(ctx)
}

// each does something to each group, one a while after the other, so that they disturb each other
// less, and measures it for the same time.
func (t *trial) each(ctx context.Context, lasts time.Duration, do func(context.Context, *group) error) ([]figure, error) {
	figures, errs := make([]figure, len(t.groups)), make([]error, len(t.groups))
	var doing sync.WaitGroup
	for i, g := range t.groups {
		doing.Go(func() {
			errs[i] = func() error {
				if err := pause(ctx, time.Duration(i)*every/time.Duration(len(t.groups))); err != nil {
					return err
				}
				s := span{from: time.Now()}
				s.to = s.from.Add(lasts)
				if err := do(ctx, g); err != nil {
					return fmt.Errorf("%s: %w", g.setup.Name, err)
				}
				if err := pause(ctx, time.Until(s.to)+2*noticeable); err != nil {
					return err
				}
				figures[i] = g.handlings.figure(t.writes, s)
				log.Printf("%s: %+v", g.setup.Name, figures[i])
				return nil
			}()
		})
	}
	doing.Wait()
	return figures, errors.Join(errs...)
}

// calm waits until partitions have a handler while nothing happens. If they seem to have none, other
// programs keep the machine busy, and what would be measured is not what the setups cost.
func (t *trial) calm(ctx context.Context) error {
	const look, most = 10 * time.Second, 0.001 // of the time of all partitions
	for deadline := time.Now().Add(busy); ; {
		s := span{from: time.Now()}
		s.to = s.from.Add(look)
		if err := pause(ctx, look+2*noticeable); err != nil {
			return err
		}
		worst := 0.0
		for _, g := range t.groups {
			worst = max(worst, g.handlings.figure(t.writes, s).Waited.Seconds()/(partitions*look.Seconds()))
		}
		if worst <= most {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the machine is too busy to measure anything: records wait %.1f %% of the time although nothing happens; try again when less else runs", 100*worst)
		}
		log.Printf("the machine is busy: records wait %.1f %% of the time although nothing happens", 100*worst)
	}
}

// settle waits until all groups handle all partitions.
func (t *trial) settle(ctx context.Context) error {
	deadline := time.Now().Add(settling)
	for {
		if err := pause(ctx, 3*time.Second); err != nil {
			return err
		}
		unsettled := slices.IndexFunc(t.groups, func(g *group) bool { return !g.settled(t.writes) })
		if unsettled < 0 {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%s does not handle all partitions after %s", t.groups[unsettled].setup.Name, settling)
		}
	}
}

// pause returns after a while, or with the reason for which ctx ended.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
