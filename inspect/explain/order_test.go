package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// evictions returns a history in which two members take turns at partition 0, and each then leaves and returns.
func evictions() []Observation {
	id := func(n int) string { return fmt.Sprintf("%c-%d", 'a'+n%2, n) }
	var seen []Observation
	for n := range 12 {
		second := float64(100 + 40*n)
		seen = append(seen, logged(second, int32(2*n+1), member(id(n), 0)))
		seen = append(seen, logged(second+5, int32(2*n+2), member(id(n), 0), member(id(n+1), 1)))
	}
	return append(seen, polled(600, "Stable", member(id(11), 0), member(id(12), 1)))
}

func TestOrderPutsAStuckPartitionBeforeItsEvictedOwners(t *testing.T) {
	for _, lag := range []int64{30, 1} {
		d := Diagnose("g", append(evictions(), waiting(func(b *Backlog) { b.Lag = lag })), Limits{})
		if want := []Cause{Stalled, LeavesRepeatedly, LeavesRepeatedly}; !slices.Equal(causesOf(d), want) {
			t.Errorf("lag %d: got %v, want %v", lag, causesOf(d), want)
		}
		if got, want := d.Verdicts[0].Do, "raise max.poll.interval.ms"; !strings.Contains(got, want) {
			t.Errorf("lag %d: got the advice %q, want %q in it", lag, got, want)
		}
	}
}

func TestOrderKeepsOtherCausesBeforeAStall(t *testing.T) {
	for want, added := range map[Cause][]Observation{
		BrokerFault:      {waiting(func(*Backlog) {}), checked(CheckCoordinator, CheckFailed)},
		LeavesRepeatedly: {waiting(func(b *Backlog) { b.Partition = 2 })}, // none of its owners went away
	} {
		if got := causesOf(Diagnose("g", append(evictions(), added...), Limits{})); got[0] != want {
			t.Errorf("got %v, want %s first", got, want)
		}
	}
}

func TestOrderBlamesASingleClientThatLeavesBeforeItCommits(t *testing.T) {
	var seen []Observation
	for n := range 50 {
		second := float64(100 + 10*n)
		seen = append(seen, logged(second, int32(2*n+1), member("a-1", 0, 1)))
		seen = append(seen, logged(second+5, int32(2*n+2), member("a-1", 1), member(fmt.Sprint("x-", n), 0)))
	}
	got := causesOf(Diagnose("g", append(seen, waiting(func(*Backlog) {})), Limits{}))
	if want := []Cause{LeavesRepeatedly, Stalled}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
