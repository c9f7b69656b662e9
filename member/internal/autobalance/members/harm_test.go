package members

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// steady returns 15 minutes in which each partition brings the given seconds of work per second.
func steady(s scenario, work func(partition int, at float64) float64) scenario {
	s.length = 900
	s.rate = func(n int, at float64) float64 { return work(n, at) / 0.2 }
	if s.cost == nil {
		s.cost = func(int, float64) float64 { return 0.2 }
	}
	return s
}

func flat(work float64) func(int, float64) float64 { return func(int, float64) float64 { return work } }

// Partition n starts on member n%8.
func TestFailureModes(t *testing.T) {
	slowtest.SkipIfShort(t)
	one := scenario{concurrency: 1}
	skewed := func(n int, _ float64) float64 { // member 0 is at 1.28, the others at 0.56
		if n%8 == 0 {
			return 0.16
		}
		return 0.07
	}
	outage := func(w *world) {
		w.at(200, func() { w.down = true })
		w.at(400, func() { w.down = false })
	}
	only := func(work map[int]float64) func(int, float64) float64 {
		return func(n int, _ float64) float64 { return max(work[n], 0.04) }
	}
	for _, test := range []struct {
		name                  string
		s                     scenario
		rebalances, oversized int
		check                 func(w *world) bool
	}{
		{name: "one correction and no reversal", s: steady(one, skewed), rebalances: 1},
		{name: "everyone is overloaded", s: steady(one, func(n int, _ float64) float64 { return 0.14 + 0.01*float64(n%8) })},
		{name: "low and fluctuating load", s: steady(scenario{concurrency: 1, poisson: true, noise: 1}, func(n int, _ float64) float64 { return 0.005 * float64(1+n%8) })},
		{name: "even Poisson load", s: steady(scenario{concurrency: 1, poisson: true, noise: 0.5}, flat(0.1))},
		{name: "handlers only sleep", s: steady(scenario{poisson: true, noise: 0.5}, func(n int, at float64) float64 { return 4 * skewed(n, at) })},
		{name: "handlers sleep for very uneven times", s: steady(scenario{poisson: true, noise: 1.5}, func(n int, at float64) float64 { return 4 * skewed(n, at) })},
		{name: "handlers that only sleep catch up after an outage", s: steady(scenario{script: outage}, func(n int, at float64) float64 { return 4 * skewed(n, at) })},
		{name: "a batching sink is always busy", s: steady(scenario{concurrency: 1, batch: 1000, perCall: 0.3, poisson: true, cost: flat(0.001)}, skewed)},
		{name: "a short burst", s: steady(one, func(n int, at float64) float64 {
			if n%8 == 0 && at >= 300 && at < 305 {
				return 0.5
			}
			return 0.08
		})},
		{name: "catching up after an outage", s: steady(scenario{concurrency: 1, script: outage}, flat(0.08))},
		{name: "a pool catches up after an outage", s: steady(scenario{pool: 1, script: outage}, flat(0.08))},
		{name: "a shared downstream slows down", s: steady(scenario{concurrency: 1, speed: func(m int, at float64) float64 {
			at -= 4 * float64(m)
			if at > 300 && at < 500 {
				return 0.4
			}
			return 1
		}}, flat(0.08))},
		{name: "cold caches", s: steady(scenario{concurrency: 1, cold: 5}, skewed), rebalances: 1},
		{name: "the leader changes before new owners have figures", s: steady(scenario{concurrency: 1, script: func(w *world) { w.at(70, w.newLeader) }}, skewed),
			rebalances: 1, check: func(w *world) bool { return w.p99 < 10 }},
		{name: "cost rises with a member's load", s: steady(scenario{concurrency: 1, crowding: 0.02}, skewed), rebalances: 1},
		{name: "two oversized partitions on one member", s: steady(one, only(map[int]float64{0: 1.2, 8: 1.2})), rebalances: 1, oversized: 2,
			check: func(w *world) bool { return w.parts[0].owner != w.parts[8].owner }},
		{name: "an oversized partition hides no other member", s: steady(one, only(map[int]float64{0: 3, 1: 0.5, 9: 0.5})), rebalances: 1, oversized: 1,
			check: func(w *world) bool { return w.utilizations()[1] < 0.9 }},
		{name: "a member that fails fast gains nothing", s: steady(scenario{concurrency: 1, fails: func(m int, _ float64) bool { return m == 1 }}, skewed), rebalances: 1,
			check: func(w *world) bool { return w.workers[1].owned <= 8 }},
		{name: "a new member gets its share", s: steady(scenario{concurrency: 1, script: func(w *world) { w.at(300, w.join) }}, flat(0.1)),
			check: func(w *world) bool { return w.workers[8].owned == 7 && w.allMoves == 7 }},
		{name: "a vetoed rebalance is rarely repeated", s: steady(scenario{concurrency: 1, veto: true}, skewed), rebalances: 2},
		{name: "a slow member without a limit cannot keep up with one partition", oversized: 1,
			s: steady(scenario{speed: func(m int, _ float64) float64 { return min(0.4+float64(m), 1) }}, only(map[int]float64{0: 0.6, 1: 0.6}))},
		{name: "half of the members report nothing", s: steady(scenario{concurrency: 1, silent: func(m int) bool { return m >= 4 }}, skewed), rebalances: 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			var missed int
			for _, seed := range seeds() {
				w := test.s.run(t, seed)
				checkFailed := test.check != nil && !test.check(w)
				if w.rebalances != test.rebalances || len(w.oversized) != test.oversized || checkFailed {
					missed++
					t.Logf("seed %d: got %+v and utilizations %.2f, want %d rebalances, %d oversized partitions, and the check to hold", seed, w.result, w.utilizations(), test.rebalances, test.oversized)
				}
			}
			if missed > 0 {
				t.Errorf("missed on %d of %d seeds, want none", missed, len(seeds()))
			}
		})
	}
}

// Short bursts that move between partitions are over before a rebalance can help. The leader needs some
// minutes to learn that, so waits may be longer than without AutoBalance.
func TestBursts(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, burst := range []struct{ length, period int }{{20, 40}, {10, 40}, {40, 40}, {120, 240}, {300, 600}} {
		t.Run(fmt.Sprintf("%ds-every-%ds", burst.length, burst.period), func(t *testing.T) {
			if burst.length != 20 {
				skipIfQuick(t)
			}
			var y tally
			for _, seed := range seeds() {
				s := steady(scenario{concurrency: 1, settle: 600}, func(n int, at float64) float64 {
					chosen := rand.NewPCG(seed<<32+uint64(int(at)/burst.period), uint64(n)).Uint64()%10 == 0
					if chosen && int(at)%burst.period < burst.length {
						return 0.6
					}
					return 0.04
				})
				s.length = 3600
				w := s.run(t, seed)
				s.off = true
				limit := 2 * s.run(t, seed).p99
				y.add(seed, w.result, w.p99 <= limit, fmt.Sprintf("%.0f s", limit))
			}
			y.report(t)
		})
	}
}

func TestATroubledMemberIsRelieved(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, s := range map[string]scenario{
		"its speed fluctuates": steady(scenario{concurrency: 1, members: 16, partitions: 128, speed: func(m int, at float64) float64 {
			if m > 0 || at < 100 {
				return 1
			}
			return 0.3 * float64(1+int(at/30)%2)
		}}, flat(0.08)),
		"its calls time out": steady(scenario{concurrency: 1, timesOut: func(n int) bool { return n%8 == 0 }}, flat(0.07)),
		"it is too slow for any partition": steady(scenario{concurrency: 1, partitions: 16, poisson: true, noise: 0.5,
			speed: func(m int, _ float64) float64 { return min(0.25+float64(m), 1) }}, flat(0.3)),
	} {
		t.Run(name, func(t *testing.T) {
			var y tally
			for _, seed := range seeds() {
				s.length, s.settle = 1800, 900
				w := s.run(t, seed)
				y.add(seed, w.result, w.p99 <= 20, "20 s")
			}
			y.report(t)
		})
	}
}

// six returns 15 minutes of six members with 36 partitions, and Poisson arrivals.
func six(s scenario, work func(partition int, at float64) float64) scenario {
	s.members = 6
	s.partitions = 36
	s.concurrency = 1
	s.poisson = true
	return steady(s, work)
}

func TestComparedWithTheDefaultAssignor(t *testing.T) {
	slowtest.SkipIfShort(t)
	const even = 0.7 / 6
	restart := []change{{300, 0}, {310, joins}}
	for _, test := range []struct {
		name, want string
		s          scenario
		holds      func(on, off *world) bool
	}{
		{"caches warm slowly after a restart", "no further moves", six(scenario{cold: 3, coldFor: 150, changes: restart}, flat(even)),
			func(on, off *world) bool { return on.moves <= off.moves }},
		{"a deploy under even load", "at most 10% more moves", six(scenario{cold: 5, coldFor: 30, changes: deploy(300, 30, 6)}, flat(even)),
			func(on, off *world) bool { return 10*on.moves <= 11*off.moves }},
		{"a member recovers from a hang", "a tenth of the lag at the end", six(scenario{hang: hang{2, 300, 600}}, flat(even)),
			func(on, off *world) bool { return 10*on.lag() <= off.lag() }},
		{"a hot partition waits for small batches", "a tenth of the lag at the end", six(scenario{batch: 20, perCall: 0.4, cost: flat(0.005)}, func(n int, _ float64) float64 {
			if n == 7 {
				return 2.4
			}
			return 0.3
		}), func(on, off *world) bool { return 10*on.lag() <= off.lag() }},
		{"an idle topic next to a skewed one", "four idle partitions on each member", six(scenario{split: 12, changes: deploy(300, 30, 2)}, func(n int, _ float64) float64 {
			if n >= 12 {
				return 0
			}
			return 0.1 + 0.1*float64(n%6)
		}), func(on, _ *world) bool {
			return !slices.ContainsFunc(on.group().Members, func(m assign.Member) bool { return len(m.Owned[1].Partitions) != 4 })
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			for _, seed := range seeds() {
				s := test.s
				on := s.run(t, seed)
				s.off = true
				if off := s.run(t, seed); !test.holds(on, off) {
					t.Errorf("seed %d: got %d moves, a lag of %d and the assignment %v; without AutoBalance %d moves and a lag of %d; want %s",
						seed, on.moves, on.lag(), on.group().Ownership(), off.moves, off.lag(), test.want)
				}
			}
		})
	}
}
