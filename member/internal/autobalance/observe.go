package autobalance

import (
	"math"
	"time"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/estimate"
)

// The leader learns the model's inputs from periodic readings. A partition's rate is the growth of its end
// offset. Its cost comes from the load entry that its owner writes into the commit metadata. An entry also has the
// owner's view of the rate, which only seeds a new leader's estimate. When a partition moves, its costs
// on the two owners form a link, which tells a slow member from an expensive partition.

// A Reading is the state of a group's partitions, by topic and partition number.
type Reading map[string][]Sample

// A Sample is the state of one partition. Offsets are -1 if they are unknown.
type Sample struct {
	End       int64
	Committed int64
	Metadata  memberbytes.OffsetMetadata // of the committed offset
	Delayed   bool                       // records wait on purpose, as in a retry topic
}

// Durations are in seconds, and times are in seconds since the policy's first reading. An exposure is the
// time of observation that an estimate is worth.
const (
	staleEntry    = 60   // the age from which an entry's rate is outdated
	seedExposure  = 100  // how much an entry's rate is trusted
	guessExposure = 1    // how much a rate that is derived from lag is trusted
	doubtExposure = 10   // how much a rate is trusted after the traffic has shifted
	settling      = 30   // the time constant of partition.settled
	linkLearning  = 180  // how long after a move the new owner's reports update a link
	linkLifetime  = 3600 // how long after a move a link is kept

	minRateSpan = 1                // between two end offsets that yield a rate
	converging  = 2 * settling     // how long a new owner's cost is taken without averaging
	maxLinkGap  = 2 * linkLearning // between the entries of two owners whose costs are comparable
)

// A partition is what the leader knows about one partition.
type partition struct {
	rate    estimate.Mean // offsets per second
	latest  float64       // the rate between the last two readings
	span    float64       // the time between them
	history history
	end     int64
	endAt   float64 // when end was read

	committed int64
	movedAt   float64 // when the commit last advanced, or there was no lag
	failing   bool
	delayed   bool
	growth    growth
	silence   *silence

	staleState bool // see Policy.CommitFailed

	context memberbytes.LoadContext
	cold    bool    // it has moved, and its cost is not measured yet
	coldAt  float64 // when cold was last true

	entryAt time.Time // of the last entry, by its writer's clock
	written float64   // when that entry was written, by the policy's clock
	report  report
	since   float64 // when the current writer first reported
	settled float64 // the average of report.cost/report.slots
	link    *link
}

// A report is the cost of a partition on one member.
type report struct {
	writer      string  // empty if unknown
	cost, slots float64 // cost is 0 if there is no report
	relErr      float64 // the standard error of cost, as a fraction of it
	at          int64   // by the writer's clock, to order its own reports
	written     float64
	limit       memberbytes.Limit
	keyed       bool
}

// A link compares two members by the cost of a partition that moved between them.
type link struct {
	from, to report
	at       float64
}

func (p *partition) lag() float64 {
	if p.committed < 0 || p.delayed {
		return 0
	}
	return float64(max(p.end-p.committed, 0))
}

// Observe adds a reading of all subscribed topics.
func (p *Policy) Observe(at time.Time, reading Reading) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.epoch.IsZero() {
		p.epoch = at
	}
	now := p.clock(at)
	elapsed := now - p.observed
	if elapsed < 0 {
		return
	}
	p.observed = now
	for topic := range p.topics {
		if len(reading[topic]) < len(p.topics[topic]) { // unsubscribed or recreated
			delete(p.topics, topic)
			delete(p.traffic, topic)
		}
	}
	for topic, samples := range reading {
		parts := p.topics[topic]
		for len(parts) < len(samples) {
			parts = append(parts, partition{end: -1, committed: -1, movedAt: now})
		}
		p.topics[topic] = parts
		changed := 0 // partitions whose rate has changed
		for i, s := range samples {
			parts[i].followSilence(now, s)
			if parts[i].addOffsets(now, s) {
				changed++
			}
			parts[i].addEntry(at, now, elapsed, s)
			p.followLag(&parts[i])
		}
		if p.traffic[topic] == nil {
			p.traffic[topic] = new(traffic)
		}
		p.traffic[topic].add(parts, changed, now, elapsed)
	}
}

// addOffsets reports whether the rate has changed.
func (p *partition) addOffsets(now float64, s Sample) (changed bool) {
	p.delayed = s.Delayed
	switch seconds := now - p.endAt; {
	case s.End < 0:
	case p.end < 0 || s.End < p.end:
		p.span = 0
		p.end = s.End
		p.endAt = now
	case seconds >= minRateSpan:
		changed = p.rate.Add(float64(s.End-p.end), seconds, seconds)
		p.latest = float64(s.End-p.end) / seconds
		p.span = seconds
		p.end = s.End
		p.endAt = now
	}
	hasNewCommit := s.Committed >= 0 && s.Committed != p.committed
	if hasNewCommit || p.lag() == 0 {
		p.movedAt = now
		p.staleState = false
	}
	if s.Committed >= 0 {
		p.committed = s.Committed
	}
	return changed
}

// addEntry updates the partition from the load entry in its commit metadata, if it has one.
func (p *partition) addEntry(at time.Time, now, elapsed float64, s Sample) {
	entry, ok := s.Metadata.Load()
	if ok && !entry.At.Equal(p.entryAt) {
		p.written = now
		if p.entryAt.IsZero() { // only the writer's clock can tell the age of the first entry
			p.written -= max(at.Sub(entry.At).Seconds(), 0)
		}
		p.entryAt = entry.At
	}
	age := now - p.written
	if s.Committed >= 0 {
		p.failing = entry.Failing && (p.lag() > 0 || age <= staleEntry)
		p.context = s.Metadata.LoadContext()
		p.cold = entry.Inherited && age <= staleEntry
		if p.cold {
			p.coldAt = now
		}
	}
	if !ok {
		return
	}
	if !p.rate.Known() && age > staleEntry && s.End >= 0 {
		// The partition is idle or stuck, or the group was down. Its lag is roughly the arrivals since the entry.
		p.rate.Seed(p.lag()/age, guessExposure)
	} else if !p.rate.Known() && entry.Rate > 0 {
		p.rate.Seed(entry.Rate, seedExposure)
	}
	if p.context.Source == memberbytes.Unmeasured {
		p.report = report{}
		p.link = nil
	}
	repeatsKnownCost := entry.Inherited && p.report.cost > 0
	if entry.Cost != 0 && !repeatsKnownCost {
		writer, _ := s.Metadata.Fence()
		p.addReport(now, elapsed, entry, writer)
	}
}

// addReport records the cost in an entry, and links it to the previous owner's if the partition has moved.
func (p *partition) addReport(now, elapsed float64, entry memberbytes.Load, writer string) {
	r := report{cost: entry.Cost, slots: entry.Slots, relErr: entry.Error, at: entry.At.Unix(), written: p.written, limit: entry.Limit, keyed: entry.Keyed}
	if writer == p.report.writer {
		r.writer = p.report.writer // so that the metadata is not retained
	} else if !entry.Inherited {
		r.writer = writer
	}
	if r.writer != p.report.writer || p.report.cost == 0 {
		p.since = now
		p.link = nil
		knowsBothWriters := p.report.writer != "" && r.writer != ""
		if knowsBothWriters && r.written-p.report.written < maxLinkGap {
			p.link = &link{from: p.report, at: now}
		}
	}
	p.report = r
	memberSeconds := r.cost / r.slots
	if now < p.since+converging {
		p.settled = memberSeconds
	}
	// The old average decays by e^(−t / settling), however often the leader reads.
	smoothing := 1 - math.Exp(-elapsed/settling)
	p.settled += (memberSeconds - p.settled) * smoothing
	switch {
	case p.link == nil:
	case now < p.link.at+linkLearning:
		p.link.to = r
	case now > p.link.at+linkLifetime:
		p.link = nil
	}
}
