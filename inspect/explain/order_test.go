package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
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

// One client goes away three times while it owns the partition. Its max.poll.interval.ms is one minute.
func TestOrderBlamesASingleClientUnlessItStaysUntilThePollLimit(t *testing.T) {
	for stay, want := range map[time.Duration][]Cause{
		40 * time.Second: {LeavesRepeatedly, Stalled},
		59 * time.Second: {Stalled, LeavesRepeatedly},
	} {
		period := stay + time.Second
		seen := []Observation{logged(0, 1, member("a-1", 0, 1))}
		for n := range 3 {
			joined := 600 - float64(3-n)*period.Seconds()
			left := joined + stay.Seconds()
			id := fmt.Sprint("x-", n)
			seen = append(seen,
				logged(joined, int32(2*n+2), member("a-1", 1), member(id, 0)),
				loggedEvent(left, MemberEvent{Member: id, Kind: "left"}),
				logged(left, int32(2*n+3), member("a-1", 0, 1)))
		}
		seen = append(seen, waiting(func(b *Backlog) { b.Waited = 3 * period }))
		if got := causesOf(Diagnose("g", seen, Limits{})); !slices.Equal(got, want) {
			t.Errorf("the client stays for %v: got %v, want %v", stay, got, want)
		}
	}
}

func TestOrderPutsPresentTroubleBeforeHistory(t *testing.T) {
	a := member("a-1", 0)
	var past []Observation
	for n := range 4 {
		second := float64(10 * n)
		past = append(past, logged(second, int32(2*n+1), a), logged(second+5, int32(2*n+2), a, member(fmt.Sprint("x-", n), 1)))
	}
	last := member("x-3", 1)
	for want, present := range map[Cause][]Observation{
		Stalled:      {polled(600, "Stable", a, last), waiting(func(b *Backlog) { b.Lag = 1 })},
		SlowToRejoin: {polled(590, "Stable", a, last), polled(592, "PreparingRebalance", a, last), polled(600, "PreparingRebalance", a, last)},
	} {
		got := causesOf(Diagnose("g", slices.Concat(past, present), Limits{}))
		if !slices.Equal(got, []Cause{want, LeavesRepeatedly}) {
			t.Errorf("got %v, want %s before the crash loop that is over", got, want)
		}
	}
}
