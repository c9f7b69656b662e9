package autobalance

import (
	"math"

	"github.com/groupkit/groupkit/member/internal/estimate"
)

// A plan is made for the next minutes. If a topic's rates change and then stay, the current rates predict
// those minutes best. If its traffic comes in bursts, the long-term averages do, and a plan that fits one
// burst is worse than none. The leader learns which is the case by checking both predictions. That
// takes minutes, so it also watches how much the partitions' shares of the traffic fluctuate.

// Times are in seconds.
const (
	averageTime  = 900  // the time constant of history.average
	forecastTime = 120  // after which a prediction is checked
	accuracyTime = 1800 // the time constant of what the checks have shown

	// maxGrowth is the change in a topic's traffic up to which its partitions are assumed to keep their shares.
	maxGrowth = 1.3

	windowTime = 14 // at least; three readings
	// Traffic is steady up to the first volatility, and bursty from the second.
	steadyVolatility, burstyVolatility = 0.03, 0.08
	// Changes count as bursts if up to burstSlope of them lasts, and as permanent from burstSlope + slopeRange.
	burstSlope, slopeRange = 0.3, 0.4

	tiny = 1e-9 // keeps ratios defined for an idle topic
)

// A history is the long-term traffic of a partition.
type history struct {
	average, age     float64
	window, previous float64 // offsets in the current window, and in the last one

	predicting bool
	delay      float64 // until the first prediction
	prediction prediction
}

// A prediction says that a partition will keep its rate, instead of returning to its average.
type prediction struct {
	rate, average     float64 // when it was made
	arrived, duration float64 // since then
}

// traffic is what the leader knows about the arrivals in a topic as a whole.
type traffic struct {
	total estimate.Mean // offsets per second

	// Sums over the checks, of the differences from the average: predicted × actual, predicted², actual².
	product, predicted, actual, checks float64

	windowAt float64 // when the current window began
	// The number of recent windows, the sum and maximum of their volatilities, and half the variance of that sum.
	windows, sum, peak, variance float64
}

// endWindow measures the volatility of a window: the squared change in the partitions' shares that chance
// does not explain, relative to the squared shares.
//
// A count of random arrivals has a variance equal to its mean. A share a of n offsets therefore has a variance of
// about a × n / n² = a / n, and the difference of two shares has the sum of their variances.
func (t *traffic) endWindow(parts []partition, now float64) {
	var total, previous, change, size, variance float64
	for i := range parts {
		total += parts[i].history.window
		previous += parts[i].history.previous
	}
	for i := range parts {
		h := &parts[i].history
		if total > 0 && previous > 0 {
			a := h.window / total
			b := h.previous / previous
			chance := a/total + b/previous
			change = change + square(a-b) - chance
			size += (a*a + b*b) / 2
			variance += square(chance) // half that of a squared normal error, 2 × chance²
		}
		h.previous = h.window
		h.window = 0
	}
	if size > 0 {
		keep := math.Exp((t.windowAt - now) / averageTime)
		volatility := min(change/size, 1)
		t.windows = t.windows*keep + 1
		t.sum = t.sum*keep + volatility
		t.peak = max(t.peak*keep, volatility)
		// Scaling a value scales its variance by the square.
		t.variance = t.variance*keep*keep + variance/square(size)
	}
	t.windowAt = now
}

// watched reports whether bursts would have shown by now: after two comparisons, or 30 to 45 s of traffic.
func (t *traffic) watched() bool { return t != nil && t.windows > 1 }

// relativeError returns the standard error of the topic's rate, as a fraction of it.
func (t *traffic) relativeError() float64 {
	if t == nil || t.total.Value() == 0 {
		return 0
	}
	return t.total.Error() / t.total.Value()
}

// volatility returns the mean of the windows, less 0.7 standard errors. Given enough windows, it leaves out the
// highest, because traffic may shift once.
func (t *traffic) volatility() float64 {
	if t.windows > 4 {
		return (t.sum - t.peak - math.Sqrt(t.variance)) / (t.windows - 1)
	}
	return (t.sum - math.Sqrt(t.variance)) / max(t.windows, 1)
}

// add records a reading. changed is the number of partitions whose rate has just changed.
func (t *traffic) add(parts []partition, changed int, now, elapsed float64) {
	t.follow(parts, changed, now, elapsed)
	keep := math.Exp(-elapsed / accuracyTime)
	t.product *= keep
	t.predicted *= keep
	t.actual *= keep
	t.checks *= keep
	for i := range parts {
		if p := &parts[i]; p.endAt == now && p.span > 0 {
			p.history.window += p.latest * p.span
			t.check(p, i)
		}
	}
	if now >= t.windowAt+windowTime {
		t.endWindow(parts, now)
	}
}

// follow applies changes that show in the topic as a whole sooner than in each of its partitions.
func (t *traffic) follow(parts []partition, changed int, now, elapsed float64) {
	var latest, estimated float64
	complete := true
	for i := range parts {
		latest += parts[i].latest
		estimated += parts[i].rate.Value()
		complete = complete && parts[i].endAt == now && parts[i].span > 0
	}
	factor := 1.0
	if complete && elapsed >= 1 && t.total.Add(latest*elapsed, elapsed, elapsed) && estimated > 0 {
		factor = t.total.Value() / estimated
	}
	// A small change of the total is spread over all partitions. After a large one, or changes in many partitions,
	// the old shares mean little, and each rate has to be learned again.
	shifted := changed >= max(3, len(parts)/10) || factor > maxGrowth || factor < 1/maxGrowth
	for i := range parts {
		if shifted {
			parts[i].rate.Doubt(doubtExposure)
		} else {
			parts[i].rate.Scale(factor)
		}
	}
}

// check updates the history of partition n, and checks its prediction if that is due.
func (t *traffic) check(p *partition, n int) {
	h := &p.history
	if h.age == 0 {
		// Staggered, so that periodic bursts cannot hide. Multiples of the golden ratio spread evenly for any count.
		h.delay = math.Mod(float64(n)*math.Phi, 1) * forecastTime
	}
	// This is a plain mean up to averageTime, and an exponential one afterwards.
	h.age += p.span
	h.average += (p.latest - h.average) * min(p.span/min(h.age, averageTime), 1)

	next := prediction{rate: p.rate.Value(), average: h.average}
	if !h.predicting {
		h.delay -= p.span
		if h.delay <= 0 {
			h.predicting = true
			h.prediction = next
		}
		return
	}
	h.prediction.arrived += p.latest * p.span
	h.prediction.duration += p.span
	if h.prediction.duration >= forecastTime {
		t.score(h.prediction)
		h.prediction = next
	}
}

// score adds a finished prediction to the sums.
func (t *traffic) score(p prediction) {
	predicted := p.rate - p.average
	actual := p.arrived/p.duration - p.average
	t.product += predicted * actual
	t.predicted += predicted * predicted
	t.actual += actual * actual
	t.checks++
}

// persistence returns how far a plan should follow the current rates instead of the averages, from 0 to 1.
//
// The part of a deviation from the average that lasts is the slope in actual = slope × predicted. By least squares,
// that is Σ predicted × actual / Σ predicted². A prior in both sums acts like checks that came true, so changes
// are expected to last until there is evidence.
func (t *traffic) persistence(parts []partition) float64 {
	var prior float64
	for i := range parts {
		prior += 0.5 * square(parts[i].history.average)
	}
	slope := (t.product + prior + tiny) / (t.predicted + prior + tiny)
	byChecks := (slope - burstSlope) / slopeRange
	byVolatility := (burstyVolatility - t.volatility()) / (burstyVolatility - steadyVolatility)
	return max(min(byChecks, byVolatility, 1), 0)
}

// averageVariance returns the variance that bursts cause in a long-term average of the given age.
//
// The checks measure the variance of a mean over forecastTime, with scatter as a first guess. An average
// over n such periods has 1/n of it, and an exponential average is worth at most twice its time constant.
func (t *traffic) averageVariance(age, scatter float64) float64 {
	perPeriod := (t.actual + scatter) / (t.checks + 1)
	covered := min(max(age, forecastTime), 2*averageTime)
	return perPeriod * forecastTime / covered
}

// forecast returns the rates to plan with, their variances, and the persistence p. Each rate is
// p × current + (1 − p) × average, so its variance is p² Var(current) + (1 − p)² Var(average).
func (t *traffic) forecast(parts []partition) (rates, variances []float64, persistence float64) {
	if t == nil {
		return nil, nil, 1
	}
	var mean, scatter float64 // the mean and the variance of the partitions' averages
	for i := range parts {
		mean += parts[i].history.average / float64(len(parts))
	}
	for i := range parts {
		scatter += square(parts[i].history.average-mean) / float64(len(parts))
	}
	persistence = t.persistence(parts)
	rates = make([]float64, len(parts))
	variances = make([]float64, len(parts))
	for i := range parts {
		p := &parts[i]
		rates[i] = p.rate.Value()
		variances[i] = square(persistence * p.rate.Error())
		if persistence < 1 && p.history.age > 0 {
			// The scatter is real skew plus chance, so only the skew's part of a difference from the mean is believed.
			chance := t.averageVariance(p.history.age, scatter)
			trust := max(1-chance/(scatter+tiny), 0)
			average := mean + (p.history.average-mean)*trust
			variances[i] += square(1-persistence) * min(chance, scatter)
			rates[i] = average + persistence*(rates[i]-average)
		}
	}
	return rates, variances, persistence
}
