package meter_test

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/meter"
)

// A discipline is how a resource inside the handler serves more calls than it has slots.
type discipline string

const (
	inOrder  discipline = "in-order"  // a mutex or a channel
	atRandom discipline = "at-random" // database/sql
	shared   discipline = "shared"    // a CPU
)

// A handler is one member without a Concurrency limit, with Poisson arrivals.
type handler struct {
	discipline
	slots int     // 0 for no limit
	busy  float64 // utilization; without a limit, as if there were 3 slots
	noise float64 // the standard deviation of the logarithm of a call's service
}

type call struct {
	partition int
	left      float64 // seconds of service
	timing    *meter.Call
}

// run returns each partition's note after every second, and its true cost. Costs differ by a factor of 4.
func (h handler) run(meanCost float64, seconds int) (notes [][]memberbytes.Load, costs []float64) {
	random, epoch := rand.New(rand.NewPCG(1, 1)), time.Unix(0, 0)
	m, size := meter.New(meter.Config{}, epoch), cmp.Or(h.slots, 3)
	var parts []*meter.Partition
	for n := range 9 * size {
		parts, costs = append(parts, m.Partition("t")), append(costs, meanCost*3/7*float64(int(1)<<(n%3)))
	}
	rate := h.busy * float64(size) / meanCost
	queued := make([]int, len(parts))
	var calls []*call // those that are served come first
	var now, arrival float64
	clock := func() time.Time { return epoch.Add(time.Duration(now * float64(time.Second))) }
	begin := func(n int) {
		calls = append(calls, &call{n, costs[n] * math.Exp(h.noise*random.NormFloat64()-h.noise*h.noise/2), parts[n].Begin(clock())})
	}
	for len(notes) < seconds {
		served, speed := calls, 1.0
		if h.slots > 0 && len(calls) > h.slots && h.discipline == shared {
			speed = float64(h.slots) / float64(len(calls))
		} else if h.slots > 0 && len(calls) > h.slots {
			served = calls[:h.slots]
		}
		next, first := min(arrival, float64(len(notes)+1)), -1
		for i, c := range served {
			if end := now + c.left/speed; end < next {
				next, first = end, i
			}
		}
		for _, c := range served {
			c.left -= (next - now) * speed
		}
		switch now = next; {
		case first >= 0:
			c := calls[first]
			c.timing.End(clock(), meter.Result{Handled: 1, Single: true})
			calls = slices.Delete(calls, first, first+1)
			if free := h.slots - 1; h.discipline == atRandom && len(calls) > free {
				i := free + random.IntN(len(calls)-free)
				calls[free], calls[i] = calls[i], calls[free]
			}
			queued[c.partition]--
			if queued[c.partition] > 0 {
				begin(c.partition)
			}
		case now == arrival:
			n := random.IntN(len(parts))
			queued[n]++
			if queued[n] == 1 {
				begin(n)
			}
			arrival += random.ExpFloat64() / rate
		default:
			loads := make([]memberbytes.Load, len(parts))
			for n, p := range parts {
				loads[n], _ = loadOf(p, clock())
			}
			notes = append(notes, loads)
		}
	}
	return notes, costs
}

// fraction returns the fraction of the seconds after the first minute in which the notes satisfy holds.
func fraction(notes [][]memberbytes.Load, holds func([]memberbytes.Load) bool) float64 {
	notes = notes[60:]
	return float64(len(slices.DeleteFunc(slices.Clone(notes), func(loads []memberbytes.Load) bool { return !holds(loads) }))) / float64(len(notes))
}

// costError returns the summed error of the costs as a fraction of their sum. Costs count as the time for
// which a record occupies the whole member.
func costError(loads []memberbytes.Load, costs []float64, slots int) float64 {
	var missed, sum float64
	for n, load := range loads {
		if slots > 0 {
			load.Cost *= float64(slots) / load.Slots
		}
		missed, sum = missed+math.Abs(load.Cost-costs[n]), sum+costs[n]
	}
	return missed / sum
}

func TestWaitingForAPoolIsNotCost(t *testing.T) {
	for _, h := range []handler{
		{inOrder, 1, 0.5, 0.3}, {inOrder, 1, 0.8, 0}, {inOrder, 1, 4, 0}, {inOrder, 1, 4, 0.3},
		{inOrder, 3, 0.8, 0.3}, {inOrder, 3, 1.3, 0}, {inOrder, 10, 0.8, 0.3}, {inOrder, 10, 4, 0.3},
		{atRandom, 1, 0.5, 0.3}, {atRandom, 1, 4, 0.3}, {atRandom, 10, 0.8, 0.3},
	} {
		notes, costs := h.run(0.2, 180)
		right := fraction(notes, func(loads []memberbytes.Load) bool {
			return loads[0].Limit == memberbytes.KnownLimit && int(loads[0].Slots) == h.slots && costError(loads, costs, h.slots) < 0.15
		})
		if right < 0.9 {
			t.Errorf("%+v: the limit and costs were right for %.0f%% of the time, want 90%%; the last note is %+v", h, 100*right, notes[len(notes)-1][0])
		}
	}
}

func TestAFastHandlerIsMeasuredBySampling(t *testing.T) {
	for _, h := range []handler{{inOrder, 10, 0.8, 0.3}, {inOrder, 10, 1.3, 0.3}, {busy: 4, noise: 0.3}} {
		notes, costs := h.run(0.002, 15) // at least 4,000 calls per second
		loads := notes[len(notes)-1]
		known := loads[0].Limit == memberbytes.KnownLimit
		wrongSlots := known && int(loads[0].Slots) != h.slots
		if known != (h.slots > 0) || wrongSlots {
			t.Errorf("%+v: got %+v, want the handler's limit", h, loads[0])
		}
		if got := costError(loads, costs, h.slots); got > 0.1 {
			t.Errorf("%+v: the costs are off by %.0f%%, want at most 10%%", h, 100*got)
		}
	}
}

// In these cases the costs of the partitions are uncertain, but the leader must learn of the overload.
func TestAnOverloadedMemberNeverReportsNoLimit(t *testing.T) {
	for _, d := range []discipline{atRandom, shared} {
		for _, slots := range []int{1, 3} {
			for _, busy := range []float64{1.3, 4} {
				h := handler{d, slots, busy, 1}
				notes, costs := h.run(0.2, 180)
				if got := fraction(notes, func(loads []memberbytes.Load) bool { return loads[0].Limit != memberbytes.NoLimit }); got < 1 {
					t.Errorf("%+v: reported a limit for %.0f%% of the time, want always", h, 100*got)
				}
				var utilization float64
				for _, load := range notes[len(notes)-1] {
					utilization += busy * float64(slots) / 0.2 / float64(len(costs)) * load.Cost / load.Slots
				}
				if math.Abs(utilization/busy-1) > 0.25 {
					t.Errorf("%+v: got a utilization of %.2f, want %.1f within 25%%", h, utilization, busy)
				}
			}
		}
	}
}

func TestHandlersThatOnlySleepHaveNoLimit(t *testing.T) {
	for _, noise := range []float64{0, 0.3, 1} {
		for _, busy := range []float64{0.5, 4} {
			h := handler{busy: busy, noise: noise}
			notes, costs := h.run(0.2, 180)
			if got := fraction(notes, func(loads []memberbytes.Load) bool { return loads[0].Limit == memberbytes.NoLimit }); got < 1 {
				t.Errorf("%+v: reported no limit for %.0f%% of the time, want always", h, 100*got)
			}
			if got := costError(notes[len(notes)-1], costs, 0); got > 0.25 {
				t.Errorf("%+v: the costs are off by %.0f%%, want at most 25%%", h, 100*got)
			}
		}
	}
}

func TestAMovedPartitionReportsItsOldCostWhileCachesAreCold(t *testing.T) {
	const old = 0.125
	none := memberbytes.Cold{Factor: 1}
	for _, test := range []struct {
		name         string
		known        memberbytes.Cold
		interrupted  bool    // the previous owner still reported an inherited cost
		coldFor      int     // seconds in which a record costs four times as much
		cost         float64 // afterwards
		until, price float64 // seconds; both within 10%
	}{
		{name: "no cold start", cost: old, until: 75},
		{name: "a short one", coldFor: 30, cost: old, until: 75, price: 90},
		{name: "a long one", coldFor: 180, cost: old, until: 180, price: 540},
		{name: "a very long one", coldFor: 400, cost: old, until: 240, price: 1200},
		{name: "a very long one again", known: memberbytes.Cold{Seconds: 400, Factor: 4}, coldFor: 400, cost: old, until: 400, price: 1200},
		{name: "a long one after an interrupted one", known: memberbytes.Cold{Seconds: 80, Factor: 4}, interrupted: true, coldFor: 180, cost: old, until: 180, price: 540},
		{name: "caches are no longer cold", known: memberbytes.Cold{Seconds: 400, Factor: 4}, cost: old, until: 75},
		{name: "a slow member", cost: 2 * old, until: 240},
		{name: "a slow member, and moves were free", known: none, cost: 2 * old, until: 75},
		{name: "the same after two quick moves", known: none, interrupted: true, cost: 2 * old, until: 75},
	} {
		now := time.Unix(0, 0)
		p := meter.New(meter.Config{Concurrency: 1}, now).Partition("t")
		stored := memberbytes.OffsetMetadata("").WithLoad(memberbytes.Load{Rate: 1, Cost: old, Slots: 1, Inherited: test.interrupted})
		p.Inherit(stored.WithLoadContext(memberbytes.LoadContext{Cold: test.known}))
		var until float64
		for second := range 600 {
			cost := test.cost
			if second < test.coldFor {
				cost *= 4
			}
			p.Begin(now).End(now.Add(time.Duration(cost*float64(time.Second))), meter.Result{Handled: 1, Single: true})
			now = now.Add(time.Second)
			if load, _ := loadOf(p, now); load.Inherited && load.Cost == old {
				until++
			}
			if _, demand := p.Demand(); second == 20 && math.Abs(demand-cost) > 0.01 {
				t.Errorf("%s: got a demand of %.2f, want %.2f, as measured on this member", test.name, demand, cost)
			}
		}
		metadata := p.WithLoad("", now, memberbytes.Running, memberbytes.Sizing{})
		load, _ := metadata.Load()
		price := metadata.LoadContext().Cold.Price()
		if math.Abs(until-test.until) > 0.1*test.until || math.Abs(price-test.price) > 0.1*test.price || math.Abs(load.Cost-test.cost) > 0.01 {
			t.Errorf("%s: got the old cost for %.0f s, then %.3f and a price of %.0f s; want %.0f s, %.3f and %.0f s", test.name, until, load.Cost, price, test.until, test.cost, test.price)
		}
	}
}

// Calls that overlap evenly end in order, as those of a saturated queue do.
func TestEvenlyOverlappingCallsAreNoQueue(t *testing.T) {
	now := time.Unix(0, 0)
	m := meter.New(meter.Config{Concurrency: 4, Keyed: true}, now)
	p := m.Partition("t")
	var running []*meter.Call
	for n := range int64(200) { // two records a second, which take 1.3 s each
		running = append(running, p.Begin(now))
		p.Arrived(now, meter.Arrivals{End: n})
		if len(running) == 3 {
			running[0].End(now.Add(300*time.Millisecond), meter.Result{Handled: 1, Single: true})
			running = running[1:]
		}
		now = now.Add(500 * time.Millisecond)
	}
	if _, demand := p.Demand(); math.Abs(demand-2.6) > 0.1 || m.Capacity() != 4 {
		t.Errorf("got a demand of %.1f and a capacity of %d, want 2.6 and 4", demand, m.Capacity())
	}
}

func TestRecordsThatSkipTheHandlerAreNoDemand(t *testing.T) {
	for kept, want := range map[int64]float64{0: 0, 500: 25, 1000: 50} {
		now := time.Unix(0, 0)
		p := meter.New(meter.Config{}, now).Partition("t")
		p.Begin(now).End(now.Add(50*time.Millisecond), meter.Result{Handled: 1, Single: true})
		for second := range int64(10) {
			p.Arrived(now.Add(time.Duration(second)*time.Second), meter.Arrivals{End: 1000 * second, Polled: 1000 * second, Kept: kept * second})
		}
		if _, got := p.Demand(); math.Abs(got-want) > 0.01 {
			t.Errorf("%d records in 1,000 offsets: got a demand of %.2f, want %v", kept, got, want)
		}
	}
}

func loadOf(p *meter.Partition, now time.Time) (memberbytes.Load, bool) {
	return p.WithLoad("", now, memberbytes.Running, memberbytes.Sizing{}).Load()
}

// A write takes 900 ms, plus 1 ms for each of up to 900 records.
func TestSinkCostIsThatOfAFullWrite(t *testing.T) {
	for name, test := range map[string]struct {
		sizes []int
		cost  float64
		limit memberbytes.Limit
	}{
		"full writes":                      {[]int{900}, 0.002, memberbytes.KnownLimit},
		"small writes that vary":           {[]int{50, 150}, 0.002, memberbytes.KnownLimit},
		"equal small writes show no limit": {[]int{100}, 0.01, memberbytes.NoLimit},
	} {
		now := time.Unix(0, 0)
		sink := meter.NewSink(now)
		p := meter.New(meter.Config{Concurrency: 8}, now).Partition("t")
		for i := range 300 {
			result := meter.Result{Handled: test.sizes[i%len(test.sizes)]}
			call := p.Begin(now)
			call.Defer(now, result, sink)
			write := sink.Begin(now, result.Handled, 900)
			now = now.Add(time.Duration(900+result.Handled) * time.Millisecond)
			write.End(now, result)
			call.End(now, result) // it has waited for room
		}
		if got, _ := loadOf(p, now); math.Abs(got.Cost/test.cost-1) > 0.1 || got.Slots != 1 || got.Limit != test.limit {
			t.Errorf("%s: got %+v, want a cost of %v, one slot and limit %d", name, got, test.cost, test.limit)
		}
	}
}
