package meter

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// The meter times steps: handler calls, or parts of a call that takes one record at a time. A step's
// duration is service plus waiting for a slot, and only service is cost. The number of slots is unknown, so
// the meter computes each step's service under every model in limit.go:
//
//	unlimited          the whole duration
//	k slots, queueing  the time since the step became one of the k oldest in flight
//	k slots, sharing   the duration, of which a second with n calls running counts as min(k, n)/n
//
// The limit chooses the model that fits best, and the partition is charged that model's service.

const (
	// maxTimed is how many steps are timed in each second, besides timedPerCall for each running call.
	maxTimed     = 2000
	timedPerCall = 2
	// longStep is the duration from which a step counts even if other calls were not timed.
	longStep = 0.25
	// minTimedPercent of the running calls must be timed for a shorter step to count.
	minTimedPercent = 90
	// A step should take between minStep and maxStep seconds. The stride is its number of records.
	minStep    = 0.002
	targetStep = 2 * minStep
	maxStep    = 4 * minStep
	maxStride  = 1 << 16
	// saturation is the fraction of its slots from which a member counts as always busy.
	saturation = 0.9
)

// Config describes a member; see member.Config.
type Config struct {
	Concurrency int // 0 if there is no limit
	MaxBatch    int // 0 if there is no limit
	Keyed       bool
}

// A Meter measures one member.
type Meter struct {
	cfg     Config
	epoch   time.Time
	resume  atomic.Int64 // calls are not timed before this many nanoseconds after epoch
	running atomic.Int32 // calls, timed or not

	// Times are seconds since epoch.
	mu      sync.Mutex
	now     float64   // of the latest change to flight
	ended   float64   // when the last step ended
	flight  []*Call   // oldest first
	shared  []float64 // by slot count: the service that a call has received since epoch, if calls share the slots
	service []float64 // scratch space, by model
	second  float64   // when the current second began
	timed   int       // in that second
	resumed bool      // after a pause in timing, and calls that began during the pause are still running
	busy    float64   // the recent fraction of the slots that were in use
	limit   limit
	source  memberbytes.CostSource // of the latest measurement that was read
	perCall map[string]*float64    // by topic: the latest per-call cost that a partition could determine
}

// New returns a meter that starts at now.
func New(cfg Config, now time.Time) *Meter {
	m := &Meter{cfg: cfg, epoch: now, limit: newLimit(cfg.Concurrency), perCall: make(map[string]*float64)}
	m.shared = make([]float64, len(m.limit.counts))
	m.service = make([]float64, len(m.limit.models))
	return m
}

// Capacity returns how many calls the member can serve at once, or 0 if no limit is configured or has shown.
func (m *Meter) Capacity() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.source == memberbytes.SinkWrites {
		return 1
	}
	if m.limit.kind == memberbytes.KnownLimit || m.limit.chosen != unlimited {
		return m.limit.slots
	}
	return m.cfg.Concurrency
}

// advance accounts for the time up to now. Callers read the clock before they lock, so now may be in the past.
func (m *Meter) advance(now float64) {
	if now <= m.now {
		return
	}
	if len(m.flight) > 0 {
		n := max(len(m.flight), int(m.running.Load()))
		each := (now - m.now) / float64(n)
		for i, slots := range m.limit.counts {
			m.shared[i] += each * float64(min(slots, n))
		}
	}
	if len(m.flight) > 0 || m.timed < maxTimed { // otherwise calls may run without being timed
		inUse := min(float64(len(m.flight))/float64(m.limit.slots), 1)
		weight := min((now-m.now)/recentSeconds, 1)
		m.busy += (inUse - m.busy) * weight
	}
	m.now = now
	if now >= m.second+1 {
		m.limit.update(now - m.second)
		m.resumed = m.resumed || m.timed >= maxTimed
		m.second = now
		m.timed = 0
	}
}

// enter begins a step.
func (m *Meter) enter(c *Call, handled int) {
	running := int(m.running.Load())
	m.timed++
	if m.timed >= maxTimed+timedPerCall*running {
		m.resume.Store(int64((m.second + 1) * float64(time.Second)))
	}
	if n := len(m.shared); c.shared == nil {
		numbers := make([]float64, 2*n)
		c.admitted = numbers[:n]
		c.shared = numbers[n:]
	}
	m.flight = append(m.flight, c)
	c.handled = handled
	c.began = m.now
	c.inFlight = len(m.flight)
	manyUntimed := 100*c.inFlight < minTimedPercent*running
	c.partial = m.resumed && manyUntimed
	m.resumed = c.partial
	copy(c.shared, m.shared)
	for i, slots := range m.limit.counts {
		c.admitted[i] = -1
		if c.inFlight <= slots {
			c.admitted[i] = m.now
		}
	}
}

// release removes a step from flight, and passes its slot on. It sets m.service to the step's service under
// each model, and returns how many older steps are in flight.
func (m *Meter) release(c *Call) (position int) {
	position = slices.Index(m.flight, c)
	m.flight = slices.Delete(m.flight, position, position+1)
	l := &m.limit
	m.service[unlimited] = m.now - c.began
	for i, slots := range l.counts {
		m.service[l.sharing(i)] = m.shared[i] - c.shared[i]
		m.service[l.queueing(i)] = 0
		if position < slots {
			m.service[l.queueing(i)] = m.now - c.admitted[i]
			if len(m.flight) >= slots {
				m.flight[slots-1].admitted[i] = m.now
			}
		}
	}
	if len(l.counts) > 0 { // with one slot, the order of the queue does not matter
		m.service[l.queueing(0)] = m.now - max(c.began, m.ended)
		m.ended = m.now
	}
	return position
}

// leave ends a step, and reports it to the limit and the partition.
func (m *Meter) leave(c *Call, r Result) {
	position := m.release(c)
	l := &m.limit
	p := c.partition
	records := r.Handled - c.handled
	if r.Interrupted {
		return
	}
	p.countOutcome(r.Failed, m.service[l.chosen])
	if r.Failed || records <= 0 {
		return
	}
	took := m.service[unlimited]
	switch stride := p.stride.Load(); {
	case !r.Single:
	case took < minStep && records >= int(stride):
		p.stride.Store(min(2*stride, maxStride))
	case took > maxStep:
		p.stride.Store(int32(max(float64(records)*targetStep/took, 1)))
	}
	if c.partial && took < longStep { // the models did not see the calls that it may have waited for
		return
	}
	l.add(&p.usual, step{service: m.service, size: p.size(records, r.Single), inFlight: c.inFlight, position: position, at: m.now})
	p.addStep(m.service[l.chosen], records, r.Single)
}
