package meter

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

const (
	// maxTimed is how many calls are timed in each second.
	maxTimed = 4000
	// minStep is how many seconds of records a step of a call should cover.
	minStep   = 0.002
	maxStride = 1 << 16
)

// Config describes a member; see member.Config.
type Config struct {
	Concurrency int // 0 if there is no limit
	MaxBatch    int // 0 if there is no limit
	Keyed       bool
}

// A Meter measures one member.
type Meter struct {
	cfg    Config
	epoch  time.Time
	resume atomic.Int64 // calls are not timed before this many nanoseconds after epoch

	// Times are seconds since epoch.
	mu      sync.Mutex
	now     float64   // of the latest change to flight
	flight  []*Call   // oldest first
	shared  []float64 // by slot count: the service that a call has received since epoch, if calls share the slots
	service []float64 // scratch space, by model
	second  float64   // when the current second began
	timed   int       // in that second
	limit   limit
	perCall map[string]*float64 // by topic: the latest per-call cost that a partition could determine
}

// New returns a meter that starts at now.
func New(cfg Config, now time.Time) *Meter {
	m := &Meter{cfg: cfg, epoch: now, limit: newLimit(cfg.Concurrency), perCall: make(map[string]*float64)}
	m.shared, m.service = make([]float64, len(m.limit.counts)), make([]float64, len(m.limit.models))
	return m
}

// Capacity returns how many calls the member can serve at once, or 0 if no limit is configured or has shown.
func (m *Meter) Capacity() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.limit.kind == memberbytes.KnownLimit {
		return m.limit.slots
	}
	return m.cfg.Concurrency
}

// A Call is a handler call that is being timed. It belongs to the handler's goroutine. It consists of
// steps if the handler takes one record at a time.
type Call struct {
	// Due is the number of handled records at which to call Next.
	Due int

	partition *Partition
	ended     bool
	handled   int // before this step
	began     float64
	inFlight  int       // when the step began, including itself
	admitted  []float64 // by slot count: since when the step has a slot, if calls queue for them; -1 before
	shared    []float64 // Meter.shared when the step began
}

// Begin starts to time a handler call. It returns nil if the call is not timed.
func (p *Partition) Begin(now time.Time) *Call {
	m := p.meter
	since := now.Sub(m.epoch)
	if int64(since) < m.resume.Load() {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.advance(since.Seconds())
	if m.timed++; m.timed >= maxTimed {
		m.resume.Store(int64((m.second + 1) * float64(time.Second)))
	}
	n := len(m.shared)
	numbers := make([]float64, 2*n)
	c := &Call{partition: p, admitted: numbers[:n], shared: numbers[n:]}
	m.enter(c)
	return c
}

// Next ends a step after the call has handled the given number of records in all, and begins another.
func (c *Call) Next(now time.Time, handled int) {
	m := c.partition.meter
	m.mu.Lock()
	defer m.mu.Unlock()
	if c.ended { // the handler has left a goroutine running
		return
	}
	m.advance(now.Sub(m.epoch).Seconds())
	m.leave(c, Result{Handled: handled, Single: true})
	c.handled = handled
	m.enter(c)
}

// A Result is the outcome of a call.
type Result struct {
	Handled     int  // records
	Single      bool // the handler takes one record at a time
	Failed      bool
	Interrupted bool // it was cut short, through no fault of the handler
}

// End ends the call.
func (c *Call) End(now time.Time, r Result) {
	m := c.partition.meter
	m.mu.Lock()
	defer m.mu.Unlock()
	m.advance(now.Sub(m.epoch).Seconds())
	m.leave(c, r)
	c.ended = true
}

// advance accounts for the time up to now. Callers read the clock before they lock, so now may be in the past.
func (m *Meter) advance(now float64) {
	if now <= m.now {
		return
	}
	if n := len(m.flight); n > 0 {
		each := (now - m.now) / float64(n)
		for i, slots := range m.limit.counts {
			m.shared[i] += each * float64(min(slots, n))
		}
	}
	if m.now = now; now >= m.second+1 {
		m.limit.update(now - m.second)
		m.second, m.timed = now, 0
	}
}

func (m *Meter) enter(c *Call) {
	m.flight = append(m.flight, c)
	c.began, c.inFlight, c.Due = m.now, len(m.flight), c.handled+c.partition.stride
	copy(c.shared, m.shared)
	for i, slots := range m.limit.counts {
		if c.admitted[i] = -1; c.inFlight <= slots {
			c.admitted[i] = m.now
		}
	}
}

// leave ends a step, and computes how long it was served according to each model.
func (m *Meter) leave(c *Call, r Result) {
	position := slices.Index(m.flight, c)
	m.flight = slices.Delete(m.flight, position, position+1)
	l := &m.limit
	m.service[unlimited] = m.now - c.began
	for i, slots := range l.counts {
		m.service[l.sharing(i)], m.service[l.queueing(i)] = m.shared[i]-c.shared[i], 0
		if position < slots {
			m.service[l.queueing(i)] = m.now - c.admitted[i]
			if len(m.flight) >= slots {
				m.flight[slots-1].admitted[i] = m.now
			}
		}
	}

	p, records := c.partition, r.Handled-c.handled
	if r.Interrupted {
		return
	}
	if p.countOutcome(r.Failed); r.Failed || records <= 0 {
		return
	}
	switch took := m.service[unlimited]; {
	case !r.Single:
	case took < minStep && records >= p.stride:
		p.stride = min(2*p.stride, maxStride)
	case took > 4*minStep:
		p.stride = max(int(float64(records)*2*minStep/took), 1)
	}
	l.add(&p.usual, step{service: m.service, size: p.size(records, r.Single), inFlight: c.inFlight, position: position, at: m.now})
	p.addStep(m.service[l.chosen], records, r.Single)
}
