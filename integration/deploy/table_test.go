package main

import (
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/integration/internal/ledger"
)

func TestTheTableHasARowForEachSetup(t *testing.T) {
	got := table([]result{
		{Setup: "ours", Deploy: impact{Cost: ledger.Cost{Waited: 1500 * time.Millisecond, Redelivered: 0}}, Crash: impact{Cost: ledger.Cost{Waited: 20 * time.Second, Redelivered: 3}}},
		{Setup: "theirs", Coordinator: impact{Cost: ledger.Cost{Waited: time.Minute, Redelivered: 4}}},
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
	got := waitsTable([]result{{Setup: "ours", Crash: impact{Waits: ledger.Waits{P99: 42 * time.Millisecond, Longest: 3 * time.Second}}}})
	if want := "| ours | 0.00/0.00 | 0.04/3.00 | 0.00/0.00 |\n"; !strings.HasSuffix(got, want) {
		t.Errorf("got\n%s\nwant the row\n%s", got, want)
	}
}
