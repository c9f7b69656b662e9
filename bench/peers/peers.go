// Package peers gives the benchmarked Go assignors a common interface: groupkit's, those of other
// clients, and the lag-based assignor.
package peers

import (
	"fmt"
	"runtime"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/bench/wire"
)

// A Peer is an assignor under benchmark. It runs in three steps, each of which returns the next:
// Ready converts the group to the peer's input format, plan computes one assignment, and convert
// translates the result. Only plan is timed.
type Peer struct {
	Name  string
	Ready func(assign.Group) (plan func() (convert func() assign.Assignment, err error), err error)
}

// The names of the peers.
const (
	BalancedTotals = "balanced, totals only" // IgnoreTopics and IgnoreRacks
	Balanced       = "balanced"
	Sticky         = "sticky"
	KgoSticky      = "kgo sticky"
	SaramaSticky   = "sarama sticky"
	Lag            = "lag-based greedy"
)

// All returns the peers.
func All() []Peer {
	return []Peer{
		ours(BalancedTotals, assign.Balanced{IgnoreTopics: true, IgnoreRacks: true}),
		ours(Balanced, assign.Balanced{}),
		ours(Sticky, assign.Sticky()),
		{KgoSticky, readyKgo},
		{SaramaSticky, readySarama},
		{Lag, readyLag},
	}
}

func ours(name string, a assign.Assignor) Peer {
	return Peer{name, func(g assign.Group) (func() (func() assign.Assignment, error), error) {
		return func() (func() assign.Assignment, error) {
			plan, err := a.Assign(g)
			return func() assign.Assignment { return plan.Assignment }, err
		}, nil
	}}
}

// Solve runs the named peer on a problem.
func Solve(problem wire.Problem, name string) wire.Result {
	result := wire.Result{ID: problem.ID, Assignor: name}
	if err := solve(problem, &result); err != nil {
		result.Error = err.Error()
	}
	return result
}

func solve(problem wire.Problem, result *wire.Result) error {
	for _, peer := range All() {
		if peer.Name != result.Assignor {
			continue
		}
		begin := time.Now()
		rounds := problem.WarmUp + max(problem.Repeat, 1)
		wantsMore := func() bool {
			inBudget := problem.BudgetMillis == 0 || time.Since(begin).Milliseconds() < problem.BudgetMillis
			return len(result.ElapsedNs) < rounds && inBudget
		}
		for len(result.ElapsedNs) == 0 || wantsMore() {
			plan, err := peer.Ready(problem.Group)
			if err != nil {
				return err
			}
			var before, after runtime.MemStats
			runtime.GC() // exclude the previous run's garbage
			runtime.ReadMemStats(&before)
			start := time.Now()
			convert, err := plan()
			elapsed := time.Since(start)
			runtime.ReadMemStats(&after)
			if err != nil {
				return err
			}
			result.ElapsedNs = append(result.ElapsedNs, elapsed.Nanoseconds())
			result.Allocs, result.Bytes = after.Mallocs-before.Mallocs, after.TotalAlloc-before.TotalAlloc
			result.Assignment = convert()
		}
		return nil
	}
	return fmt.Errorf("unknown peer %q", result.Assignor)
}
