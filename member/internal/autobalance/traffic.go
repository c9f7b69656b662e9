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
)

// A history is the long-term traffic of a partition.
type history struct {
	average, age     float64
	window, previous float64 // offsets in the current window, and in the last one

	// The current prediction.
	rate, base        float64 // the rate and the average when it was made
	arrived, duration float64 // since then; the duration is negative before the first prediction
}

// traffic is what the leader knows about the arrivals in a topic as a whole.
type traffic struct {
	total estimate.Mean // offsets per second

	// Sums over the checks, of the differences from the average: predicted × actual, predicted², actual².
	product, predicted, actual, checks float64

	windowAt float64 // when the current window began
	// The number of recent windows, the sum and maximum of their volatilities, and the variance of that sum.
	windows, sum, peak, variance float64
}

// endWindow measures the volatility of a window: the squared change in the partitions' shares that chance
// does not explain, relative to the squared shares.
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
			variance += square(chance)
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

// volatility returns a low estimate of the mean. It leaves out the highest, because traffic may shift once.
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
	if h.age == 0 { // staggered, so that periodic bursts cannot hide
		h.duration = -math.Mod(float64(n)*math.Phi, 1) * forecastTime
	}
	h.age += p.span
	h.average += (p.latest - h.average) * min(p.span/min(h.age, averageTime), 1)
	justStarted := h.duration == 0 && h.age > p.span
	started := h.duration > 0 || justStarted
	h.arrived += p.latest * p.span
	h.duration += p.span
	if started && h.duration >= forecastTime {
		predicted := h.rate - h.base
		actual := h.arrived/h.duration - h.base
		t.product += predicted * actual
		t.predicted += predicted * predicted
		t.actual += actual * actual
		t.checks++
	}
	firstIsDue := !started && h.duration >= 0
	if firstIsDue || h.duration >= forecastTime {
		h.rate = p.rate.Value()
		h.base = h.average
		h.arrived = 0
		h.duration = 0
	}
}

// forecast returns the rates to plan with, their variances, and how far they follow the current rates, from 0 to 1.
func (t *traffic) forecast(parts []partition) (rates, variances []float64, persistence float64) {
	if t == nil {
		return nil, nil, 1
	}
	var mean, scatter, prior float64
	for i := range parts {
		mean += parts[i].history.average / float64(len(parts))
	}
	for i := range parts {
		average := parts[i].history.average
		scatter += square(average-mean) / float64(len(parts))
		prior += 0.5 * square(average)
	}
	// Until there is evidence, changes are expected to last.
	persistence = min(max(((t.product+prior+1e-9)/(t.predicted+prior+1e-9)-0.3)/0.4, 0), 1)
	persistence = min(persistence, max((burstyVolatility-t.volatility())/(burstyVolatility-steadyVolatility), 0))
	rates = make([]float64, len(parts))
	variances = make([]float64, len(parts))
	for i := range parts {
		p := &parts[i]
		rates[i] = p.rate.Value()
		variances[i] = square(persistence * p.rate.Error())
		if persistence < 1 && p.history.age > 0 {
			// Bursts also make the averages differ by chance.
			chance := (t.actual + scatter) / (t.checks + 1) * forecastTime / min(max(p.history.age, forecastTime), 2*averageTime)
			trust := max(1-chance/(scatter+1e-9), 0)
			average := mean + (p.history.average-mean)*trust
			variances[i] += square(1-persistence) * min(chance, scatter)
			rates[i] = average + persistence*(rates[i]-average)
		}
	}
	return rates, variances, persistence
}
