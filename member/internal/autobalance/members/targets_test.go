package members

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed")
	seedCount = flag.Int("seeds", 0, "the number of seeds; the default is 1")
	trace     = flag.Bool("trace", false, "log each rebalance")
)

// skipIfQuick skips a slow test, unless GROUPKIT_FULL or -seeds is set.
func skipIfQuick(t *testing.T) {
	if os.Getenv("GROUPKIT_FULL") == "" && *seedCount == 0 {
		t.Skip("runs in `make full`")
	}
}

func seeds() (list []uint64) {
	for i := range max(*seedCount, 1) {
		list = append(list, *firstSeed+uint64(i))
	}
	return list
}

// seedsOr returns the usual seeds, unless -seeds is set.
func seedsOr(usual ...uint64) []uint64 {
	if *seedCount == 0 {
		return usual
	}
	return seeds()
}

// A shape says how a load is uneven.
type shape struct {
	name       string
	rate, cost bool // which of them is log-normal
	slow       bool // two of eight members run at half speed
	shifts     bool // other partitions are hot every 20 minutes
}

var (
	even      = shape{name: "even"}
	hot       = shape{name: "hot-partitions", rate: true}
	expensive = shape{name: "expensive-records", cost: true}
	slow      = shape{name: "slow-members", slow: true}
	shifting  = shape{name: "hot-spots-move", rate: true, shifts: true}
)

// load returns s with a load of this shape that takes the part busy of 8 members with that many slots.
func (sh shape) load(s scenario, seed uint64, busy float64, slots int) scenario {
	const meanCost = 0.2
	if s.partitions == 0 {
		s.partitions = 64
	}
	capacity := 8.0 * float64(slots)
	if sh.slow {
		capacity *= 7.0 / 8
		s.speed = func(member int, _ float64) float64 {
			if member%4 == 1 {
				return 0.5
			}
			return 1
		}
	}
	var work [4][]float64
	for phase := range work {
		random, sum := rand.New(rand.NewPCG(seed, uint64(phase))), 0.0
		for range s.partitions {
			w := 1.0
			if sh.rate || sh.cost {
				w = min(math.Exp(1.2*random.NormFloat64()), 8)
			}
			work[phase], sum = append(work[phase], w), sum+w
		}
		for n := range work[phase] {
			work[phase][n] *= busy * capacity / sum
		}
	}
	s.cost = func(n int, _ float64) float64 {
		if sh.cost {
			return meanCost * work[0][n] * float64(s.partitions) / (busy * capacity)
		}
		return meanCost
	}
	s.rate = func(n int, at float64) float64 {
		if sh.shifts {
			return work[int(at/1200)][n] / meanCost
		}
		return work[0][n] / s.cost(n, at)
	}
	s.silence, s.settle = 20, 600
	return s
}

// A tally summarizes the runs of one row of a table.
type tally struct {
	p99, moves, longest []float64
	missed              []string
}

func (y *tally) add(seed uint64, w result, met bool, want string) {
	y.p99, y.moves = append(y.p99, w.p99), append(y.moves, float64(w.moves))
	y.longest = append(y.longest, w.longest)
	if !met {
		y.missed = append(y.missed, fmt.Sprintf("seed %d: %.1f s, %d moves (want %s)", seed, w.p99, w.moves, want))
	}
}

// report fails unless nine in ten seeds met the target.
func (y *tally) report(t *testing.T) {
	slices.Sort(y.p99)
	slices.Sort(y.moves)
	slices.Sort(y.longest)
	n := len(y.p99)
	t.Logf("met on %d of %d seeds; p99 wait: median %.1f s, worst %.1f s; moves: median %.0f, most %.0f; longest wait from the start: median %.0f s, worst %.0f s",
		n-len(y.missed), n, y.p99[n/2], y.p99[n-1], y.moves[n/2], y.moves[n-1], y.longest[n/2], y.longest[n-1])
	if 10*len(y.missed) > n {
		t.Errorf("missed on %q", y.missed)
	}
}

func TestRegularLoads(t *testing.T) {
	slowtest.SkipIfShort(t)
	testRegularLoads(t, []float64{0.8, 0.9}, func(s scenario, t *testing.T, seed uint64) result { return s.run(t, seed).result })
}

func testRegularLoads(t *testing.T, utilizations []float64, run func(scenario, *testing.T, uint64) result) {
	for _, target := range []struct {
		shape
		p99   float64
		moves int
	}{{even, 0, 0}, {hot, 3, 4}, {expensive, 3, 4}, {slow, 3, 4}, {shifting, 10, 40}} {
		for _, busy := range utilizations {
			t.Run(fmt.Sprintf("%s/%.0f", target.name, 100*busy), func(t *testing.T) {
				if busy < 0.9 {
					skipIfQuick(t)
				}
				var y tally
				for _, seed := range seeds() {
					s := target.load(scenario{concurrency: 1}, seed, busy, 1)
					r := run(s, t, seed)
					s.off = true
					if target.shape == even {
						target.p99 = run(s, t, seed).p99 + 0.01
					}
					y.add(seed, r, r.p99 <= target.p99 && r.moves <= target.moves, fmt.Sprintf("%.1f s, %d", target.p99, target.moves))
				}
				y.report(t)
			})
		}
	}
}

// Irregular loads are compared with the same assignor given the true weights.
func TestIrregularLoads(t *testing.T) {
	skipIfQuick(t)
	daily := func(s scenario) scenario { // compressed into the hour
		rate := s.rate
		s.rate = func(n int, at float64) float64 { return rate(n, at) * (0.65 - 0.35*math.Cos(2*math.Pi*at/3600)) }
		return s
	}
	churn := func(w *world) {
		for i := range 5 {
			w.at(700+600*float64(i), w.join)
			w.at(1000+600*float64(i), func() { w.leave(2 * i); w.newLeader() })
		}
	}
	for _, test := range []struct {
		name   string
		s      scenario
		slots  int
		modify func(scenario) scenario
	}{
		{name: "poisson", s: scenario{concurrency: 1, poisson: true}, slots: 1},
		{name: "noisy-costs", s: scenario{concurrency: 1, poisson: true, noise: 0.7}, slots: 1},
		{name: "pool-of-1", s: scenario{pool: 1}, slots: 1},
		{name: "noisy-pool-of-3", s: scenario{pool: 3, partitions: 256, poisson: true, noise: 0.5, length: 1800}, slots: 3},
		{name: "unordered-pool", s: scenario{pool: 1, randomPool: true, poisson: true, noise: 0.3}, slots: 1},
		{name: "unordered-pool-of-3", s: scenario{pool: 3, partitions: 256, randomPool: true, poisson: true, noise: 0.3, length: 1800}, slots: 3},
		{name: "batches", s: scenario{concurrency: 1, batch: 100, perCall: 0.1, poisson: true, noise: 0.2}, slots: 1},
		{name: "by-key", s: scenario{keyed: true, concurrency: 100, pool: 4, poisson: true, noise: 0.3, length: 1800}, slots: 4},
		{name: "daily-cycle", s: scenario{concurrency: 1, poisson: true}, slots: 1, modify: daily},
		{name: "members-come-and-go", s: scenario{concurrency: 1, poisson: true, script: churn}, slots: 1},
	} {
		for _, sh := range []shape{hot, expensive, slow} {
			t.Run(test.name+"/"+sh.name, func(t *testing.T) {
				var y tally
				for _, seed := range seeds() {
					s := sh.load(test.s, seed, 0.8, test.slots)
					if test.modify != nil {
						s = test.modify(s)
					}
					w := s.run(t, seed)
					s.oracle = true
					limit := 2*s.run(t, seed).p99 + 1
					y.add(seed, w.result, w.p99 <= limit, fmt.Sprintf("%.1f s", limit))
				}
				y.report(t)
			})
		}
	}
}
