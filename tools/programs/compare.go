package main

import (
	"fmt"
	"slices"
	"strings"
)

// Runs are not deterministic, so a difference has to show in several runs of each version. With eight, chance alone
// orders two equal versions once in 12,870 comparisons.
const (
	runsToFail  = 8
	runsToCount = 2 // for a known difference or an improvement
)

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
	err     error // of the run that ended the series
}

func (s *series) extend(n int) error {
	for len(s.runs) < n && s.err == nil {
		r, err := s.version.run(s.seed, len(s.runs))
		s.err = err
		if err == nil {
			s.traits = r.Traits
			s.runs = append(s.runs, r.Measures)
		}
	}
	return s.err
}

// describe returns the range of a measure.
func (s *series) describe(name measureName) string {
	var values []int
	for _, run := range s.runs {
		values = append(values, run[name])
	}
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
		if n >= runsNeeded[c.verdict()] {
			return
		}
	}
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
	return !slices.ContainsFunc(known, func(d difference) bool { return d.covers(c.release.version.name, name, c.subject.traits) })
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

// String is empty unless the program has failed or is worse off.
func (o outcome) String() string {
	var lines strings.Builder
	for _, c := range o.comparisons {
		if details := c.details(); details != "" {
			fmt.Fprintf(&lines, "    %s against %s: %s\n", c.verdict(), c.release.version.name, details)
		}
	}
	if lines.Len() == 0 {
		return ""
	}
	subject := o.comparisons[0].subject
	return fmt.Sprintf("seed %d: %s\n%s", subject.seed, strings.Join(subject.traits, " "), &lines)
}
