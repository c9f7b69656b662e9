package main

import (
	"testing"
	"time"

	"github.com/groupkit/groupkit/integration/internal/ledger"
)

func TestTheTableHasARowForEachSetup(t *testing.T) {
	got := table([]result{
		{Setup: "ours", Deploy: ledger.Cost{Waited: 1500 * time.Millisecond, Redelivered: 0}, Crash: ledger.Cost{Waited: 20 * time.Second, Redelivered: 3}},
		{Setup: "theirs", Coordinator: ledger.Cost{Waited: time.Minute, Redelivered: 4}},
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
