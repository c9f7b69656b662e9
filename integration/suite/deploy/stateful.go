package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/suite/internal/ledger"
)

const (
	// statefulMembers is the size of a stateful group after its scale-up. It is small because each
	// replacement takes longer than loadTime.
	statefulMembers = 3
	// steadyDuration is how long a group is measured without a disruption, to show the machine's noise.
	steadyDuration = 5 * time.Second
)

// A phase is one part of the stateful scenario, as measured for one setup.
type phase struct {
	Setup, Name string
	Took        time.Duration
	Waits       ledger.Waits
	Redelivered int
}

// compareStateful measures the stateful setups side by side, and prints their table.
//
// groupkit uses WarmUp and HandOver, and kgo pauses new partitions while it loads in the background. Without
// WarmUp, groupkit waits for the state too. During a warm-up, both members hold the state.
func compareStateful(ctx context.Context, setups []setup) (err error) {
	// With Kafka's default delay, the first members join in one rebalance and load their state once.
	c, err := cluster.New(ctx, cluster.WithPatience(), cluster.WithProperty("group.initial.rebalance.delay.ms", ""))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Seeds()...))
	if err != nil {
		return err
	}
	defer client.Close()
	t := newTrial(c, client)
	if err := t.prepare(ctx, setups); err != nil {
		return err
	}

	ctx, cancel := context.WithCancelCause(ctx)
	var writing, running sync.WaitGroup
	defer writing.Wait()
	defer cancel(nil)
	writing.Go(func() { cancel(write(ctx, c.Seeds(), t.topic, t.writes)) })
	phases := make([][]phase, len(t.groups))
	for i, g := range t.groups {
		running.Go(func() {
			defer g.kill()
			var err error
			if phases[i], err = t.runStateful(ctx, g); err != nil {
				cancel(fmt.Errorf("%s: %w", g.setup.Name, err))
			}
		})
	}
	running.Wait()
	if err := context.Cause(ctx); err != nil {
		return err
	}
	fmt.Print(statefulTable(phases))
	return nil
}

// runStateful takes one group through the scenario.
func (t *trial) runStateful(ctx context.Context, g *group) (phases []phase, err error) {
	for i := range statefulMembers - 1 {
		if err := g.start(i, 0); err != nil {
			return nil, err
		}
	}
	if err := t.settle(ctx, g); err != nil {
		return nil, err
	}
	steps := []struct {
		name string
		do   func() error
	}{
		{"Steady", func() error { return pause(ctx, steadyDuration) }},
		{"Scale-up", func() error {
			if err := g.start(statefulMembers-1, 0); err != nil {
				return err
			}
			return t.settle(ctx, g)
		}},
		{"Rolling deploy", func() error { return t.surge(ctx, g) }},
	}
	for _, step := range steps {
		s := ledger.Span{From: time.Now()}
		if err := step.do(); err != nil {
			return nil, err
		}
		s.To = time.Now()
		if err := t.awaitHandled(ctx, g, s.To); err != nil {
			return nil, err
		}
		p := phase{
			Setup: g.setup.Name, Name: step.name, Took: s.To.Sub(s.From),
			Waits: g.handlings.Waits(t.writes, s), Redelivered: g.handlings.Cost(t.writes, s).Redelivered,
		}
		log.Printf("%s: %s: %+v", p.Setup, p.Name, p.Waits)
		phases = append(phases, p)
	}
	return phases, nil
}

// surge replaces the members one at a time, as a Kubernetes Deployment with maxSurge 1 does: the
// replacement starts before the old member gets SIGTERM.
func (t *trial) surge(ctx context.Context, g *group) error {
	for i := range statefulMembers {
		old := g.processes[i]
		err := g.start(i, 0)
		if err == nil {
			err = pause(ctx, restartGap)
		}
		if err != nil {
			old.Kill()
			return err
		}
		if err := old.stop(); err != nil {
			return err
		}
		if err := t.settle(ctx, g); err != nil {
			return err
		}
		log.Printf("%s: member %d is replaced", g.setup.Name, i)
	}
	return nil
}

// awaitHandled waits until the group has handled every record that was written before the given time.
func (t *trial) awaitHandled(ctx context.Context, g *group, before time.Time) error {
	for {
		missing := g.handlings.Missing(t.writes, before)
		if missing == 0 {
			return nil
		}
		if time.Since(before) > settleTimeout {
			return fmt.Errorf("%d records are not handled after %s", missing, settleTimeout)
		}
		if err := pause(ctx, tick); err != nil {
			return err
		}
	}
}
