package main

import (
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/integration/suite/internal/ledger"
)

func TestTheTableHasARowForEachSetup(t *testing.T) {
	got := table([]result{
		{Setup: "ours", Impacts: map[disruption]impact{aDeploy: {Cost: ledger.Cost{Waited: 1500 * time.Millisecond}}, aCrash: {Cost: ledger.Cost{Waited: 20 * time.Second, Redelivered: 3}}}},
		{Setup: "theirs", Impacts: map[disruption]impact{aCoordinator: {Cost: ledger.Cost{Waited: time.Minute, Redelivered: 4}}}},
	})
	want := `| Setup | Deploy | Redelivered | Crash | Redelivered | Coordinator failure | Redelivered |
|---|---|---|---|---|---|---|
| ours | 2 | 0 | 20 | 3 | 0 | 0 |
| theirs | 0 | 0 | 0 | 0 | 60 | 4 |
`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestTheWaitsTableShowsShortWaits(t *testing.T) {
	got := waitsTable([]result{{Setup: "ours", Impacts: map[disruption]impact{aCrash: {Waits: ledger.Waits{P99: 42 * time.Millisecond, Longest: 3 * time.Second}}}}})
	if want := "| ours | 0.00/0.00 | 0.04/3.00 | 0.00/0.00 |\n"; !strings.HasSuffix(got, want) {
		t.Errorf("got\n%s\nwant the row\n%s", got, want)
	}
}

func TestTheRepeatedTableShowsMedianAndRange(t *testing.T) {
	var results []result
	for _, d := range []time.Duration{9 * time.Second, time.Second, 2 * time.Second} {
		f := impact{ledger.Cost{Waited: d}, ledger.Waits{Longest: d / 10}}
		results = append(results, result{"kgo", map[disruption]impact{aCrash: f}}, result{Setup: "Java"})
	}
	if got, want := repeatedTable(results, aCrash), "| kgo | 2.0 (1.0–9.0) | 0.20 (0.10–0.90) |\n| Java | 0.0 ("; !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwant the rows\n%s", got, want)
	}
}
