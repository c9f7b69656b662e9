package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// worstPrograms is how many programs are printed for a total.
const worstPrograms = 3

// Virtual time hides the cost of CPU time, so a program is printed if it takes cpuFactor times as much, plus cpuSlack.
// That depends on the machine's load, so it fails no comparison.
const (
	cpuFactor = 5
	cpuSlack  = time.Second
)

// report prints the worst programs, the totals, and those totals that fail the comparison.
func report(out io.Writer, programs []*program, totals []total) {
	for _, t := range totals {
		if t.style == allStyles {
			printWorst(out, t, float64(slack[t.measure]))
		}
	}
	for _, p := range programs {
		if now, before := p.cpu(); now > cpuFactor*before+cpuSlack {
			fmt.Fprintf(out, "CPU time %.2f s, was %.2f s, in %s\n", now.Seconds(), before.Seconds(), p)
		}
	}
	printTable(out, totals)
	for _, t := range totals {
		if t.isWorse() {
			fmt.Fprintf(out, "WORSE: %s of %s programs grew by %.1f from %.1f, and the limit is %.1f\n", t.measure, t.style, t.growth(), t.released(), t.limit())
			printWorst(out, t, 0)
		}
	}
}

// printWorst prints the programs that add most to a total, if each adds more than least.
func printWorst(out io.Writer, t total, least float64) {
	m := t.measure
	sorted := slices.SortedStableFunc(slices.Values(t.programs), func(a, b *program) int {
		return cmp.Compare(b.growth(m), a.growth(m))
	})
	for _, p := range sorted[:min(worstPrograms, len(sorted))] {
		if p.growth(m) > least {
			fmt.Fprintf(out, "    %s %.1f, was %.1f, in %s\n", m, p.subject.mean(m), p.release.mean(m), p)
		}
	}
}

// printTable prints a row for each style, with the release's totals and their growth.
func printTable(out io.Writer, totals []total) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	header := []string{"style", "programs"}
	for _, m := range measures {
		header = append(header, string(m))
	}
	fmt.Fprintln(table, strings.Join(header, "\t"))
	for row := range slices.Chunk(totals, len(measures)) {
		cells := []string{row[0].style, fmt.Sprint(len(row[0].programs))}
		for _, t := range row {
			cells = append(cells, fmt.Sprintf("%.0f%+.0f", t.released(), t.growth()))
		}
		fmt.Fprintln(table, strings.Join(cells, "\t"))
	}
	table.Flush()
}
