package members

import (
	"cmp"
	"container/heap"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/autobalance"
	"github.com/groupkit/groupkit/member/internal/meter"
)

// This file is a discrete-event model of a group, with the real meter, notes, policy and assignor.
// Times are in seconds. members_test.go runs scenarios with real members, far more slowly.

// A scenario is a group and its load. Zero values are 8 members, 64 partitions and an hour.
type scenario struct {
	members, partitions int
	split               int     // if set, the partitions from this one on are a second topic
	length, settle      float64 // waits and moves count after settle
	silence             float64 // before the first record

	concurrency int     // Config.Concurrency
	pool        int     // slots inside the handler; 0 for no limit
	randomPool  bool    // the pool admits waiters in random order
	batch       int     // Config.MaxBatch of a batch handler; 0 for member.Each
	perCall     float64 // of a batch handler
	keyed       bool

	rate     func(partition int, at float64) float64
	cost     func(partition int, at float64) float64
	speed    func(member int, at float64) float64 // 1 if nil
	poisson  bool
	arrivals [][]int // replaces rate: the partition of each record, for each arrivalTick
	noise    float64 // the standard deviation of the logarithm of a call's duration

	cold     float64                           // the factor on costs after a move
	coldFor  float64                           // how long that lasts; a minute by default
	crowding float64                           // the increase in cost for each partition of the member
	fails    func(member int, at float64) bool // at once, and the record is skipped
	timesOut func(partition int) bool          // a tenth of its calls fail after 3 s, and the record is skipped
	veto     bool                              // OnPlan keeps the current assignment
	silent   func(member int) bool             // the member has no AutoBalance
	changes  []change
	hang     hang
	script   func(w *world)

	oracle  bool // the assignor gets the true weights, and is consulted every 30 s
	off     bool // the default assignor
	control bool // with off: the assignor of AutoBalance, without weights
}

// arrivalTick is long, because each tick costs real members a fetch.
const arrivalTick = 2.5

// A change stops the member with that number, or starts another.
type change struct {
	at     float64
	member int
}

const joins = -1

// A hang is a time in which the calls of a member do not return.
type hang struct {
	member   int
	from, to float64
}

func (s scenario) withDefaults() scenario {
	s.members = cmp.Or(s.members, 8)
	s.partitions = cmp.Or(s.partitions, 64)
	s.length = cmp.Or(s.length, 3600)
	s.split, s.coldFor = cmp.Or(s.split, s.partitions), cmp.Or(s.coldFor, 60)
	if s.speed == nil {
		s.speed = func(int, float64) float64 { return 1 }
	}
	return s
}

func (s scenario) topics() []assign.Topic {
	topics := []assign.Topic{{Name: "t", Partitions: int32(s.split)}}
	if s.split < s.partitions {
		topics = append(topics, assign.Topic{Name: "u", Partitions: int32(s.partitions - s.split)})
	}
	return topics
}

// locate returns the topic of partition n, and its number in that topic.
func (s scenario) locate(n int) (string, int32) {
	if n >= s.split {
		return "u", int32(n - s.split)
	}
	return "t", int32(n)
}

// duration returns how long a call takes. moved is when the partition last moved, or 0.
func (s scenario) duration(random *rand.Rand, member, partition, records int, now, moved float64) float64 {
	took := (s.perCall + float64(records)*s.cost(partition, now)) / s.speed(member, now)
	if s.noise > 0 {
		took *= math.Exp(s.noise*random.NormFloat64() - s.noise*s.noise/2)
	}
	if s.cold > 0 && moved > 0 && now < moved+s.coldFor {
		took *= s.cold
	}
	if member == s.hang.member && now >= s.hang.from && now < s.hang.to {
		took += s.hang.to - now
	}
	return took
}

// A result is what happened after settle.
type result struct {
	p99               float64
	longest           float64 // wait, from the start
	moves, rebalances int
	allMoves          int // from the start
	oversized         []autobalance.Oversized
}

type event struct {
	at    float64
	order int
	do    func()
}

type agenda []event

func (a agenda) Len() int      { return len(a) }
func (a agenda) Swap(i, j int) { a[i], a[j] = a[j], a[i] }
func (a agenda) Less(i, j int) bool {
	if a[i].at != a[j].at {
		return a[i].at < a[j].at
	}
	return a[i].order < a[j].order
}
func (a *agenda) Push(e any) { *a = append(*a, e.(event)) }
func (a *agenda) Pop() any   { e := (*a)[len(*a)-1]; *a = (*a)[:len(*a)-1]; return e }

type worker struct {
	number  int
	id      string
	meter   *meter.Meter
	gone    bool
	owned   int
	calls   int
	ready   []*partition // waiting for Concurrency
	serving int
	waiting []func() // for the pool
}

type partition struct {
	number        int
	written       []float64
	due           float64
	next, handled int
	calls         int
	ready, held   bool
	owner, last   *worker
	since         float64
	meter         *meter.Partition
	stored        autobalance.Sample
}

type world struct {
	scenario
	result
	t       *testing.T
	random  *rand.Rand
	now     float64
	agenda  agenda
	order   int
	workers []*worker
	parts   []*partition
	policy  *autobalance.Policy
	busy    bool // a rebalance is in progress
	again   bool
	down    bool // no handler runs
	waits   []float64
}

var (
	epoch    = time.Unix(1_800_000_000, 0)
	balanced = assign.Balanced{}
)

func (w *world) time() time.Time { return epoch.Add(time.Duration(w.now * float64(time.Second))) }

func (w *world) at(at float64, do func()) {
	w.order++
	heap.Push(&w.agenda, event{at, w.order, do})
}

func (w *world) every(interval, first float64, do func()) {
	w.at(first, func() { do(); w.every(interval, first+interval, do) })
}

func (s scenario) run(t *testing.T, seed uint64) *world {
	s = s.withDefaults()
	w := &world{scenario: s, t: t, random: rand.New(rand.NewPCG(seed, 99)), policy: autobalance.New(time.Second)}
	for range s.members {
		w.addWorker()
	}
	for n := range s.partitions {
		p := &partition{number: n, due: math.Mod(float64(n)*0.618, 1), stored: autobalance.Sample{Committed: -1}}
		w.parts = append(w.parts, p)
		w.give(p, w.workers[n%s.members])
	}
	if s.arrivals == nil {
		w.every(1, 1+s.silence, w.produce)
	}
	for tick, written := range s.arrivals {
		w.at(s.silence+float64(tick)*arrivalTick, func() {
			for _, n := range written {
				w.write(w.parts[n])
			}
		})
	}
	for _, c := range s.changes {
		w.at(c.at, func() { w.change(c.member) })
	}
	w.every(1, 1+w.random.Float64(), func() {
		for _, p := range w.parts {
			w.commit(p)
		}
	})
	w.every(5, 5*w.random.Float64(), func() {
		for _, p := range w.parts {
			p.meter.Arrived(w.time(), meter.Arrivals{End: int64(len(p.written))})
		}
	})
	if s.oracle {
		w.every(30, 0, w.checkTruth)
	} else if !s.off {
		w.every(autobalance.Interval(s.partitions).Seconds(), 5*w.random.Float64(), w.check)
	}
	if *trace && !s.oracle {
		w.every(60, 30, w.logMembers)
	}
	if s.script != nil {
		s.script(w)
	}
	for w.now < s.length {
		e := heap.Pop(&w.agenda).(event)
		w.now = e.at
		e.do()
	}
	for _, p := range w.parts {
		for _, at := range p.written[p.next:] {
			w.waits = append(w.waits, w.now-at)
		}
	}
	slices.Sort(w.waits)
	w.p99 = w.waits[len(w.waits)*99/100]
	return w
}

func (w *world) addWorker() {
	n := len(w.workers)
	w.workers = append(w.workers, &worker{number: n, id: fmt.Sprintf("m%03d", n), meter: meter.New(meter.Config{Concurrency: w.concurrency, MaxBatch: w.batch, Keyed: w.keyed}, w.time())})
}

func (w *world) join()       { w.addWorker(); w.rebalance() }
func (w *world) leave(n int) { w.workers[n].gone = true; w.rebalance() }

// change applies a change. The oldest member leads.
func (w *world) change(member int) {
	if member == joins {
		w.join()
		return
	}
	if member == slices.IndexFunc(w.workers, func(m *worker) bool { return !m.gone }) {
		w.policy = autobalance.New(time.Second)
	}
	w.leave(member)
}

func (w *world) write(p *partition) { p.written = append(p.written, w.now); w.wake(p) }

// newLeader replaces the leader with one that knows nothing.
func (w *world) newLeader() { w.policy = autobalance.New(time.Second); w.rebalance() }

// produce writes one second of records: all at once, or as a Poisson process.
func (w *world) produce() {
	for _, n := range w.random.Perm(len(w.parts)) {
		p, rate := w.parts[n], w.rate(n, w.now)
		write := func() { w.write(p) }
		if !w.poisson {
			for p.due += rate; p.due >= 1; p.due-- {
				write()
			}
			continue
		}
		for at := w.random.ExpFloat64() / rate; at < 1; at += w.random.ExpFloat64() / rate {
			w.at(w.now+at, write)
		}
	}
}

// wake queues a partition that has work, and starts the calls that its owner has room for.
func (w *world) wake(p *partition) {
	m := p.owner
	if m == nil {
		return
	}
	if !p.ready && p.next < len(p.written) && (w.keyed || p.calls == 0) {
		p.ready, m.ready = true, append(m.ready, p)
	}
	w.dispatch(m)
}

func (w *world) dispatch(m *worker) {
	for len(m.ready) > 0 && !w.down && (w.concurrency == 0 || m.calls < w.concurrency) {
		p := m.ready[0]
		m.ready, p.ready = m.ready[1:], false
		w.call(m, p)
		if w.keyed && p.next < len(p.written) {
			p.ready, m.ready = true, append(m.ready, p)
		}
	}
}

func (w *world) call(m *worker, p *partition) {
	records := p.written[p.next:min(p.next+max(w.batch, 1), len(p.written))]
	p.next += len(records)
	p.calls++
	m.calls++
	took := w.duration(w.random, m.number, p.number, len(records), w.now, p.since) * (1 + w.crowding*float64(m.owned))
	failed := w.fails != nil && w.fails(m.number, w.now)
	if failed {
		took = 0.001
	}
	if w.timesOut != nil && w.timesOut(p.number) && w.random.IntN(10) == 0 {
		failed, took = true, 3
	}
	timing := p.meter.Begin(w.time())
	serve := func() {
		w.longest = max(w.longest, w.now-records[0])
		m.serving++
		if w.now > w.settle {
			for _, at := range records {
				w.waits = append(w.waits, w.now-at)
			}
		}
		w.at(w.now+took, func() {
			timing.End(w.time(), meter.Result{Handled: len(records), Single: w.batch == 0, Failed: failed})
			p.handled += len(records)
			p.calls--
			m.calls--
			m.serving--
			if len(m.waiting) > 0 {
				if w.randomPool {
					i := w.random.IntN(len(m.waiting))
					m.waiting[0], m.waiting[i] = m.waiting[i], m.waiting[0]
				}
				next := m.waiting[0]
				m.waiting = m.waiting[1:]
				next()
			}
			w.wake(p)
			if p.owner != m {
				w.dispatch(m)
			}
		})
	}
	if w.pool > 0 && m.serving >= w.pool {
		m.waiting = append(m.waiting, serve)
	} else {
		serve()
	}
}

func (w *world) commit(p *partition) {
	if p.owner == nil {
		return
	}
	state := memberbytes.Running
	const stallTime = 60 // after which a member reports a call as stalled
	if h := w.hang; p.owner.number == h.member && w.now > h.from+stallTime && w.now < h.to {
		state = memberbytes.Held
	}
	held := state == memberbytes.Held
	if int64(p.handled) == max(p.stored.Committed, 0) && held == p.held {
		return
	}
	p.held = held
	p.stored.Committed, p.stored.Metadata = int64(p.handled), memberbytes.OffsetMetadata(p.owner.id).WithFence(1)
	if w.silent == nil || !w.silent(p.owner.number) {
		p.stored.Metadata = p.meter.WithLoad(p.stored.Metadata, w.time(), state, memberbytes.Sizing{})
	}
}

func (w *world) give(p *partition, m *worker) {
	topic, _ := w.locate(p.number)
	p.owner = m
	p.last = m
	p.since = w.now
	p.meter = m.meter.Partition(topic)
	p.meter.Inherit(p.stored.Metadata)
	m.owned++
	w.wake(p)
}

func (w *world) group() assign.Group {
	g := assign.Group{Topics: w.topics()}
	for _, m := range w.workers {
		member := assign.Member{ID: m.id}
		for _, t := range g.Topics {
			owned := assign.TopicPartitions{Topic: t.Name}
			for _, p := range w.parts {
				if topic, n := w.locate(p.number); p.owner == m && topic == t.Name {
					owned.Partitions = append(owned.Partitions, n)
				}
			}
			member.Topics, member.Owned = append(member.Topics, t.Name), append(member.Owned, owned)
		}
		if !m.gone {
			g.Members = append(g.Members, member)
		}
	}
	return g
}

func (w *world) worker(id string) *worker {
	return w.workers[slices.IndexFunc(w.workers, func(m *worker) bool { return m.id == id })]
}

// lag returns the number of records that are not handled yet.
func (w *world) lag() (lag int) {
	for _, p := range w.parts {
		lag += len(p.written) - p.handled
	}
	return lag
}

// truth returns the group with the weights and capacities that no user knows.
func (w *world) truth() assign.Group {
	g := w.group()
	for i := range g.Members {
		g.Members[i].Capacity = w.speed(w.worker(g.Members[i].ID).number, w.now)
	}
	for n := range w.parts {
		g.Topics[0].Weights = append(g.Topics[0].Weights, w.rate(n, w.now)*(w.cost(n, w.now)+w.perCall/float64(max(w.batch, 1))))
	}
	return g
}

func (w *world) checkTruth() {
	g := w.truth()
	if stats := assign.Measure(g, assign.Keep(g)); !w.busy && stats.MaxLoad > 1.1*stats.LowerBound {
		w.rebalance()
	}
}

func (w *world) observe() {
	samples := make([]autobalance.Sample, len(w.parts))
	for n, p := range w.parts {
		samples[n], samples[n].End = p.stored, int64(len(p.written))
	}
	w.policy.Observe(w.time(), autobalance.Reading{"t": samples[:w.split], "u": samples[w.split:]})
}

func (w *world) check() {
	w.observe()
	if w.busy {
		return
	}
	proposal, oversized := w.policy.Check(w.group())
	w.oversized = append(w.oversized, oversized...)
	if proposal == nil {
		return
	}
	decision, err := proposal.Plan(balanced)
	if err != nil {
		w.t.Fatal(err)
	}
	w.policy.Decide(decision)
	if decision != nil {
		if *trace {
			w.t.Logf("%4.0f s: %s\n  estimated %.2v\n  true %.2f", w.now, decision.Reason, decision.Changes, w.utilizations())
		}
		if w.now > w.settle {
			w.rebalances++
		}
		w.rebalance()
	}
}

// logMembers logs each member's true demand in slots, and the demand, slots and kind of limit that it reports.
func (w *world) logMembers() {
	line := fmt.Sprintf("%4.0f s:", w.now)
	for n, truth := range w.utilizations() {
		var demand float64
		var last memberbytes.Load
		for _, p := range w.parts {
			if load, ok := p.stored.Metadata.Load(); ok && p.last.number == n {
				demand += load.Demand()
				if !load.Inherited {
					last = load
				}
			}
		}
		line += fmt.Sprintf(" | %.2f %5.2f/%-2.0f%c", truth, demand, last.Slots, " ?!"[last.Limit])
	}
	w.t.Log(line)
}

// utilizations returns the true demand on each member, in slots.
func (w *world) utilizations() []float64 {
	all, weights := make([]float64, len(w.workers)), w.truth().Topics[0].Weights
	for n, p := range w.parts {
		all[p.last.number] += weights[n] / w.speed(p.last.number, w.now)
	}
	return all
}

// rebalance is a cooperative rebalance. Each of its two steps waits for a heartbeat.
func (w *world) rebalance() {
	w.again = w.busy
	if w.busy {
		return
	}
	w.busy = true
	w.at(w.now+3, func() {
		g, a := w.group(), assign.Assignor(balanced)
		if w.oracle {
			g = w.truth()
		} else if w.off {
			if !w.control {
				a = assign.CooperativeSticky()
			}
		} else {
			if w.policy.Observed().IsZero() {
				w.observe()
			}
			g, a = w.policy.Weigh(g, a)
		}
		plan, err := a.Assign(g)
		if err != nil {
			w.t.Fatal(err)
		}
		if w.veto {
			plan = assign.Keep(g)
		}
		owners := plan.Assignment.Owners()
		for _, p := range w.parts {
			topic, n := w.locate(p.number)
			from, to := p.owner, w.worker(owners[topic][n])
			if from == to {
				continue
			}
			w.allMoves++
			if w.now > w.settle {
				w.moves++
			}
			w.commit(p)
			from.ready = slices.DeleteFunc(from.ready, func(other *partition) bool { return other == p })
			p.owner = nil
			p.ready = false
			from.owned--
			w.at(w.now+3.5, func() { w.give(p, to) })
		}
		w.at(w.now+3.5, func() {
			w.busy = false
			if w.again {
				w.rebalance()
			}
		})
	})
}
