package main

import (
	"fmt"
	"slices"
	"strings"
)

// table returns the results as a table in Markdown, with partition-seconds and redelivered records.
func table(results []result) string {
	var b strings.Builder
	b.WriteString("| Setup | Deploy | Redelivered | Crash | Redelivered | Coordinator failure | Redelivered |\n|---|---|---|---|---|---|---|\n")
	for _, r := range results {
		fmt.Fprintf(&b, "| %s", r.Setup)
		for _, d := range disruptions {
			f := r.Impacts[d]
			fmt.Fprintf(&b, " | %.0f | %d", f.Waited.Seconds(), f.Redelivered)
		}
		b.WriteString(" |\n")
	}
	return b.String()
}

// waitsTable returns the p99 and the longest wait of each setup, in seconds, as a table in Markdown.
func waitsTable(results []result) string {
	var b strings.Builder
	b.WriteString("| Setup | Deploy | Crash | Coordinator failure |\n|---|--:|--:|--:|\n")
	for _, r := range results {
		fmt.Fprintf(&b, "| %s", r.Setup)
		for _, d := range disruptions {
			f := r.Impacts[d]
			fmt.Fprintf(&b, " | %.2f/%.2f", f.Waits.P99.Seconds(), f.Waits.Longest.Seconds())
		}
		b.WriteString(" |\n")
	}
	return b.String()
}

// repeatedTable returns the median and range of each setup's runs, as a table in Markdown.
func repeatedTable(results []result, d disruption) string {
	var b strings.Builder
	b.WriteString("| Setup | Partition-seconds | Longest wait, in seconds |\n|---|--:|--:|\n")
	for _, s := range setups {
		var waited, longest []float64
		for _, r := range results {
			if f := r.Impacts[d]; r.Setup == s.Name {
				waited = append(waited, f.Waited.Seconds())
				longest = append(longest, f.Waits.Longest.Seconds())
			}
		}
		if n := len(waited); n > 0 {
			slices.Sort(waited)
			slices.Sort(longest)
			fmt.Fprintf(&b, "| %s | %.1f (%.1f–%.1f) | %.2f (%.2f–%.2f) |\n", s.Name, waited[n/2], waited[0], waited[n-1], longest[n/2], longest[0], longest[n-1])
		}
	}
	return b.String()
}

// statefulTable returns the phases of each stateful setup as a table in Markdown.
func statefulTable(setups [][]phase) string {
	var b strings.Builder
	b.WriteString("| Setup | Phase | Duration | Records | p99 wait | Longest wait | Redelivered |\n|---|---|--:|--:|--:|--:|--:|\n")
	for _, p := range slices.Concat(setups...) {
		fmt.Fprintf(&b, "| %s | %s | %.0f s | %d | %.3f s | %.3f s | %d |\n",
			p.Setup, p.Name, p.Took.Seconds(), p.Waits.Records, p.Waits.P99.Seconds(), p.Waits.Longest.Seconds(), p.Redelivered)
	}
	return b.String()
}
