package ballot

import (
	"math"
	"testing"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

func TestStepDownRanksLastHoweverLongTheProcessWaits(t *testing.T) {
	c := Candidate{ID: "a", Standing: true, TakesOver: true, Priority: 7, MayStepDown: true}
	c.StepDown()
	for number := range int64(MinPriority - math.MinInt32 + 10) {
		c.Adopt(memberbytes.Verdict{Ballot: memberbytes.Ballot{Number: number + 1, Leader: "b"}})
	}
	if got := c.Candidacy(); got.Priority != MinPriority-1 || got.TakesOver || !got.Candidate {
		t.Errorf("got %+v, want a candidate with priority %d that does not take over", got, MinPriority-1)
	}
}

func TestStepDownReservesPrioritiesOnlyIfItIsEnabled(t *testing.T) {
	for enabled, want := range map[bool]int32{false: math.MinInt32, true: MinPriority} {
		c := Candidate{Priority: math.MinInt32, MayStepDown: enabled}
		if got := c.Candidacy().Priority; got != want || c.PriorityChanged(got) {
			t.Errorf("enabled %t: got priority %d and a change %t, want %d and none", enabled, got, c.PriorityChanged(got), want)
		}
	}
}
