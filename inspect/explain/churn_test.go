package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/inspect/watch"
)

// visitors returns a group in which n members with new names stay for three seconds each, the last at 590s.
func visitors(n int, every float64, residents ...watch.Member) []Observation {
	all := []Observation{logged(-3000, 1, residents...), polled(600, "Stable", residents...)}
	for i := range n {
		joins := 590 - every*float64(n-1-i)
		members := append(slices.Clone(residents), member(fmt.Sprintf("task%d-1", i)))
		all = append(all, logged(joins, int32(2*i+2), members...), logged(joins+3, int32(2*i+3), residents...))
	}
	return all
}

func churnCases() []progressCase {
	a := member("a-1", 0)
	healthy := []Cause{Fine}
	return []progressCase{
		{"it continues", visitors(20, 7, a), []Cause{LeavesRepeatedly}, Likely, "20 in 2m16s, each for about 3s"},
		{"it is over", append(visitors(20, 7, a), polled(700, "Stable", a)), healthy, Possible, ""},
		{"it has just begun", visitors(9, 4, a), healthy, Possible, ""},
		{"a job runs every minute", visitors(20, 60, a), healthy, Possible, ""},
		{"a topic is missing", append(visitors(20, 7, a), checked(CheckTopics, CheckFailed)), []Cause{MissingTopic, LeavesRepeatedly}, Certain, ""},
	}
}

func TestChurnIsAFaultWhileItContinues(t *testing.T) {
	for _, test := range churnCases() {
		d := Diagnose("g", test.seen, Limits{})
		first := d.Verdicts[0]
		if !slices.Equal(causesOf(d), test.causes) || first.Sure != test.confidence || !strings.Contains(first.Says, test.text) {
			t.Errorf("%s: got %+v, want %v, the first %s and with %q", test.name, d.Verdicts, test.causes, test.confidence, test.text)
		}
	}
}
