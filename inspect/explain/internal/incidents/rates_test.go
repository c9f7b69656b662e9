package incidents

import (
	"fmt"
	"math"
	"sort"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
)

// enoughRecords is by how many records a rate must be off, in the shortest period, to be judged.
const enoughRecords = 10

// A rateRange has the lowest and the highest of some rates, in offsets per second.
type rateRange struct{ least, most float64 }

// falseRate describes a reported rate that is not within a factor of two of the true one, or returns "".
//
// A diagnosis does not name the periods of its rates, so each partition may use any recent period that is at
// least as long as the polling.
func (g *group) falseRate(d explain.Diagnosis, v view) string {
	if d.Progress == nil {
		return ""
	}
	shortest := g.For
	if v == timeouts { // there may be only two samples
		shortest = time.Second
	}
	var arriving, handled rateRange
	for _, p := range g.partitions {
		isCounted := p.topic == mainTopic && p.committedAt(g.Asked) >= 0
		arriving.add(g.trueRates(p.endAt, shortest), isCounted)
		handled.add(g.handledRates(p, shortest), isCounted)
	}
	switch {
	case arriving.excludes(d.Progress.Arriving, shortest):
		return fmt.Sprintf("got %.1f/s arriving, want %s", *d.Progress.Arriving, arriving)
	case handled.excludes(d.Progress.Handled, shortest):
		return fmt.Sprintf("got %.1f/s handled, want %s", *d.Progress.Handled, handled)
	}
	return ""
}

// trueRates returns the rates of a counter in the periods that end with the polling, or as early as the commit before.
func (g *group) trueRates(count func(at time.Duration) int64, shortest time.Duration) rateRange {
	const extraPolling = 2500 * time.Millisecond
	rates := rateRange{least: math.Inf(1)}
	last := g.Asked + g.For + extraPolling
	for to := last; to >= g.Asked-g.commitGap(); to -= max(5*tick, (last-to)/20) {
		for length := shortest; length <= to; length += length / 4 {
			rate := float64(count(to)-count(to-length)) / length.Seconds()
			rates = rates.union(rateRange{rate, rate})
		}
	}
	return rates
}

// handledRates allows for [explain.Progress.Handled] counting only committed offsets, so it can be 0 between commits.
func (g *group) handledRates(p *partition, shortest time.Duration) rateRange {
	rates := g.trueRates(p.handledBy, shortest)
	committed := g.trueRates(p.committedAt, shortest)
	rates.least = min(rates.least, max(committed.least, 0))
	return rates
}

func (r rateRange) union(other rateRange) rateRange {
	return rateRange{min(r.least, other.least), max(r.most, other.most)}
}

// add includes a partition's rates. Unless isCounted is set, the figures may omit the partition.
func (r *rateRange) add(other rateRange, isCounted bool) {
	r.most += other.most
	if isCounted {
		r.least += other.least
	}
}

func (r rateRange) excludes(rate *float64, period time.Duration) bool {
	if rate == nil {
		return false
	}
	nearest := min(max(*rate, r.least), r.most)
	canJudge := math.Abs(*rate-nearest)*period.Seconds() >= enoughRecords
	return canJudge && (*rate > 2*nearest || *rate < nearest/2)
}

func (r rateRange) String() string {
	return fmt.Sprintf("within a factor of two of %.1f to %.1f/s", r.least, r.most)
}

// handledBy returns how many offsets the group had handled at a time, including repetitions.
func (p *partition) handledBy(at time.Duration) int64 {
	return int64(sort.Search(len(p.handled), func(i int) bool { return p.handled[i] > at }))
}
