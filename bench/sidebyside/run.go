package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/bench/oracle"
	"github.com/groupkit/groupkit/bench/peers"
	"github.com/groupkit/groupkit/bench/wire"
)

// The steps of a scenario.
const (
	fromScratch = "from scratch"
	oneLeaves   = "one leaves"
	oneJoins    = "one joins"
	rolling     = "rolling restart of ten"
)

var steps = []string{fromScratch, oneLeaves, oneJoins, rolling}

// A contestant is a peer that runs in its own process.
type contestant struct {
	Name     string // in the report
	assignor string // in the process
	java     bool
	byWeight bool // takes weights into account
}

// contestants lists the slow peers last, so that a run that times out still has the important
// results.
var contestants = []contestant{
	{Name: "groupkit balanced, totals only", assignor: peers.BalancedTotals, byWeight: true},
	{Name: "groupkit balanced", assignor: peers.Balanced, byWeight: true},
	{Name: "groupkit sticky", assignor: peers.Sticky},
	{Name: "kgo sticky", assignor: peers.KgoSticky},
	{Name: "lag-based greedy", assignor: peers.Lag, byWeight: true},
	{Name: "Java sticky", assignor: oracle.Sticky, java: true},
	{Name: "Java cooperative-sticky", assignor: oracle.CooperativeSticky, java: true},
	{Name: "sarama sticky", assignor: peers.SaramaSticky},
}

// A measurement is the result of one contestant in one step of a scenario.
type measurement struct {
	Scenario, Peer, Step string

	// NotMeasured is the reason for a missing result, or empty.
	NotMeasured string `json:",omitempty"`

	Runs    int           // number of warm runs
	Median  time.Duration // of the warm runs; for the rolling restart, the total of all rebalances
	Min     time.Duration
	Max     time.Duration
	Cold    time.Duration // the first call in the process
	Allocs  uint64        // Go only
	Bytes   uint64
	Output  uint64 // size of the assignment; see outputBytes
	Stats   assign.Stats
	Weight  float64 // of all partitions
	Squares float64 // sum of squared partition counts; lower is more even
}

// limits bound a run.
type limits struct {
	deadline time.Time     // for the whole run
	cutOff   time.Duration // for one assignment
	repeat   int
	budget   time.Duration // for repetitions of one step
	log      func(format string, args ...any)
}

func (c contestant) start() (*wire.Planner, error) {
	if c.java {
		// A fixed heap does not shrink in the collection before each timed call.
		return oracle.Start("-Xms4g", "-Xmx4g", "-XX:+AlwaysPreTouch")
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	return wire.Start(exec.Command(self, "-worker"))
}

// compete runs a contestant through all steps of a scenario.
func compete(ctx context.Context, s scenario, c contestant, l limits) []measurement {
	var done []measurement
	note := func(step, why string) {
		l.log("%-40s %-32s %-24s %s", s, c.Name, step, why)
		done = append(done, measurement{Scenario: s.Name, Peer: c.Name, Step: step, NotMeasured: why})
	}
	planner, err := c.start()
	if err != nil {
		note(fromScratch, err.Error())
		return done
	}
	defer planner.Stop()
	run := &runner{scenario: s, contestant: c, limits: l, planner: planner}
	for _, step := range steps {
		if step != fromScratch && s.Weights != nil && !c.byWeight {
			break // same results as with equal weights
		}
		if step == rolling {
			if one := done[len(done)-1].Median; 20*one > l.cutOff {
				note(step, fmt.Sprintf("not run: twenty assignments of %s", duration(one)))
				break
			}
		}
		m, err := run.step(ctx, step)
		if err != nil {
			note(step, err.Error())
			return done
		}
		l.log("%-40s %-32s %-24s %v", s, c.Name, step, m.Median)
		done = append(done, m)
	}
	return done
}

type runner struct {
	scenario
	contestant
	limits
	planner *wire.Planner
	settled assign.Group // the group after adopting the initial assignment
}

func (r *runner) step(ctx context.Context, step string) (measurement, error) {
	switch step {
	case fromScratch:
		g := r.group()
		m, plan, err := r.measure(ctx, step, g, 15)
		r.settled = owning(g, plan, 1)
		return m, err
	case oneLeaves:
		g, _ := without(r.settled, r.Members/2)
		m, _, err := r.measure(ctx, step, g, 3)
		return m, err
	case oneJoins:
		g := joined(r.settled, r.settled.Members[r.Members/2], "member-new")
		m, _, err := r.measure(ctx, step, g, 3)
		return m, err
	}
	return r.roll(ctx)
}

// measure times repeated assignments of g.
func (r *runner) measure(ctx context.Context, step string, g assign.Group, warmUp int) (measurement, assign.Assignment, error) {
	repeat := r.repeat
	if !r.java {
		warmUp, repeat = 1, 2*r.repeat+1 // Go runs are shorter and therefore noisier
	}
	result, err := r.solve(ctx, wire.Problem{
		ID: step, Group: g, Assignors: []string{r.assignor}, WarmUp: warmUp, Repeat: repeat, BudgetMillis: r.budget.Milliseconds(),
	})
	if err != nil {
		return measurement{}, nil, err
	}
	target, err := r.target(ctx, g, result.Assignment)
	if err != nil {
		return measurement{}, nil, err
	}
	// At least half of the runs count, because the budget can end during the warm-up.
	warm := result.ElapsedNs[min(warmUp, len(result.ElapsedNs)/2):]
	slices.Sort(warm)
	m := r.describe(step, g, target)
	m.Runs = len(warm)
	m.Median = time.Duration(warm[len(warm)/2])
	m.Min = time.Duration(warm[0])
	m.Max = time.Duration(warm[len(warm)-1])
	m.Allocs, m.Bytes = result.Allocs, result.Bytes
	if step == fromScratch {
		m.Cold = time.Duration(result.ElapsedNs[0])
	}
	return m, target, nil
}

// roll simulates a rolling restart of ten members. Each leaves and rejoins with a new ID, causing
// two rebalances. Times and moves are totals over all twenty rebalances.
func (r *runner) roll(ctx context.Context) (measurement, error) {
	g := r.settled
	var total measurement
	var last assign.Assignment
	rebalance := func(next assign.Group, generation int32) error {
		result, err := r.solve(ctx, wire.Problem{ID: rolling, Group: next, Assignors: []string{r.assignor}})
		if err != nil {
			return err
		}
		target, err := r.target(ctx, next, result.Assignment)
		if err != nil {
			return err
		}
		stats := assign.Measure(next, assign.Plan{Assignment: target})
		total.Median += time.Duration(result.ElapsedNs[0])
		total.Allocs += result.Allocs
		total.Bytes += result.Bytes
		total.Stats.MovedPartitions += stats.MovedPartitions
		total.Stats.MovedWeight += stats.MovedWeight
		g, last = owning(next, target, generation), target
		return nil
	}
	for i := range 10 {
		n := i * r.Members / 10
		next, left := without(g, n)
		if err := rebalance(next, int32(2*i+2)); err != nil {
			return measurement{}, err
		}
		next = joined(g, left, fmt.Sprintf("member-again-%02d", i))
		// Keep the restarted member at its old index, so that it is not restarted again.
		next.Members = slices.Insert(next.Members[:len(next.Members)-1], n, next.Members[len(next.Members)-1])
		if err := rebalance(next, int32(2*i+3)); err != nil {
			return measurement{}, err
		}
	}
	m := r.describe(rolling, g, last)
	m.Runs = 1
	m.Median = total.Median
	m.Min = total.Median
	m.Max = total.Median
	m.Allocs = total.Allocs
	m.Bytes = total.Bytes
	m.Stats.MovedPartitions, m.Stats.MovedWeight = total.Stats.MovedPartitions, total.Stats.MovedWeight
	return m, nil
}

// solve sends a problem to the contestant, and enforces the time limits.
func (r *runner) solve(ctx context.Context, p wire.Problem) (wire.Result, error) {
	// The last repetition starts within the budget, and gets the whole cut-off.
	allowed := time.Duration(p.BudgetMillis)*time.Millisecond + r.cutOff
	timeout := min(allowed, time.Until(r.deadline))
	if timeout <= 0 {
		return wire.Result{}, errors.New("not run: the run's time limit was reached")
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	results, err := r.planner.Ask(ctx, p)
	switch {
	case err == nil:
		return results[0], nil
	case ctx.Err() != nil && timeout < allowed:
		return wire.Result{}, errors.New("not finished: the run's time limit was reached")
	case ctx.Err() != nil:
		return wire.Result{}, fmt.Errorf("cut off after %.0f s", r.cutOff.Seconds())
	case errors.Is(err, io.EOF):
		return wire.Result{}, errors.New("its process exited, probably out of memory")
	}
	return wire.Result{}, err
}

// target completes a cooperative assignor's result, which omits partitions that must be revoked
// first, by running the follow-up rebalance.
func (r *runner) target(ctx context.Context, g assign.Group, a assign.Assignment) (assign.Assignment, error) {
	if r.assignor != oracle.CooperativeSticky || assign.Validate(g, assign.Plan{Assignment: a}) == nil {
		return a, nil
	}
	again := owning(g, a, 100)
	result, err := r.solve(ctx, wire.Problem{ID: "second round", Group: again, Assignors: []string{r.assignor}})
	return result.Assignment, err
}

func (r *runner) describe(step string, g assign.Group, a assign.Assignment) measurement {
	m := measurement{Scenario: r.scenario.Name, Peer: r.contestant.Name, Step: step}
	if err := assign.Validate(g, assign.Plan{Assignment: a}); err != nil {
		m.NotMeasured = "invalid plan: " + err.Error()
		return m
	}
	m.Stats = assign.Measure(g, assign.Plan{Assignment: a})
	m.Output = outputBytes(a)
	for i := range g.Topics {
		for _, w := range g.Topics[i].EffectiveWeights() {
			m.Weight += w
		}
	}
	for id := range a {
		n := float64(a.Count(id))
		m.Squares += n * n
	}
	return m
}

// outputBytes returns the minimum size of an assignment: its partition numbers, plus a string and a
// slice header per member and per member-topic pair.
func outputBytes(a assign.Assignment) (bytes uint64) {
	const number, headers = 4, 16 + 24
	for _, list := range a {
		bytes += headers
		for _, tp := range list {
			bytes += headers + number*uint64(len(tp.Partitions))
		}
	}
	return bytes
}
