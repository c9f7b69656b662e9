package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Runs are not deterministic, so a difference has to show in several runs of each version. With ten, chance alone
// orders two equal versions once in 184,756 comparisons.
const (
	runsToFail  = 10
	runsToCount = 2 // for a known difference, an improvement or CPU time
)

// cpuFactor is the growth of CPU time above which a program is printed, because virtual time hides that cost. It
// depends on the machine's load, so it fails no comparison.
const cpuFactor = 5

type verdict string

const (
	same       verdict = "same"
	better     verdict = "better"
	knownWorse verdict = "known difference"
	worse      verdict = "WORSE"
	failed     verdict = "FAILED"
)

// A series is the runs of one program with one version.
type series struct {
	version version
	seed    int
	traits  []string
	runs    []measurements
	cpu     []time.Duration // of each run
	err     error           // of the run that ended the series
}

func (s *series) extend(n int) error {
	for len(s.runs) < n && s.err == nil {
		r, err := s.version.run(s.seed, len(s.runs))
		s.err = err
		if err == nil {
			s.traits = r.Traits
			s.runs = append(s.runs, r.Measures)
			s.cpu = append(s.cpu, r.cpu)
		}
	}
	return s.err
}

func (s *series) values(name measureName) []int {
	var values []int
	for _, run := range s.runs {
		values = append(values, run[name])
	}
	return values
}

// describe returns the range of a measure.
func (s *series) describe(name measureName) string {
	values := s.values(name)
	least, most := slices.Min(values), slices.Max(values)
	if least == most {
		return fmt.Sprint(least)
	}
	return fmt.Sprintf("%d to %d", least, most)
}

type comparison struct {
	subject, release *series
}

// repeat runs both versions until their difference is confirmed or gone.
func (c comparison) repeat() {
	runsNeeded := map[verdict]int{worse: runsToFail, knownWorse: runsToCount, better: runsToCount}
	for n := 1; c.subject.extend(n) == nil && c.release.extend(n) == nil; n++ {
		needed := runsNeeded[c.verdict()]
		if c.hasCPUGrown() {
			needed = max(needed, runsToCount)
		}
		if n >= needed {
			return
		}
	}
}

func (c comparison) hasCPUGrown() bool {
	if c.verdict() == failed {
		return false
	}
	return slices.Min(c.subject.cpu) > cpuFactor*slices.Max(c.release.cpu)
}

func (c comparison) verdict() verdict {
	if c.subject.err != nil || c.release.err != nil {
		return failed
	}
	names := worseMeasures(c.subject.runs, c.release.runs)
	switch {
	case slices.ContainsFunc(names, c.isUnknown):
		return worse
	case len(names) > 0:
		return knownWorse
	case len(worseMeasures(c.release.runs, c.subject.runs)) > 0:
		return better
	}
	return same
}

func (c comparison) isUnknown(name measureName) bool {
	if c.subject.version.name != checkout { // the list describes only the checkout
		return true
	}
	growth := slices.Min(c.subject.values(name)) - slices.Max(c.release.values(name))
	return !slices.ContainsFunc(known, func(d difference) bool {
		return growth <= d.allowance(c.release.version.name, name, c.subject.traits)
	})
}

func (c comparison) details() string {
	for _, s := range []*series{c.subject, c.release} {
		if s.err != nil {
			return s.err.Error()
		}
	}
	var parts []string
	for _, name := range worseMeasures(c.subject.runs, c.release.runs) {
		parts = append(parts, fmt.Sprintf("%s %s, was %s", name, c.subject.describe(name), c.release.describe(name)))
	}
	return strings.Join(parts, "; ")
}

// An outcome holds a program's comparison with each release.
type outcome struct {
	comparisons []comparison
}

func compareAll(seed int, subject version, releases []version) outcome {
	var o outcome
	shared := &series{version: subject, seed: seed}
	for _, release := range releases {
		c := comparison{subject: shared, release: &series{version: release, seed: seed}}
		c.repeat()
		o.comparisons = append(o.comparisons, c)
	}
	return o
}

// String is empty unless the program has failed, is worse off, or takes far more CPU time.
func (o outcome) String() string {
	var lines strings.Builder
	for _, c := range o.comparisons {
		if details := c.details(); details != "" {
			fmt.Fprintf(&lines, "    %s against %s: %s\n", c.verdict(), c.release.version.name, details)
		}
		if c.hasCPUGrown() {
			now, before := slices.Min(c.subject.cpu), slices.Max(c.release.cpu)
			fmt.Fprintf(&lines, "    CPU time against %s: %.2f s, was %.2f s\n", c.release.version.name, now.Seconds(), before.Seconds())
		}
	}
	if lines.Len() == 0 {
		return ""
	}
	subject := o.comparisons[0].subject
	return fmt.Sprintf("seed %d: %s\n%s", subject.seed, strings.Join(subject.traits, " "), &lines)
}
