package main

import (
	"maps"
	"math"
	"slices"
)

// Runs are not deterministic, and a few programs vary widely. So the programs that decide a total above its limit are
// repeated, and its growth must also stand out from their variation.
const (
	runsToFail     = 16
	runsToExcuse   = 48 // enough for harm to stand out that one program suffers in half of its runs
	standardErrors = 5
	// decisiveShare is the part of a total's limit by which a program must differ to be repeated.
	decisiveShare = 0.02
)

const allStyles = "all"

// A total is the sum of a measure over the programs of one style, or over all.
type total struct {
	style    string
	measure  measure
	programs []*program
}

// totalsOf returns the totals of all programs, and then those of each style.
func totalsOf(programs []*program) []total {
	programs = comparablePrograms(programs)
	byStyle := make(map[string][]*program)
	for _, p := range programs {
		byStyle[p.style()] = append(byStyle[p.style()], p)
	}
	styles := slices.Sorted(maps.Keys(byStyle))
	byStyle[allStyles] = programs

	var totals []total
	for _, style := range slices.Insert(styles, 0, allStyles) {
		for _, m := range measures {
			totals = append(totals, total{style: style, measure: m, programs: byStyle[style]})
		}
	}
	return totals
}

func (t total) sum(value func(*program) float64) (sum float64) {
	for _, p := range t.programs {
		sum += value(p)
	}
	return sum
}

// released returns the total with the release.
func (t total) released() float64 {
	return t.sum(func(p *program) float64 { return p.release.mean(t.measure) })
}

func (t total) growth() float64 {
	return t.sum(func(p *program) float64 { return p.growth(t.measure) })
}

// limit returns by how much the total may grow.
func (t total) limit() float64 {
	share := styleShare
	if t.style == allStyles {
		share = overallShare
	}
	return share*t.released() + float64(slack[t.measure])
}

// noise returns the most growth that the differences between runs of one version explain.
func (t total) noise() float64 {
	variance := t.sum(func(p *program) float64 {
		return p.subject.varianceOfMean(t.measure) + p.release.varianceOfMean(t.measure)
	})
	return standardErrors * math.Sqrt(variance)
}

func (t total) isWorse() bool { return t.growth() > max(t.limit(), t.noise()) }

// undecided returns the programs that need another run before the totals can be judged.
func undecided(programs []*program) []*program {
	var repeated []*program
	for _, t := range totalsOf(programs) {
		limit := t.limit()
		if t.growth() <= limit {
			continue
		}
		runs := runsToExcuse
		if t.isWorse() {
			runs = runsToFail
		}
		for _, p := range t.programs {
			isDecisive := math.Abs(p.growth(t.measure)) > decisiveShare*limit
			if isDecisive && len(p.subject.runs) < runs && !slices.Contains(repeated, p) {
				repeated = append(repeated, p)
			}
		}
	}
	return repeated
}
