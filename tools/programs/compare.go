package main

import (
	"cmp"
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
	flags   []string // of TestProgram
	traits  []string
	runs    []measurements
	cpu     []time.Duration // of each run
	err     error           // of the run that ended the series
}

func (s *series) extend(n int) error {
	for len(s.runs) < n && s.err == nil {
		r, err := s.version.run(s.seed, len(s.runs), s.flags...)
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
	plain            *series // the program with a plain Each, on the release; it runs only if a known difference refers to it
}

// compare runs a program with both versions until their difference is confirmed or gone.
func compare(seed int, subject, release version) comparison {
	c := comparison{subject: &series{version: subject, seed: seed}, release: &series{version: release, seed: seed}}
	c.plain = &series{version: release, seed: seed, flags: []string{"-plain"}}
	runsNeeded := map[verdict]int{worse: runsToFail, knownWorse: runsToCount, better: runsToCount}
	for n := 1; c.extend(n) == nil; n++ {
		needed := runsNeeded[c.verdict()]
		if c.hasCPUGrown() {
			needed = max(needed, runsToCount)
		}
		if n >= needed {
			break
		}
	}
	return c
}

func (c comparison) extend(n int) error {
	if err := c.subject.extend(n); err != nil {
		return err
	}
	if slices.ContainsFunc(known, func(d difference) bool { return d.likePlainEach != nil && d.covers(c.subject.traits) }) {
		if err := c.plain.extend(n); err != nil {
			return err
		}
	}
	return c.release.extend(n)
}

func (c comparison) hasCPUGrown() bool {
	if c.err() != nil {
		return false
	}
	return slices.Min(c.subject.cpu) > cpuFactor*slices.Max(c.release.cpu)
}

// err returns the error of the run that ended the comparison, if any.
func (c comparison) err() error { return cmp.Or(c.subject.err, c.plain.err, c.release.err) }

func (c comparison) verdict() verdict {
	if c.isFixed() {
		return better
	}
	if c.err() != nil {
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

// isFixed reports whether only the release fails the program, as a known difference says.
func (c comparison) isFixed() bool {
	if c.subject.err != nil || c.release.err == nil {
		return false
	}
	return slices.ContainsFunc(known, func(d difference) bool { return d.releaseFails && d.covers(c.subject.traits) })
}

func (c comparison) isUnknown(name measureName) bool {
	now, before := slices.Min(c.subject.values(name)), slices.Max(c.release.values(name))
	return !slices.ContainsFunc(known, func(d difference) bool {
		isWithinFactor := name == wait && now <= d.waitFactor*before
		isLikePlain := slices.Contains(d.likePlainEach, name) && !slices.Contains(worseMeasures(c.subject.runs, c.plain.runs), name)
		isWithinBounds := now-before <= d.largest[name] || isWithinFactor || isLikePlain
		return isWithinBounds && d.covers(c.subject.traits)
	})
}

func (c comparison) details() string {
	if c.isFixed() {
		return ""
	}
	if err := c.err(); err != nil {
		return err.Error()
	}
	var parts []string
	for _, name := range worseMeasures(c.subject.runs, c.release.runs) {
		parts = append(parts, fmt.Sprintf("%s %s, was %s", name, c.subject.describe(name), c.release.describe(name)))
	}
	return strings.Join(parts, "; ")
}

// String is empty unless the program has failed, is worse off, or takes far more CPU time.
func (c comparison) String() string {
	var lines strings.Builder
	if details := c.details(); details != "" {
		fmt.Fprintf(&lines, "    %s: %s\n", c.verdict(), details)
	}
	if c.hasCPUGrown() {
		now, before := slices.Min(c.subject.cpu), slices.Max(c.release.cpu)
		fmt.Fprintf(&lines, "    CPU time: %.2f s, was %.2f s\n", now.Seconds(), before.Seconds())
	}
	if lines.Len() == 0 {
		return ""
	}
	return fmt.Sprintf("seed %d: %s\n%s", c.subject.seed, strings.Join(c.subject.traits, " "), &lines)
}
