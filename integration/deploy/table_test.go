package main

import (
	"testing"
	"time"
)

func TestTheTableHasARowForEachSetup(t *testing.T) {
	got := table([]result{
		{Setup: "ours", Deploy: cost{1500 * time.Millisecond, 0}, Crash: cost{20 * time.Second, 3}},
		{Setup: "theirs", Coordinator: cost{time.Minute, 4}},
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
