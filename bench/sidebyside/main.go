// Command sidebyside benchmarks groupkit's assignors against those of Kafka's Java client, kgo,
// sarama and the lag-based assignor, and writes bench/RESULTS.md and its plots.
//
// Each assignor runs in its own process, which isolates garbage collection and allows a slow
// assignor to be killed.
//
// # Method
//
// Times cover only the assignment, from the assignor's native input in memory to its native output.
// For kgo, sarama and Java this includes decoding owned partitions from the members' user data.
// Except for the first call, times are the median of 15 runs after one warm-up. In Java they are the
// median of 11 runs after 11 warm-ups from scratch, and of seven after three in each later step. No repetition
// starts after the first 30 seconds of a step; the warm-up is then at most half of the runs. The -cut flag limits
// a single assignment. Go and Java collect garbage before each timed call.
//
// "One leaves" and "one joins" start from the assignor's own initial assignment. In "ten restart", the
// members rejoin with new IDs. Assignors that ignore weights run only from scratch in the weighted
// scenarios. Topics have 3 replicas in 3 racks, and members are in those racks.
//
// For cooperative assignors, quality is measured on the final assignment and time on the first
// rebalance. "Max load over bound" divides Stats.MaxLoad by Stats.LowerBound. From the same start,
// "totals only" moves as many partitions as kgo sticky, including with mixed subscriptions; a test
// checks this.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/groupkit/groupkit/bench/oracle"
	"github.com/groupkit/groupkit/bench/peers"
	"github.com/groupkit/groupkit/bench/wire"
)

// results holds all measurements. It is saved so that the report can be regenerated without a run.
type results struct {
	Command  string
	Commits  []string // more than one only if partial runs measured different commits
	Machine  machine
	CutOff   time.Duration
	Quick    bool
	Loads    []string `json:",omitempty"` // load average at the start of each partial run
	Measured []measurement
	Scaling  []measurement
}

// part selects the measurements to rerun; all others keep their saved results.
type part struct {
	peers, scenarios string // regular expressions; empty for all
}

// growth is the name of the scenario in which partitions double.
const growth = "growth"

func (p part) whole() bool { return p.peers == "" && p.scenarios == "" }

// has returns a predicate that reports whether a peer and scenario are selected.
func (p part) has() (func(peer, scenario string) bool, error) {
	peers, err := regexp.Compile(p.peers)
	if err != nil {
		return nil, fmt.Errorf("-peers: %w", err)
	}
	scenarios, err := regexp.Compile(p.scenarios)
	if err != nil {
		return nil, fmt.Errorf("-scenarios: %w", err)
	}
	return func(peer, scenario string) bool { return peers.MatchString(peer) && scenarios.MatchString(scenario) }, nil
}

func main() {
	worker := flag.Bool("worker", false, "solve problems from standard input (used internally to run peers)")
	quick := flag.Bool("quick", false, "run at a tenth of the size (at most 3 minutes) and print the report instead of updating RESULTS.md")
	limit := flag.Duration("limit", 44*time.Minute, "time limit for the whole run")
	cutOff := flag.Duration("cut", defaultCutOff, "time limit for one assignment")
	render := flag.Bool("render", false, "regenerate RESULTS.md from the last run")
	var only part
	flag.StringVar(&only.peers, "peers", "", "measure only peers that match this regular expression, and keep the other results")
	flag.StringVar(&only.scenarios, "scenarios", "", "measure only scenarios that match this regular expression: typical, one-topic, small, large, zipf, lag, uniform, mixed-members, mixed-partitions, growth")
	images := flag.String("png", "", "also write the plots as PNG files to this directory")
	flag.Parse()
	var err error
	switch {
	case *worker:
		if err = limitMemory(memoryLimit); err == nil {
			err = work(os.Stdin, os.Stdout)
		}
	case *render:
		err = renderAgain(*images)
	default:
		err = run(*quick, only, *limit, *cutOff, *images)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "sidebyside:", err)
		os.Exit(1)
	}
}

const defaultCutOff = 2 * time.Minute

// memoryLimit is the address space limit of a Go peer, in bytes.
const memoryLimit = 12 << 30

// work solves problems until EOF.
func work(in io.Reader, out io.Writer) error {
	decoder := json.NewDecoder(bufio.NewReaderSize(in, 1<<20))
	for {
		var problem wire.Problem
		if err := decoder.Decode(&problem); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		for _, name := range problem.Assignors {
			if err := json.NewEncoder(out).Encode(peers.Solve(problem, name)); err != nil {
				return err
			}
		}
	}
}

func run(quick bool, only part, limit, cutOff time.Duration, images string) error {
	has, err := only.has()
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := oracle.Build(); err != nil {
		return err
	}
	here, err := thisMachine()
	if err != nil {
		return err
	}
	begin := time.Now()
	l := limits{deadline: begin.Add(limit), cutOff: cutOff, repeat: 7, budget: 30 * time.Second}
	l.log = func(format string, args ...any) {
		fmt.Fprintf(os.Stderr, "%5.0f s  "+format+"\n", append([]any{time.Since(begin).Seconds()}, args...)...)
	}
	seen := results{Command: "make -C bench full", Machine: here, CutOff: cutOff, Quick: quick}
	if cutOff != defaultCutOff {
		seen.Command = fmt.Sprintf("go -C bench run ./sidebyside -cut %s", cutOff)
	}
	if quick {
		l.deadline = begin.Add(150 * time.Second)
		l.cutOff = 10 * time.Second
		l.repeat = 3
		l.budget = 2 * time.Second
		seen.Command, seen.CutOff = "make -C bench quick", l.cutOff
	}
	var before results
	if !only.whole() && !quick {
		if before, err = load(); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		// New measurements replace saved ones.
		again := func(m measurement) bool { return has(m.Peer, m.Scenario) }
		seen.Measured = slices.DeleteFunc(slices.Clone(before.Measured), again)
		seen.Scaling = slices.DeleteFunc(before.Scaling, func(m measurement) bool { return has(m.Peer, growth) })
		seen.Loads = before.Loads
		seen.Commits = before.Commits
	}
	commit := headCommit()
	if !slices.Contains(seen.Commits, commit) {
		seen.Commits = append(seen.Commits, commit)
	}
	seen.Loads = append(seen.Loads, here.Load)
	seen.Scaling = append(seen.Scaling, scaling(ctx, quick, has, l)...)
	slow := make(map[string]string) // contestant → reason to skip its weighted scenarios
	// Contestants are the outer loop, so that the slow ones run last.
	for _, c := range contestants {
		for _, s := range scenarios(quick) {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if !has(c.Name, s.Name) {
				if m := find(seen.Measured, s.Name, c.Name, fromScratch); m != nil {
					noteSlow(slow, s, c, *m, l)
				}
				continue
			}
			if why := slow[c.Name]; why != "" && s.Weights != nil {
				seen.Measured = append(seen.Measured, measurement{Scenario: s.Name, Peer: c.Name, Step: fromScratch, NotMeasured: why})
				continue
			}
			done := compete(ctx, s, c, l)
			if earlier := measuredBy(before, s, c); done[0].NotMeasured != "" && earlier != nil {
				done = earlier // keep saved results if this run timed out
			}
			seen.Measured = append(seen.Measured, done...)
			noteSlow(slow, s, c, done[0], l)
			if !quick { // save progress in case the run is interrupted
				if err := save(seen); err != nil {
					return err
				}
			}
		}
	}
	l.log("done")
	writeReport(os.Stdout, seen)
	if quick {
		return nil
	}
	return writeResults(seen, images)
}

// measuredBy returns a contestant's saved measurements for a scenario, or nil.
func measuredBy(before results, s scenario, c contestant) (seen []measurement) {
	if measured(before.Measured, s.Name, c.Name, fromScratch) == nil {
		return nil
	}
	for _, m := range before.Measured {
		if m.Scenario == s.Name && m.Peer == c.Name {
			seen = append(seen, m)
		}
	}
	return seen
}

// noteSlow marks a contestant that ignores weights and is too slow to repeat on the weighted
// scenarios.
func noteSlow(slow map[string]string, s scenario, c contestant, first measurement, l limits) {
	switch {
	case c.byWeight || s.Mixed || s.Weights != nil:
	case first.NotMeasured != "":
		slow[c.Name] = "not run: ignores weights, so see equal weights"
	case first.Median > l.cutOff/4:
		slow[c.Name] = "not run: ignores weights, and took " + duration(first.Median) + " with equal weights"
	}
}

func savedPath() string { return filepath.Join(oracle.Root(), ".cache", "bench.json") }

func save(seen results) error {
	text, err := json.MarshalIndent(seen, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(savedPath(), text, 0o644)
}

func load() (seen results, err error) {
	text, err := os.ReadFile(savedPath())
	if err != nil {
		return results{}, fmt.Errorf("cannot read the results of the last run: %w", err)
	}
	if err := json.Unmarshal(text, &seen); err != nil {
		return results{}, fmt.Errorf("%s: %w", savedPath(), err)
	}
	return seen, nil
}

func renderAgain(images string) error {
	seen, err := load()
	if err != nil {
		return err
	}
	return writeResults(seen, images)
}
