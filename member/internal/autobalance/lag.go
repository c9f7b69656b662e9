package autobalance

import (
	"math"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// The measurements are checked against lag. It counts only if records wait for a slot of
// their owner, and not if the partition is stuck, failing or paused.

// growthWindows is the number of consecutive windows in which lag must grow. A window lasts Policy.commitWindow.
const growthWindows = 3

// A growth follows the lag of a partition.
type growth struct {
	windows     int     // in which it has grown
	at, lag     float64 // at the end of the last window
	since, from float64 // the same before the first
}

// waits reports whether the lag of a partition is due to a lack of capacity.
func (p *Policy) waits(part *partition) bool {
	return part.context.Saturated && !part.failing && !p.isStuck(part)
}

// isStuck reports whether a partition has lag, and is blocked or paused. If its owner cannot say, because
// its stored report has no state or commits fail, only the time since its last commit can tell.
func (p *Policy) isStuck(part *partition) bool {
	if part.context.State == memberbytes.Unreported || part.staleState {
		return p.observed-part.movedAt > p.commitWindow
	}
	return part.context.State == memberbytes.Held && part.lag() > 0
}

// CommitFailed notes that a commit of the leader has failed. The owners have the same coordinator, so they may
// be unable to report that they are blocked. Each partition's state is ignored until its next commit.
func (p *Policy) CommitFailed() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, parts := range p.topics {
		for i := range parts {
			parts[i].staleState = true
		}
	}
}

// backlog returns the lag beyond that of a partition that keeps up.
func (p *Policy) backlog(part *partition) float64 {
	if part.context.Source == memberbytes.SinkWrites && !part.context.Saturated {
		return 0 // the records wait for their batch to fill
	}
	return max(part.lag()-part.rate.Value()*p.usualLag, 0)
}

func (p *Policy) followLag(part *partition) {
	g := &part.growth
	now := p.observed
	lag := part.lag()
	due := now >= g.at+p.commitWindow && part.movedAt > g.at // lag always grows between two commits
	stoppedGrowing := due && lag <= g.lag
	if !p.waits(part) || part.cold || stoppedGrowing {
		*g = growth{at: now, lag: lag, since: now, from: lag}
	} else if due {
		g.windows++
		g.at = now
		g.lag = lag
	}
}

// growthRate returns by how many offsets per second the lag grows, or 0 unless it does so steadily.
func (p *Policy) growthRate(part *partition) float64 {
	g := part.growth
	rate := part.rate.Value()
	grown := g.lag - g.from
	seconds := g.at - g.since
	// The timing of commits explains the usual lag. Random arrivals explain three standard deviations, and that
	// of a Poisson count is the root of its mean.
	byChance := rate*p.usualLag + 3*math.Sqrt(rate*seconds)
	if g.windows < growthWindows || grown < byChance {
		return 0
	}
	return grown / seconds
}

// raiseWeightsForLag raises the weights of a member's partitions whose lag grows, until they explain that growth.
// For example, costs assume full batches, but a hot partition may wait for its neighbors' small ones.
//
// A saturated member does as much work as its capacity, and the rest of its demand becomes lag. The weight that
// the measurements miss is therefore capacity + growth × cost − measured weight. The growing partitions share it
// in proportion to their weights.
func (p *Policy) raiseWeightsForLag(l *loads, m *memberLoad, owned []assign.TopicPartitions, costs map[string][]float64) {
	var growing []*demand
	var weight float64
	missing := m.capacity
	for _, tp := range owned {
		parts := p.topics[tp.Topic]
		demands := l.topics[tp.Topic]
		for _, n := range tp.Partitions {
			if int(n) >= min(len(parts), len(demands)) {
				continue
			}
			part := &parts[n]
			d := &demands[n]
			cost := costs[tp.Topic][n]
			if part.coldAt > 0 && p.observed < part.coldAt+growthWindows*p.commitWindow {
				return // a cold partition slows down its neighbors too
			}
			missing -= max(d.weight, part.rate.Value()*cost)
			if rate := p.growthRate(part); rate > 0 && d.weight > 0 {
				growing = append(growing, d)
				weight += d.weight
				missing += rate * cost
			}
		}
	}
	for _, d := range growing {
		more := min(max(missing, 0)*d.weight/weight, d.most-d.weight)
		d.weight += more
		l.mean += more / l.total
		m.latest += more / m.capacity
	}
}
