package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A series is the runs of one program with one version.
type series struct {
	runs []result
	err  error // of the run that ended the series
}

func (s *series) extend(v version, seed int) {
	r, err := v.run(seed, len(s.runs))
	s.err = err
	if err == nil {
		s.runs = append(s.runs, r)
	}
}

func (s *series) mean(m measure) float64 {
	var sum float64
	for _, r := range s.runs {
		sum += float64(r.Measures[m])
	}
	return sum / float64(len(s.runs))
}

// varianceOfMean returns the square of the mean's standard error, or 0 for a single run.
func (s *series) varianceOfMean(m measure) float64 {
	n := float64(len(s.runs))
	if n < 2 {
		return 0
	}
	mean := s.mean(m)
	var squares float64
	for _, r := range s.runs {
		deviation := float64(r.Measures[m]) - mean
		squares += deviation * deviation
	}
	return squares / (n - 1) / n
}

// A program is the runs of one seed with both versions.
type program struct {
	seed             int
	subject, release series
}

// isComparable reports whether both versions have passed all their runs.
func (p *program) isComparable() bool { return p.subject.err == nil && p.release.err == nil }

// growth returns how much worse a measure is with the checkout, which may be negative.
func (p *program) growth(m measure) float64 { return p.subject.mean(m) - p.release.mean(m) }

// cpu returns the CPU time of the first run with each version.
func (p *program) cpu() (now, before time.Duration) {
	return p.subject.runs[0].cpu, p.release.runs[0].cpu
}

func (p *program) style() string { return p.subject.runs[0].Style }

func (p *program) String() string {
	return fmt.Sprintf("seed %d: %s", p.seed, strings.Join(p.subject.runs[0].Traits, " "))
}

// comparablePrograms returns those of programs that count in totals.
func comparablePrograms(programs []*program) []*program {
	return slices.DeleteFunc(slices.Clone(programs), func(p *program) bool { return !p.isComparable() })
}
