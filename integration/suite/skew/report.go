package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/groupkit/groupkit/integration/suite/internal/ledger"
)

const (
	// keepUpLimit is the highest p99 wait of a group that keeps up. A member that is overloaded by 1% exceeds
	// it within a default run.
	keepUpLimit = 5 * time.Second
	// controlLimit is the highest p99 wait on the even load. The records of one tick take about a second.
	controlLimit = 2 * time.Second
)

// A key identifies a group.
type key struct {
	load, setup string
	size        int
}

// A result is the measurement of one group.
type result struct {
	waits            ledger.Waits    // after the settling time
	moves, lateMoves int             // in total, and after the settling time
	longest          []time.Duration // the longest wait in each chartStep
}

type results map[key]result

func (g *group) result(began time.Time, settle, length time.Duration) (r result) {
	waits := func(from, to time.Duration) ledger.Waits {
		return g.handlings.WaitsSoFar(g.topic.writes, ledger.Span{From: began.Add(from), To: began.Add(to)})
	}
	r.waits = waits(settle, length)
	for end := chartStep; end <= length; end += chartStep {
		r.longest = append(r.longest, waits(end-chartStep, end).Longest)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, at := range g.moves {
		r.moves++
		if at.Sub(began) >= settle {
			r.lateMoves++
		}
	}
	return r
}

// peerWaits returns the p99 waits of the count-based setups on a load.
func (all results) peerWaits(p plan, l load) (waits []time.Duration) {
	for _, s := range p.setups {
		if r, ok := all[key{l.name, s.name, members}]; ok && s.byCount {
			waits = append(waits, r.waits.P99)
		}
	}
	return waits
}

// checkControl returns an error if the machine delayed records.
func (all results) checkControl(p plan) error {
	if waits := all.peerWaits(p, control); len(waits) > 0 && slices.Max(waits) > controlLimit {
		return fmt.Errorf("the results are invalid: a count-based setup has a p99 wait of %.1f s on the even load, above %s; retry on an idle machine, or with fewer -sizes",
			slices.Max(waits).Seconds(), controlLimit)
	}
	return nil
}

// smallest returns the smallest size at which a setup keeps up. All larger sizes must keep up too, because
// a count-based assignment can be lucky at one size.
func (all results) smallest(p plan, s setup) string {
	smallest := fmt.Sprintf("more than %d", slices.Max(p.sizes))
	for _, size := range slices.Backward(p.sizes) {
		if all[key{p.featured.name, s.name, size}].waits.P99 > keepUpLimit {
			break
		}
		smallest = strconv.Itoa(size)
	}
	return smallest
}

// report returns the tables in Markdown.
func report(p plan, all results) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Seed %d, %d members, %d partitions, %.0f%% utilization. Waits are from %s to %s.\n\n", p.seed, members, partitions, 100*utilization, p.settle, p.length)
	b.WriteString("| Load | Setup | p99 wait | Longest wait | Best count-based p99 ÷ p99 | Moves | Moves after settling |\n|---|---|--:|--:|--:|--:|--:|\n")
	for _, l := range p.loads {
		peers := all.peerWaits(p, l)
		for _, s := range p.setups {
			r, ratio := all[key{l.name, s.name, members}], ""
			if len(peers) > 0 && r.waits.P99 > 0 {
				ratio = fmt.Sprintf("%.1f", slices.Min(peers).Seconds()/r.waits.P99.Seconds())
			}
			fmt.Fprintf(&b, "| %s | %s | %.1f s | %.1f s | %s | %d | %d |\n", l.title, s.name, r.waits.P99.Seconds(), r.waits.Longest.Seconds(), ratio, r.moves, r.lateMoves)
		}
	}
	if len(p.sizes) == 1 {
		return b.String()
	}

	var total, largest float64
	for _, s := range p.featured.streams(p.seed) {
		total, largest = total+s.work(), max(largest, s.work())
	}
	fmt.Fprintf(&b, "\n%s: p99 wait by number of members. The load needs %.2f members, and its largest partition %.2f.\n", p.featured.title, total, largest)
	fmt.Fprintf(&b, "A setup keeps up if its p99 wait is at most %.0f s at that size and all larger sizes.\n\n| Setup |", keepUpLimit.Seconds())
	for _, size := range p.sizes {
		fmt.Fprintf(&b, " %d |", size)
	}
	fmt.Fprintf(&b, " Keeps up with |\n|---|%s\n", strings.Repeat("--:|", len(p.sizes)+1))
	for _, s := range p.setups {
		fmt.Fprintf(&b, "| %s |", s.name)
		for _, size := range p.sizes {
			fmt.Fprintf(&b, " %.1f s |", all[key{p.featured.name, s.name, size}].waits.P99.Seconds())
		}
		fmt.Fprintf(&b, " %s |\n", all.smallest(p, s))
	}
	return b.String()
}
