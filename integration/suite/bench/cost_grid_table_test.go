package bench

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"
)

// The targets of a Member in every cell, against the better peer.
const (
	gridThroughputTarget = 0.95
	gridLatencyTarget    = 1.2
	gridLatencySlack     = 0.005 // seconds

	gridAllocationTarget = 1.15 // in cells with a gridShape
)

// A gridSample is the result of one run, or the medians of several.
type gridSample struct {
	throughput float64 // records per second
	p99        float64 // seconds; infinite if the side fell behind
	cpu        float64 // seconds per record
	heap       float64 // bytes
	allocated  float64 // bytes per record
	fetched    float64 // likewise

	transactions float64
}

// gridP99 returns the 99th percentile in seconds. Records that were sent but not handled count as
// infinitely late, or a side would look better for falling behind.
func gridP99(latencies []time.Duration, sent int) float64 {
	if sent == 0 {
		return 0
	}
	rank := (99*sent + 99) / 100
	if rank > len(latencies) {
		return math.Inf(1)
	}
	slices.Sort(latencies)
	return latencies[rank-1].Seconds()
}

func gridMedians(samples []gridSample) gridSample {
	var throughput, p99, cpu, heap, allocated, fetched, transactions []float64
	for _, s := range samples {
		throughput, p99, cpu, heap = append(throughput, s.throughput), append(p99, s.p99), append(cpu, s.cpu), append(heap, s.heap)
		allocated = append(allocated, s.allocated)
		fetched = append(fetched, s.fetched)
		transactions = append(transactions, s.transactions)
	}
	return gridSample{median(throughput), median(p99), median(cpu), median(heap), median(allocated), median(fetched), median(transactions)}
}

// A gridTable has a row for each cell and side. The Member's row has its ratios to the better peer,
// which is chosen separately for throughput and for latency.
type gridTable struct {
	rows          strings.Builder
	cells, missed int
}

// A gridRatio is the median of the Member's ratios to a peer in each round, and its 95% interval.
type gridRatio struct{ median, low, high float64 }

func newGridRatio(ours, peer []gridSample, of func(gridSample) float64) gridRatio {
	ratios := make([]float64, len(ours))
	for round := range ours {
		ratios[round] = of(ours[round]) / of(peer[round])
	}
	low, high := resampled(ratios)
	return gridRatio{median(ratios), low, high}
}

func (r gridRatio) String() string { return fmt.Sprintf("%.2f (%.2f–%.2f)", r.median, r.low, r.high) }

func (t *gridTable) add(cell gridCell, samples map[gridSide][]gridSample) {
	ours, peers := samples[gridMember], cell.peers()
	fastest := slices.MaxFunc(peers, func(a, b gridSide) int {
		return cmp.Compare(gridMedians(samples[a]).throughput, gridMedians(samples[b]).throughput)
	})
	promptest := slices.MinFunc(peers, func(a, b gridSide) int { return cmp.Compare(gridMedians(samples[a]).p99, gridMedians(samples[b]).p99) })
	throughput := newGridRatio(ours, samples[fastest], func(s gridSample) float64 { return s.throughput })
	var misses []string
	if throughput.median < gridThroughputTarget {
		misses = append(misses, "throughput")
	}
	allocation := gridMedians(ours).allocated / gridMedians(samples[fastest]).allocated
	if cell.Shape != "" && allocation > gridAllocationTarget {
		misses = append(misses, "allocation")
	}
	p99Ratio := "–"
	switch p99 := gridMedians(samples[promptest]).p99; {
	case cell.Rate == gridBacklog:
	case math.IsInf(p99, 1):
		misses = append(misses, "no peer kept up")
	default:
		ratio := newGridRatio(ours, samples[promptest], func(s gridSample) float64 { return s.p99 })
		if p99Ratio = ratio.String(); ratio.median > gridLatencyTarget+gridLatencySlack/p99 {
			misses = append(misses, "p99")
		}
	}
	verdict := "met"
	if t.cells++; len(misses) > 0 {
		t.missed++
		verdict = "**missed: " + strings.Join(misses, ", ") + "**"
	}
	for _, side := range cell.sides() {
		s := gridMedians(samples[side])
		name, ratios, latency := "", "| |", fmt.Sprintf("%.1f ms", s.p99*1e3)
		if side == gridMember {
			name, ratios = fmt.Sprintf("`%s`", cell), fmt.Sprintf("%s | %s | %s", throughput, p99Ratio, verdict)
		}
		if cell.Rate == gridBacklog {
			latency = "–"
		} else if math.IsInf(s.p99, 1) {
			latency = "fell behind"
		}
		transactions := "–"
		if cell.Handler == gridTransact {
			transactions = fmt.Sprintf("%.0f", s.transactions)
		}
		fmt.Fprintf(&t.rows, "| %s | %s | %.0f | %s | %.2f µs | %.0f B | %.0f B | %.0f MiB | %s | %s |\n",
			name, side, s.throughput, latency, s.cpu*1e6, s.allocated, s.fetched, s.heap/(1<<20), transactions, ratios)
	}
}

func (t *gridTable) String() string {
	return "| Cell | Side | Records/s | p99 | CPU/record | Allocated/record | Fetched/record | Peak heap | Transactions | Throughput ratio (95%) | p99 ratio (95%) | Targets |\n" +
		"|---|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|---|\n" + t.rows.String() +
		fmt.Sprintf("\n%d of %d cells meet the targets.\n", t.cells-t.missed, t.cells)
}

func TestGridP99CountsUnhandledRecordsAsLate(t *testing.T) {
	t.Parallel()
	var latencies []time.Duration
	for i := range 198 {
		latencies = append(latencies, time.Duration(198-i)*time.Second)
	}
	for sent, want := range map[int]float64{198: 197, 200: 198, 201: math.Inf(1)} {
		if got := gridP99(latencies, sent); got != want {
			t.Errorf("198 of %d records handled: got p99 %v, want %v", sent, got, want)
		}
	}
}

func TestGridTableComparesWithTheBetterPeer(t *testing.T) {
	t.Parallel()
	for want, ours := range map[string]gridSample{
		"| 0.96 (0.01–0.96) | 1.24 (1.24–90.00) | met |":                         {throughput: 96, p99: 0.124},
		"| 0.94 (0.01–0.94) | 1.00 (1.00–90.00) | **missed: throughput** |":      {throughput: 94, p99: 0.1},
		"| 1.00 (0.01–1.00) | 1.26 (1.26–90.00) | **missed: p99** |":             {throughput: 100, p99: 0.126},
		"| 0.20 (0.01–0.20) | +Inf (90.00–+Inf) | **missed: throughput, p99** |": {throughput: 20, p99: math.Inf(1)},
	} {
		var table gridTable
		table.add(gridCell{Rate: 100, Handler: gridFree, Partitions: 1}, map[gridSide][]gridSample{
			gridMember:   {ours, {throughput: 1, p99: 9}, ours}, // the median ignores the outlier
			gridPlain:    slices.Repeat([]gridSample{{throughput: 100, p99: 0.2}}, 3),
			gridParallel: slices.Repeat([]gridSample{{throughput: 90, p99: 0.1}}, 3),
		})
		if got := table.String(); !strings.Contains(got, want) {
			t.Errorf("got\n%s\nwant a row with %q", got, want)
		}
	}
}
