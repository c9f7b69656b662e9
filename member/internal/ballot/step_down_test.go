package ballot

import (
	"math"
	"testing"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

func TestStepDownRanksLastHoweverLongTheProcessWaits(t *testing.T) {
	c := Candidate{ID: "a", Standing: true, TakesOver: true, Priority: 7, MayStepDown: true}
	c.StepDown()
	for number := range int64(minPriority - math.MinInt32 + 10) {
		c.Adopt(memberbytes.Verdict{Ballot: memberbytes.Ballot{Number: number + 1, Leader: "b"}})
	}
	if got := c.Candidacy(); got.Priority != minPriority-1 || got.TakesOver || !got.Candidate {
		t.Errorf("got %+v, want a candidate with priority %d that does not take over", got, minPriority-1)
	}
}

func TestStepDownKeepsADisplacedLeaderFirstInLine(t *testing.T) {
	recovered, broken := Candidate{ID: "recovered", Standing: true}, Candidate{ID: "broken", Standing: true}
	var number int64
	runTerm := func(leader string) {
		number++
		for _, c := range []*Candidate{&recovered, &broken} {
			c.Adopt(memberbytes.Verdict{Ballot: memberbytes.Ballot{Number: number, Leader: leader}})
			c.Release(number)
		}
	}
	runTerm(recovered.ID)
	recovered.StepDown()
	runTerm(broken.ID)
	broken.StepDown()
	runTerm(recovered.ID)
	runTerm("newcomer")
	if got, other := recovered.Candidacy().Priority, broken.Candidacy().Priority; got <= other {
		t.Errorf("the displaced leader has priority %d, want more than the %d of the process that failed last", got, other)
	}
}

func TestStepDownReservesPrioritiesOnlyIfItIsEnabled(t *testing.T) {
	for enabled, want := range map[bool]int32{false: math.MinInt32, true: minPriority} {
		c := Candidate{Priority: math.MinInt32, MayStepDown: enabled}
		if got := c.Candidacy().Priority; got != want || c.PriorityChanged(got) {
			t.Errorf("enabled %t: got priority %d and a change %t, want %d and none", enabled, got, c.PriorityChanged(got), want)
		}
	}
}

func TestStepDownCountsEachTermOnce(t *testing.T) {
	c := Candidate{ID: "a", Standing: true}
	c.StepDown()
	for _, b := range []memberbytes.Ballot{{Number: 1, Leader: "b"}, {Number: 1, Leader: "b"}, {Number: 2}} {
		c.Adopt(memberbytes.Verdict{Ballot: b})
		if got, want := c.Candidacy().Priority, int32(math.MinInt32+1); got != want {
			t.Errorf("got priority %d after %+v, want %d", got, b, want)
		}
	}
}

func TestStepDownNeedsARebalanceUntilTheGroupKnows(t *testing.T) {
	var c Candidate
	c.StepDown()
	for sent, want := range map[int32]bool{minPriority: true, minPriority - 1: false} {
		if got := c.PriorityChanged(sent); got != want {
			t.Errorf("PriorityChanged(%d) = %t, want %t", sent, got, want)
		}
	}
}

func TestStepDownAndResignationEndWithCampaign(t *testing.T) {
	c := Candidate{Standing: false, Priority: 7}
	c.StepDown()
	c.Campaign()
	if got := c.Candidacy(); !got.Candidate || got.Priority != 7 {
		t.Errorf("got %+v, want a candidate with priority 7", got)
	}
}
