package members

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member/membertest"
)

// drawWorkload returns 20 minutes of a random group and its load, and a description of them.
func drawWorkload(seed uint64) (scenario, string) {
	const meanCost = 0.4
	random := rand.New(rand.NewPCG(seed, 7))
	between := func(low, high float64) float64 { return low + (high-low)*random.Float64() }
	s := scenario{members: 4 + random.IntN(4), concurrency: 1, length: 1200, silence: 20, noise: 0.2}
	live, busy := s.members*4+random.IntN(s.members*3), between(0.5, 0.85)
	s.partitions = live
	about := []string{fmt.Sprintf("%d members, %d partitions, %.0f%% busy", s.members, live, 100*busy)}
	has := func(chance float64, name string) bool {
		found := random.Float64() < chance
		if found {
			about = append(about, name)
		}
		return found
	}

	rates := make([]float64, live)
	costs := make([]float64, live)
	sum := 0.0
	var rateSpread, costSpread float64
	switch {
	case has(0.35, "hot partitions"):
		rateSpread = between(0.3, 1.2)
	case has(0.25, "expensive records"):
		costSpread = between(0.3, 1)
	case has(0.2, "slow members"):
		speed := between(0.5, 0.8)
		s.speed = func(member int, _ float64) float64 { return min(speed+float64((member+1)%4), 1) }
		busy *= (3 + speed) / 4
	}
	for n := range live {
		rates[n], costs[n] = min(math.Exp(rateSpread*random.NormFloat64()), 4), meanCost*min(math.Exp(costSpread*random.NormFloat64()), 4)
		sum += rates[n] * costs[n]
	}
	s.cost = func(n int, _ float64) float64 { return costs[n%live] }
	rate := func(n int, _ float64) float64 { return rates[n] * busy * float64(s.members) / sum }

	if has(0.3, "bursts") {
		steady := rate
		period := between(60, 300)
		duty := between(0.1, 0.25)
		height := between(3, 8)
		rate = func(n int, at float64) float64 {
			if rand.NewPCG(seed<<32+uint64(at/period/duty+float64(n)*math.Phi), uint64(n)).Uint64()%1000 < uint64(1000*duty) {
				return steady(n, at) * height / (1 + duty*(height-1))
			}
			return steady(n, at) / (1 + duty*(height-1))
		}
	}
	if has(0.4, "cold caches") {
		s.cold, s.coldFor = between(2, 5), between(20, 150)
		about[len(about)-1] += fmt.Sprintf(" (%.1f times for %.0f s)", s.cold, s.coldFor)
	}
	if has(0.25, "batches") {
		s.batch, s.perCall = 10+random.IntN(40), between(0.1, 0.5)
		share := between(0.05, 0.7)
		s.cost = func(n int, _ float64) float64 { return share * costs[n%live] }
	}
	extra := make(map[int]float64) // records that arrive at once at extraAt, by partition
	extraAt := between(200, 700)
	if has(0.4, "an idle topic") {
		s.split, s.partitions = live, live+s.members+random.IntN(3*s.members)
		if seconds := between(10, 60); has(0.5, "an import") {
			for n := live; n < s.partitions; n++ {
				extra[n] = seconds * float64(s.members) / meanCost / float64(s.partitions-live)
			}
		}
	}
	switch at := between(100, 600); {
	case has(0.35, "a deploy"):
		s.changes = deploy(at, between(20, 60), s.members)
	case has(0.3, "a restart"):
		s.changes = []change{{at, random.IntN(s.members)}, {at + between(5, 30), joins}}
	}
	switch {
	case has(0.15, "a hang"):
		s.hang = hang{member: random.IntN(s.members), from: extraAt, to: extraAt + between(60, 300)}
	case has(0.2, "a backlog"):
		for range 1 + random.IntN(4) {
			extra[random.IntN(live)] = between(20, 80) / meanCost
		}
	}

	due := make([]float64, s.partitions)
	for n := range due {
		due[n] = -random.ExpFloat64()
	}
	for at := s.silence; at < s.length; at += arrivalTick {
		var written []int
		for n := range due {
			if n < live {
				due[n] += rate(n, at) * arrivalTick
			}
			if at <= extraAt && extraAt < at+arrivalTick {
				due[n] += extra[n]
			}
			for ; due[n] >= 0; due[n] -= random.ExpFloat64() {
				written = append(written, n)
			}
		}
		s.arrivals = append(s.arrivals, written)
	}
	s.rate = func(n int, at float64) float64 { // only for -trace
		if n >= live {
			return 0
		}
		return rate(n, at)
	}
	return s, strings.Join(about, ", ")
}

// deploy replaces the first members one by one. Each new member starts 10 s before an old one stops.
func deploy(at, interval float64, members int) (changes []change) {
	for n := range members {
		changes = append(changes, change{at + float64(n)*interval, joins}, change{at + float64(n)*interval + 10, n})
	}
	return changes
}

func (r result) isWorseThan(other result) bool { return r.p99 > 1.2*other.p99+2 }

// medianRun runs the scenario five times, and returns the result with the median p99 wait. With real members,
// goroutine scheduling changes which partitions share a member after a deploy, with or without AutoBalance.
func medianRun(run func(scenario, uint64) result, s scenario, seed uint64) result {
	results := make([]result, 5)
	for i := range results {
		results[i] = run(s, seed)
	}
	slices.SortFunc(results, func(a, b result) int { return cmp.Compare(a.p99, b.p99) })
	return results[len(results)/2]
}

// compareWorkloads runs each seed's workload with and without AutoBalance. Which partitions share a member is
// a matter of luck, so a control that only balances counts misses the target too. AutoBalance may miss it on
// one seed in 25 more than the control does. The usual seeds have no control and must all meet the target. If
// one misses it with a deploy or a restart, the medians of further runs decide.
func compareWorkloads(t *testing.T, seeds []uint64, run func(scenario, uint64) result) {
	var missed, controlMissed []uint64
	var better int
	for _, seed := range seeds {
		s, about := drawWorkload(seed)
		without := s
		without.off = true
		on := run(s, seed)
		off := run(without, seed)
		switch {
		case *seedCount > 0:
			control := without
			control.control = true
			if run(control, seed).isWorseThan(off) {
				controlMissed = append(controlMissed, seed)
			}
		case on.isWorseThan(off) && len(s.changes) > 0:
			t.Logf("seed %d: p99 wait %.1f s against %.1f s in one run, so the medians decide", seed, on.p99, off.p99)
			on = medianRun(run, s, seed)
			off = medianRun(run, without, seed)
		}
		verdict := "met"
		if on.isWorseThan(off) {
			missed, verdict = append(missed, seed), "MISSED"
		} else if off.isWorseThan(on) {
			better, verdict = better+1, "better"
		}
		t.Logf("seed %d %s: p99 wait %.1f s with %d moves; without AutoBalance %.1f s with %d; %s", seed, verdict, on.p99, on.moves, off.p99, off.moves, about)
	}
	t.Logf("met on %d of %d seeds, and better by the same margin on %d", len(seeds)-len(missed), len(seeds), better)
	t.Logf("the control missed on seeds %v", controlMissed)
	if 25*(len(missed)-len(controlMissed)) > len(seeds) {
		t.Errorf("got a p99 wait above 1.2 times that without AutoBalance plus 2 s on seeds %v, want at most 1 in 25 more than the control's %d", missed, len(controlMissed))
	}
}

func TestRandomWorkloadsWithRealMembers(t *testing.T) {
	slowtest.SkipIfShort(t)
	compareWorkloads(t, seedsOr(5021, 47), func(s scenario, seed uint64) (r result) {
		membertest.Test(t, func(t *testing.T, k *membertest.Kafka) { r = s.runMembers(t, k, seed) })
		return r
	})
}

func TestRandomWorkloadsInTheModel(t *testing.T) {
	skipIfQuick(t)
	compareWorkloads(t, seedsOr(1, 2), func(s scenario, seed uint64) result { return s.run(t, seed).result })
}
