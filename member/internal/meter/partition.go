package meter

import (
	"cmp"
	"math"
	"sync/atomic"
	"time"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/estimate"
)

const (
	// sampleSeconds is the minimum time between two samples of the cost.
	sampleSeconds = 2
	// largeBatch is the size of a full batch if there is no MaxBatch.
	largeBatch = 1000
	// failingShare is the fraction of failed calls from which a partition counts as failing.
	failingShare = 0.2
)

// A Partition measures one period of ownership of a partition.
type Partition struct {
	meter   *Meter
	perCall *float64 // the topic's

	sink       atomic.Pointer[Sink] // that got the latest records, or nil
	unmeasured atomic.Bool          // other work was deferred

	stride   atomic.Int32 // records per step
	usual    usual
	failures float64 // the recent fraction of calls

	cost             estimate.Mean
	model            int     // that cost and fit are expressed in
	scale            float64 // limit.scale of that model
	fit              fit
	service, records float64 // since sampled
	started, sampled float64 // -1 before the first step
	inherited        *memberbytes.Load
	start            coldStart

	rate    estimate.Mean
	arrived Arrivals
	at      time.Time // of arrived
	density estimate.Mean
}

// Partition returns the meter for a newly assigned partition of a topic.
func (m *Meter) Partition(topic string) *Partition {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.perCall[topic] == nil {
		m.perCall[topic] = new(float64)
	}
	p := &Partition{meter: m, perCall: m.perCall[topic], cost: estimate.Mean{Kind: estimate.Duration}, model: m.limit.chosen, scale: m.limit.scale, started: -1}
	p.stride.Store(1)
	return p
}

// Inherit provides the offset metadata that the previous owner committed.
func (p *Partition) Inherit(metadata memberbytes.OffsetMetadata) {
	load, _ := metadata.Load()
	p.meter.mu.Lock()
	defer p.meter.mu.Unlock()
	if load.Cost > 0 && p.inherited == nil {
		p.inherited = &load
		p.cost = estimate.Mean{Kind: estimate.Duration}
		p.start = coldStart{active: true, interrupted: load.Inherited, known: metadata.LoadContext().Cold}
	}
}

// Arrivals are the running totals of a partition.
type Arrivals struct {
	End          int64 // the end offset; -1 if unknown
	Polled, Kept int64 // offsets, and the records among them for the handler, unlike markers and aborted records
}

// Arrived records the totals. Call it every few seconds.
func (p *Partition) Arrived(now time.Time, a Arrivals) {
	p.meter.mu.Lock()
	defer p.meter.mu.Unlock()
	if a.End < 0 {
		return
	}
	if seconds := now.Sub(p.at).Seconds(); !p.at.IsZero() && seconds > 0 && a.End >= p.arrived.End {
		p.rate.Add(float64(a.End-p.arrived.End), seconds, seconds)
		if polled := a.Polled - p.arrived.Polled; polled > 0 {
			p.density.Add(float64(a.Kept-p.arrived.Kept), float64(polled), seconds)
		}
	}
	p.arrived = a
	p.at = now
}

// WithLoad adds the state and the measurements, if there are any, to metadata.
func (p *Partition) WithLoad(metadata memberbytes.OffsetMetadata, now time.Time, state memberbytes.PartitionState, sizing memberbytes.Sizing) memberbytes.OffsetMetadata {
	p.meter.mu.Lock()
	defer p.meter.mu.Unlock()
	load, context := p.measure()
	context.State = state
	if load.Cost != 0 || load.Failing || context.Source == memberbytes.Unmeasured {
		load.At = now
		load.Sizing = sizing
		metadata = metadata.WithLoad(load)
	}
	return metadata.WithLoadContext(context)
}

func (p *Partition) measure() (memberbytes.Load, memberbytes.LoadContext) {
	m := p.meter
	p.rescale()
	load := memberbytes.Load{Slots: float64(m.limit.slots), Limit: m.limit.kind}
	context := memberbytes.LoadContext{Cold: p.start.known, Saturated: m.busy > saturation}
	var writes memberbytes.Load
	var writesSaturated bool
	if sink := p.sink.Load(); sink != nil {
		writes, writesSaturated = sink.load()
	}
	switch cost := p.cost.Value(); {
	case p.unmeasured.Load():
		context.Source = memberbytes.Unmeasured
	case writes.Cost > cost/load.Slots:
		load = writes
		load.Cost *= p.recordsPerOffset()
		context.Source = memberbytes.SinkWrites
		context.Saturated = writesSaturated
	case writes.Slots > 0 && writes.Cost == 0: // no write has succeeded yet
	case cost > 0 && !p.start.active:
		load.Cost = cost * p.recordsPerOffset()
		load.Error = p.cost.Error() / cost
	case p.inherited != nil:
		load = *p.inherited
		load.Inherited = true
	}
	if load.Cost > 0 && !load.Inherited {
		m.source = context.Source
	}
	if p.rate.Known() {
		load.Rate = p.rate.Value()
	}
	load.Keyed = m.cfg.Keyed && context.Source != memberbytes.SinkWrites
	load.Failing = writes.Failing || p.failures > failingShare
	return load, context
}

// Demand returns the partition's offsets per second, and the handler seconds per second that they need
// on this member. Unlike WithLoad, it does not use the cost that an earlier owner measured.
func (p *Partition) Demand() (rate, demand float64) {
	p.meter.mu.Lock()
	defer p.meter.mu.Unlock()
	load, context := p.measure()
	rate = p.rate.Value()
	cost := p.cost.Value()
	if !p.cost.Known() && p.usual.service != nil {
		cost = p.usual.service[p.model]
	}
	if !p.rate.Known() && p.inherited != nil {
		rate = p.inherited.Rate
	}
	if context.Source != memberbytes.HandlerCalls {
		return rate, rate * load.Cost
	}
	return rate, rate * cost * p.recordsPerOffset()
}

// recordsPerOffset is never 0, because a cost of 0 means that it is unknown.
func (p *Partition) recordsPerOffset() float64 {
	if !p.density.Known() {
		return 1
	}
	return max(p.density.Value(), 1e-6)
}

// countOutcome counts a step. Occasional failures, such as timeouts, are part of the cost. An outage is not.
func (p *Partition) countOutcome(failed bool, service float64) {
	p.failures *= 0.9
	if !failed {
		return
	}
	p.failures += 0.1
	if p.failures < 0.4 {
		p.rescale()
		p.service += service
	}
}

// rescale converts the history to the model that is now chosen.
func (p *Partition) rescale() {
	l := &p.meter.limit
	if p.model == l.chosen && p.scale == l.scale {
		return
	}
	factor := l.scale / p.scale
	p.service *= factor
	p.start.service *= factor
	p.fit = p.fit.scaled(factor)
	p.cost.Scale(factor)
	if p.cost.Known() && !sameKind(p.model, l.chosen) {
		// Another kind of model divides the service among the partitions in another way.
		p.cost.Seed(p.usual.service[l.chosen], min(p.usual.steps, 10))
	}
	p.model = l.chosen
	p.scale = l.scale
}

// size returns the cost of a step, in records of a full batch.
func (p *Partition) size(records int, single bool) float64 {
	if single || p.fit.service == 0 {
		return float64(records)
	}
	perCall, known := p.fit.perCall()
	if known {
		*p.perCall = perCall / p.scale
	} else {
		perCall = *p.perCall * p.scale
	}
	perCall = min(perCall, p.fit.service)
	perRecord := (p.fit.service - perCall) / p.fit.records
	full := float64(cmp.Or(p.meter.cfg.MaxBatch, max(largeBatch, records)))
	return (perCall + perRecord*float64(records)) / (perCall/full + perRecord)
}

// addStep adds the service of a step that succeeded.
func (p *Partition) addStep(service float64, records int, single bool) {
	now := p.meter.now
	p.rescale()
	if !single {
		p.fit.add(float64(records), service)
	}
	if p.started < 0 {
		p.started, p.sampled = now, now
	}
	if p.inherited != nil && !p.start.restarted && now >= p.started+minColdSeconds { // a small drop goes undetected
		p.start.restarted = true
		p.cost = estimate.Mean{Kind: estimate.Duration}
		p.service = 0
		p.records = 0
	}
	p.service += service * float64(records) / p.size(records, single)
	p.records += float64(records)
	if now >= p.sampled+sampleSeconds || !p.cost.Known() {
		before := p.cost.Value()
		changed := p.cost.Add(p.service, p.records, now-p.sampled)
		if p.inherited != nil {
			p.start.service += p.service
			p.start.records += p.records
			p.start.add(now-p.started, p.cost.Value(), p.inherited.Cost/p.recordsPerOffset(), changed && p.cost.Value() < before)
		}
		p.service = 0
		p.records = 0
		p.sampled = now
	}
}

// fitCalls is how many calls a fit is averaged over.
const fitCalls = 200

// A fit is the linear regression of a call's service on its number of records.
type fit struct {
	calls                                       float64
	records, service                            float64 // means
	recordVariance, serviceVariance, covariance float64
}

func (f *fit) add(records, service float64) {
	f.calls = min(f.calls+1, fitCalls)
	weight := 1 / f.calls
	x := records - f.records
	y := service - f.service
	f.records += weight * x
	f.service += weight * y
	f.recordVariance = (1 - weight) * (f.recordVariance + weight*x*x)
	f.serviceVariance = (1 - weight) * (f.serviceVariance + weight*y*y)
	f.covariance = (1 - weight) * (f.covariance + weight*x*y)
}

func (f fit) scaled(factor float64) fit {
	f.service *= factor
	f.covariance *= factor
	f.serviceVariance = f.serviceVariance * factor * factor
	return f
}

// perCall returns the service of a call without records, or false if batch sizes vary too little to tell.
func (f *fit) perCall() (seconds float64, known bool) {
	if f.calls < 8 || f.recordVariance < 1e-4*f.records*f.records {
		return 0, false
	}
	slope := f.covariance / f.recordVariance
	residual := max(f.serviceVariance-slope*f.covariance, 0)
	err := math.Sqrt(residual / (f.calls - 2) * (1 + f.records*f.records/f.recordVariance))
	seconds = f.service - slope*f.records
	if seconds < 2*err {
		seconds = 0
	}
	return seconds, err < 0.15*f.service
}
