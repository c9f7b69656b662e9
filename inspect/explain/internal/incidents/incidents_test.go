package incidents

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

var firstSeed = flag.Uint64("first-seed", 1, "the seed of the first generated group")

func TestExplainOnGeneratedIncidents(t *testing.T) {
	groups := uint64(100)
	if os.Getenv("GROUPKIT_FULL") != "" {
		groups = 1000
	}
	s := score{table: map[string]map[explain.Cause]int{}}
	for i := range groups {
		seed := *firstSeed + i
		g := newGroup(seed)
		d := diagnose(t, g)
		if mistake := s.add(g, d.Verdicts); mistake != "" {
			first := d.Verdicts[0]
			t.Logf("seed %d: %s: %+v\n%s (%s): %s", seed, mistake, g.scenario, first.Cause, first.Sure, first.Says)
		}
	}
	t.Logf("truth against first verdict:\n%s", &s)
	if s.certainlyWrong > 0 {
		t.Errorf("got %d wrong verdicts that are certain, want none", s.certainlyWrong)
	}
	if 100*s.falseAlarms >= s.healthy {
		t.Errorf("got a fault for %d of %d healthy groups, want under 1%%", s.falseAlarms, s.healthy)
	}
	if 100*s.named < 95*s.lasting {
		t.Errorf("got the right first verdict for %d of %d lasting faults, want 95%%", s.named, s.lasting)
	}
}

func diagnose(t *testing.T, g *group) explain.Diagnosis {
	var diagnosis explain.Diagnosis
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		in := inspect.New(serve(t, g).NewClient(t))
		answer, err := in.Explain(t.Context(), groupName, inspect.Explaining{For: g.For})
		if err != nil || len(answer.Errors) > 0 {
			t.Fatalf("%+v: got the errors %v and %v, want none", g.scenario, err, answer.Errors)
		}
		diagnosis = answer.Data
		isAbandoned := diagnosis.Verdicts[0].Cause == explain.AbandonedTopic
		for _, w := range answer.Warnings {
			if isAbandoned && strings.Contains(w.Message, "delete-offsets") {
				t.Errorf("got the warning %q, want no advice to delete an abandoned topic's offsets", w.Message)
			}
		}
	})
	return diagnosis
}

// A score counts diagnoses.
type score struct {
	table                map[string]map[explain.Cause]int // by truth and first verdict
	healthy, falseAlarms int
	lasting, named       int // faults with a readable history
	certainlyWrong       int
}

// noticeable is the wait from which even a new fault rules out a certain "fine".
const noticeable = 30 * time.Second

// add counts a diagnosis, and returns its mistake, or "".
func (s *score) add(g *group, verdicts []explain.Verdict) (mistake string) {
	want, isFaulty := faults[g.Condition]
	lasted, waited := g.harm()
	isLasting := lasted >= max(5*g.CommitEvery, time.Minute)
	var kind string
	switch {
	case !isFaulty:
		kind = "healthy"
		s.healthy++
		if slices.ContainsFunc(verdicts, isFault) {
			s.falseAlarms++
			mistake = "false alarm"
		}
	case !isLasting:
		kind = "new fault"
	case g.HiddenLog:
		kind = "lasting, log hidden"
	default:
		kind = "lasting"
		s.lasting++
		if verdicts[0].Cause == want {
			s.named++
		} else {
			mistake = "missed"
		}
	}
	isHarmed := isFaulty && (isLasting || waited >= noticeable)
	for _, v := range verdicts {
		deniesFault := v.Cause == explain.Fine && isHarmed
		inventsFault := isFault(v) && v.Cause != want
		if v.Sure == explain.Certain && (deniesFault || inventsFault) {
			s.certainlyWrong++
			mistake = "certain and wrong"
		}
	}
	truth := kind + ": " + string(g.Condition)
	if s.table[truth] == nil {
		s.table[truth] = map[explain.Cause]int{}
	}
	s.table[truth][verdicts[0].Cause]++
	return mistake
}

func isFault(v explain.Verdict) bool {
	return v.Cause != explain.Fine && v.Cause != explain.RollingRestart && v.Cause != explain.Empty
}

func (s *score) String() string {
	var causes []explain.Cause
	for _, row := range s.table {
		causes = slices.AppendSeq(causes, maps.Keys(row))
	}
	slices.Sort(causes)
	causes = slices.Compact(causes)
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	for _, cause := range causes {
		fmt.Fprintf(w, "\t%s", cause)
	}
	for _, truth := range slices.Sorted(maps.Keys(s.table)) {
		fmt.Fprintf(w, "\n%s", truth)
		for _, cause := range causes {
			fmt.Fprintf(w, "\t%d", s.table[truth][cause])
		}
	}
	w.Flush()
	fmt.Fprintf(&text, "\ncertain and wrong: %d; healthy with a fault: %d of %d; lasting faults named first: %d of %d",
		s.certainlyWrong, s.falseAlarms, s.healthy, s.named, s.lasting)
	return text.String()
}
