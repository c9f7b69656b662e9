package estimate

import "math"

// A Kind says how the noise of samples grows with their level.
type Kind uint8

const (
	// Count is for events per second. The variance grows with the level.
	Count Kind = iota
	// Duration is for seconds per event. The variance grows with the square of the level.
	Duration
)

const (
	// horizon is the time constant of the average, in seconds.
	horizon = 300

	// A change is detected by Page's CUSUM test, in standard deviations. One sample alone cannot pass it.
	slack        = 0.75
	alarm        = 5.0
	maxDeviation = 3.5
	// minChange is the relative change that counts as one standard deviation if there is no noise.
	minChange = 0.03

	noiseSamples = 30 // that the noise is averaged over
)

// A Mean estimates an amount per unit of exposure, such as records per second. The zero value is an
// empty Mean of kind Count.
type Mean struct {
	Kind Kind

	pairs    uint8   // of consecutive samples that noise is based on, up to noiseSamples
	noise    float64 // the variance of one unit of exposure at level 1
	previous sample
	total    sample  // decayed
	squares  float64 // the exposure, decayed twice as fast, for the variance
	up, down run
}

type sample struct{ amount, exposure float64 }

// A run is a series of samples that deviate in one direction.
type run struct {
	score float64
	rest  sample // without the first sample, in which the change happened
}

// add extends or ends the run, and reports whether it proves a change.
func (r *run) add(deviation float64, s sample) bool {
	started := r.score > 0
	r.score += min(deviation, maxDeviation) - slack
	if r.score <= 0 {
		*r = run{}
	} else if started {
		r.rest = sample{r.rest.amount + s.amount, r.rest.exposure + s.exposure}
	}
	return r.score > alarm
}

// Add adds a sample, seconds after the previous one. exposure must be positive. It reports whether the
// level has changed.
func (m *Mean) Add(amount, exposure, seconds float64) (changed bool) {
	s := sample{amount, exposure}
	defer m.learnNoise(s)
	if m.Known() && m.total.amount == 0 && amount > 0 {
		m.up, m.down = run{score: alarm}, run{} // after silence, a second sample proves the change
	} else if m.Known() {
		level := m.Value()
		expected := level * exposure
		variance := m.variance(max(level, (level+amount/exposure)/2)) * exposure * (1 + exposure/m.total.exposure)
		if m.Kind == Count {
			variance += 0.1 // counts are whole numbers
		}
		deviation := (amount - expected) / math.Sqrt(variance+minChange*minChange*expected*expected+math.SmallestNonzeroFloat64)
		up := m.up.add(deviation, s)
		down := m.down.add(-deviation, s)
		switch {
		case up:
			m.restart(m.up.rest)
			return true
		case down:
			m.restart(m.down.rest)
			return true
		}
	}
	keep := math.Exp(-min(seconds/horizon, 0.25)) // rare samples are still averaged
	m.total = sample{m.total.amount*keep + amount, m.total.exposure*keep + exposure}
	m.squares = m.squares*keep*keep + exposure
	return false
}

func (m *Mean) restart(from sample) {
	m.total = from
	m.squares = from.exposure
	m.up = run{}
	m.down = run{}
}

// learnNoise uses the difference between consecutive samples, which a change of level affects only once.
func (m *Mean) learnNoise(s sample) {
	p := m.previous
	m.previous = s
	if p.exposure == 0 || p.amount+s.amount == 0 {
		return
	}
	difference := s.amount/s.exposure - p.amount/p.exposure
	noise := difference * difference / (m.growth((p.amount+s.amount)/(p.exposure+s.exposure)) * (1/p.exposure + 1/s.exposure))
	known := m.variance(1)
	noise = min(noise, 9*known+0.01)
	m.pairs = min(m.pairs+1, noiseSamples)
	m.noise = known + (noise-known)/float64(m.pairs+1)
}

func (m *Mean) growth(level float64) float64 {
	if m.Kind == Duration {
		return level * level
	}
	return level
}

// variance returns the variance of one unit of exposure. Until it is measured, it assumes Poisson
// arrivals, or durations that vary by half.
func (m *Mean) variance(level float64) float64 {
	switch {
	case m.pairs > 0:
		return m.noise * m.growth(level)
	case m.Kind == Duration:
		return 0.25 * m.growth(level)
	}
	return m.growth(level)
}

// Known reports whether there is an estimate.
func (m *Mean) Known() bool { return m.total.exposure > 0 }

// Value returns the estimate, or 0 if there is none.
func (m *Mean) Value() float64 {
	if !m.Known() {
		return 0
	}
	return m.total.amount / m.total.exposure
}

// Error returns the standard error of Value.
func (m *Mean) Error() float64 {
	if !m.Known() {
		return 0
	}
	return math.Sqrt(m.variance(m.Value())*m.squares) / m.total.exposure
}

// Seed starts from an estimate that was made elsewhere, and trusts it as much as the given exposure.
func (m *Mean) Seed(value, exposure float64) { m.restart(sample{value * exposure, exposure}) }

// Doubt restarts from the samples that hint at a change, because related measurements have changed. If
// there are none, it trusts the estimate as much as the given exposure at most.
func (m *Mean) Doubt(exposure float64) {
	r := m.up
	if m.down.score > r.score {
		r = m.down
	}
	if r.rest.exposure > 0 {
		m.restart(r.rest)
	} else if m.total.exposure > exposure {
		m.Seed(m.Value(), exposure)
	}
}

// Scale multiplies the estimate by factor, because the unit of the amounts has changed.
func (m *Mean) Scale(factor float64) {
	for _, s := range [...]*sample{&m.previous, &m.total, &m.up.rest, &m.down.rest} {
		s.amount *= factor
	}
}
