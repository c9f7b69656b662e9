package offline

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/groupkit/groupkit/assign"
)

// Stats holds the stats of a plan and the time taken to compute it.
type Stats struct {
	// ElapsedNs is the assignor's running time in nanoseconds, excluding
	// parsing, validation and measurement.
	ElapsedNs int64 `json:"elapsedNs"`
	assign.Stats
}

// An Outcome is the result of one assignor for a problem.
type Outcome struct {
	// Assignment is the final owner of each partition, as the assignor computed
	// it. A group with eager rebalancing reaches it in one rebalance.
	Assignment assign.Assignment `json:"assignment"`
	Stats      Stats             `json:"stats"`

	// Unmet lists the constraints that could not be satisfied. It is never nil.
	Unmet []assign.Unmet `json:"unmet"`

	// Settled is the final assignment of a cooperative group, and Rounds is the
	// number of rebalances needed to reach it; see [assign.Settle]. Both fields
	// are zero unless Solver.Settle is set.
	Settled assign.Assignment `json:"settled,omitzero"`
	Rounds  int               `json:"rounds,omitempty"`
}

// A Result is the response to one [Problem], and is written as one line of
// JSON. If the problem was solved, Results maps each assignor's name to its
// outcome. Otherwise Err says what failed.
type Result struct {
	ID      *string // nil if the ID could not be parsed
	Results map[string]Outcome
	Err     error
	// Warnings are the result of [Problem.Warnings] for a solved problem.
	Warnings []string
}

// MarshalJSON encodes r as an output line, without a trailing newline. Map keys
// are sorted, so the output is deterministic except for the elapsed time.
func (r Result) MarshalJSON() ([]byte, error) { return json.Marshal(r.line()) }

func (r Result) line() any {
	if r.Err != nil {
		return struct {
			ID    *string `json:"id"`
			Error string  `json:"error"`
		}{r.ID, r.Err.Error()}
	}
	return struct {
		ID       *string            `json:"id"`
		Results  map[string]Outcome `json:"results"`
		Warnings []string           `json:"warnings,omitempty"`
	}{r.ID, r.Results, r.Warnings}
}

// A Solver runs assignors on problems. The zero value is ready to use, and is
// safe for concurrent use.
type Solver struct {
	// Settle makes the Solver also simulate the rebalances of a cooperative
	// group, and report the result in [Outcome.Settled] and [Outcome.Rounds].
	Settle bool
}

// Solve runs each of p.Assignors once, on the calling goroutine, and checks
// each plan with [assign.Validate]. The whole call fails if p fails
// [Problem.Check], or if any assignor fails or panics.
func (s Solver) Solve(p Problem) (map[string]Outcome, error) {
	if err := p.Check(); err != nil {
		return nil, oneLine(err)
	}
	return s.solve(p)
}

func (s Solver) solve(p Problem) (map[string]Outcome, error) {
	results := make(map[string]Outcome)
	for _, name := range p.assignors() {
		if _, done := results[name]; done {
			continue
		}
		outcome, err := s.runAssignor(name, p)
		if err != nil {
			return nil, fmt.Errorf("assignor %q: %w", name, oneLine(err))
		}
		results[name] = outcome
	}
	return results, nil
}

func (s Solver) runAssignor(name string, p Problem) (Outcome, error) {
	a, err := Build(name, p.Options)
	if err != nil {
		return Outcome{}, err
	}
	return s.plan(a, p.Group)
}

func (s Solver) plan(a assign.Assignor, g assign.Group) (outcome Outcome, err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("panic: %v", v)
		}
	}()
	start := time.Now()
	plan, err := a.Assign(g)
	elapsed := time.Since(start)
	if err != nil {
		return Outcome{}, err
	}
	if err := assign.Validate(g, plan); err != nil {
		return Outcome{}, err
	}
	outcome = Outcome{
		Assignment: plan.Assignment,
		Stats:      Stats{elapsed.Nanoseconds(), assign.Measure(g, plan)},
		Unmet:      append([]assign.Unmet{}, plan.Unmet...),
	}
	if s.Settle {
		// Reuse the plan in each rebalance, as a leader does.
		planned := assign.New(a.Name(), func(assign.Group) (assign.Plan, error) { return plan, nil })
		settled, rounds, err := assign.Settle(g, planned, 0)
		if err != nil {
			return Outcome{}, err
		}
		outcome.Settled, outcome.Rounds = settled.Assignment, rounds
	}
	return outcome, nil
}
