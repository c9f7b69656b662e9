package main

import (
	"fmt"
	"strings"
)

// table returns the results as a table in Markdown, with partition-seconds and redelivered records.
func table(results []result) string {
	var b strings.Builder
	b.WriteString("| Setup | Deploy | Redelivered | Crash | Redelivered | Coordinator failure | Redelivered |\n|---|---|---|---|---|---|---|\n")
	for _, r := range results {
		fmt.Fprintf(&b, "| %s", r.Setup)
		for _, f := range []cost{r.Deploy, r.Crash, r.Coordinator} {
			fmt.Fprintf(&b, " | %.0f | %d", f.Waited.Seconds(), f.Redelivered)
		}
		b.WriteString(" |\n")
	}
	return b.String()
}
