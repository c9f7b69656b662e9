package autobalance

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/median"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// A report shows only the cost of a partition divided by the capacity of its owner. Two kinds of evidence
// separate them: a topic whose partitions cost the same on each member, and partitions that have moved.
//
// Logarithms turn that ratio into a difference, so speeds, gaps and spreads in this file are natural logarithms:
//
//	log(share) = log(cost) − speed
//
// A small relative error of a share is then an absolute error. Each piece of evidence estimates a speed with some
// precision, which is 1 / variance. The best combination is their mean, weighted by precision, and its precision
// is their sum.

const (
	priorSpread = 0.4          // of capacities around Traits.Capacity
	similarCost = 0.25         // the spread up to which the partitions of a topic count as equally expensive
	linkSpread  = 0.08         // of a partition's cost over time
	minSpeedGap = 0.04         // below which a member counts as typical
	maxSpeedGap = 2 * math.Ln2 // a factor of 4

	// These floors keep a report or a topic that claims no error from outweighing all other evidence.
	minReportVariance = 0.01
	minTopicSpread    = 0.01

	speedCertainty = 2 // standard errors by which a member must differ from a typical one
	solveRounds    = 20
)

// A writer is a current or former member that has reported costs.
type writer struct {
	newest report
	prior  float64 // the speed that it declares
	speed  float64

	sum, precision float64 // Σ precision × estimate and Σ precision, of the evidence other than links
	links          []comparison
}

// A comparison says that a writer is faster than another by gap.
type comparison struct {
	other          *writer
	gap, precision float64
}

// speeds are the capacities of a group's members.
type speeds struct {
	writers map[string]*writer
	slots   float64 // assumed for members that have not reached a limit
}

// share returns the seconds for which one offset occupies the whole member that wrote r.
func (s *speeds) share(r report) float64 { return r.cost / s.slotsOf(r) }

func (s *speeds) slotsOf(r report) float64 {
	if r.limit == memberbytes.NoLimit {
		return max(r.slots, s.slots)
	}
	return r.slots
}

// capacity returns a member's measured capacity, or fallback if it has reported nothing.
func (s *speeds) capacity(id string, fallback float64) float64 {
	if w := s.writers[id]; w != nil {
		return math.Exp(w.speed)
	}
	return fallback
}

// newSpeeds estimates capacities. priors has those that the members declare.
func newSpeeds(topics [][]partition, priors map[string]float64) *speeds {
	s := &speeds{writers: make(map[string]*writer)}
	var order []*writer
	find := func(r report) *writer {
		w := s.writers[r.writer]
		if w == nil {
			w = &writer{newest: r, prior: math.Log(cmp.Or(priors[r.writer], 1)), precision: 1 / (priorSpread * priorSpread)}
			w.speed = w.prior
			w.sum = w.prior * w.precision
			s.writers[r.writer] = w
			order = append(order, w)
		} else if r.at > w.newest.at {
			w.newest = r
		}
		return w
	}
	for _, parts := range topics {
		for i := range parts {
			if r := parts[i].report; r.writer != "" {
				find(r)
			}
		}
	}
	s.slots = typicalSlots(order)

	for _, parts := range topics {
		s.compareWithin(parts)
		for i := range parts {
			if l := parts[i].link; l != nil {
				from := find(l.from)
				to := find(l.to)
				// The partition's cost cancels out. Both reports and its change over time add to the variance.
				gap := math.Log(s.share(l.from) / s.share(l.to))
				precision := 1 / (square(l.from.relErr) + square(l.to.relErr) + square(linkSpread))
				to.links = append(to.links, comparison{from, gap, precision})
				from.links = append(from.links, comparison{to, -gap, precision})
			}
		}
	}
	solve(order)
	return s
}

// typicalSlots returns the median of the known limits, or else the highest concurrency seen.
func typicalSlots(writers []*writer) float64 {
	var known []float64
	highest := 1.0
	for _, w := range writers {
		highest = max(highest, w.newest.slots)
		if w.newest.limit == memberbytes.KnownLimit {
			known = append(known, w.newest.slots)
		}
	}
	return cmp.Or(median.Upper(known, 0), highest)
}

// moments are weighted sums over one writer's reports in a topic, where x is log(share).
type moments struct {
	count   float64
	weight  float64 // Σ weight
	sum     float64 // Σ weight × x
	squares float64 // Σ weight × x²
	noise   float64 // Σ weight × the variance of x
}

func (m *moments) add(x, variance float64) {
	weight := 1 / (variance + minReportVariance)
	m.count++
	m.weight += weight
	m.sum += weight * x
	m.squares += weight * x * x
	m.noise += weight * variance
}

func (m *moments) mean() float64 { return m.sum / m.weight }

// scatter returns Σ weight × (x − mean)².
func (m *moments) scatter() float64 { return m.squares - m.sum*m.sum/m.weight }

// compareWithin adds the evidence of one topic, if its partitions cost about the same on each member.
//
// One writer's reports have the same speed, so any scatter beyond their noise comes from the partitions. If that is
// small, the topic has a single cost, and speed = log(cost) − the writer's mean.
func (s *speeds) compareWithin(parts []partition) {
	byWriter := make(map[string]moments)
	for i := range parts {
		if r := parts[i].report; r.writer != "" {
			m := byWriter[r.writer]
			m.add(math.Log(s.share(r)), square(r.relErr))
			byWriter[r.writer] = m
		}
	}
	var freedom, weight, scatter, noise float64
	var logCosts []float64 // if each writer is as fast as it declares
	for _, id := range slices.Sorted(maps.Keys(byWriter)) {
		m := byWriter[id]
		// The writer's mean uses up one degree of freedom (Bessel's correction).
		free := 1 - 1/m.count
		freedom += m.count - 1
		weight += m.weight * free
		noise += m.noise * free
		scatter += m.scatter()
		logCosts = append(logCosts, m.mean()+s.writers[id].prior)
	}
	costVariance := max(scatter-noise, 0) / weight
	if freedom < 2 || costVariance > square(similarCost) {
		return
	}
	logCost := median.Upper(logCosts, 0)
	for id, m := range byWriter {
		// A mean of n reports has 1/n of the variance of one.
		reportVariance := costVariance + m.noise/m.weight
		precision := 1 / (reportVariance/m.count + square(minTopicSpread))
		w := s.writers[id]
		w.sum += precision * (logCost - m.mean())
		w.precision += precision
	}
}

// solve finds the speeds that fit the evidence best. A link estimates one speed from another, so it updates
// each in turn, repeatedly (Gauss-Seidel iteration).
func solve(writers []*writer) {
	stdErrs := make([]float64, len(writers))
	gaps := make([]float64, len(writers))
	for range solveRounds {
		for i, w := range writers {
			sum, precision := w.sum, w.precision
			for _, l := range w.links {
				sum += l.precision * (l.other.speed + l.gap)
				precision += l.precision
			}
			w.speed = sum / precision
			stdErrs[i] = 1 / math.Sqrt(precision)
			gaps[i] = w.speed - w.prior
		}
	}
	// The evidence only compares writers, so the median one is taken to be as fast as it declares.
	typical := median.Upper(gaps, 0)
	for i, w := range writers {
		gap := w.speed - w.prior - typical
		if math.Abs(gap) < max(minSpeedGap, speedCertainty*stdErrs[i]) {
			gap = 0
		}
		w.speed = w.prior + min(max(gap, -maxSpeedGap), maxSpeedGap)
	}
}

// declaredCapacities returns each member's Traits.Capacity, relative to the median.
func declaredCapacities(members []assign.Member) map[string]float64 {
	all := make([]float64, len(members))
	for i := range members {
		all[i] = members[i].EffectiveCapacity()
	}
	typical := median.Upper(all, 0)
	declared := make(map[string]float64, len(members))
	for i := range members {
		declared[members[i].ID] = min(max(members[i].EffectiveCapacity()/typical, 1e-6), 1e6)
	}
	return declared
}

func square(x float64) float64 { return x * x }
