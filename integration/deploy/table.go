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
		for _, f := range []impact{r.Deploy, r.Crash, r.Coordinator} {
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
		for _, f := range []impact{r.Deploy, r.Crash, r.Coordinator} {
			fmt.Fprintf(&b, " | %.2f/%.2f", f.Waits.P99.Seconds(), f.Waits.Longest.Seconds())
		}
		b.WriteString(" |\n")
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
