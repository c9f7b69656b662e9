package explain

import (
	"slices"
	"testing"
)

// The first observed generation of a cooperative group may withhold its highest
// partition.
func TestAPartitionThatWasWithheldAtFirstIsNotNew(t *testing.T) {
	a, b, more := member("a-1", 0, 1), member("b-1", 2), member("b-1", 2, 3)
	for seconds, want := range map[float64]bool{1: false, 60: true} {
		seen := []Observation{polled(0, "Stable", a, b), polled(seconds-0.5, "Stable", a, b), polled(seconds, "Stable", a, more)}
		for _, o := range seen {
			o.Look.Assignor = new("cooperative-sticky")
		}
		verdicts := Diagnose("g", seen, Limits{}).Verdicts
		if got := slices.ContainsFunc(verdicts, func(v Verdict) bool { return v.Cause == PartitionsChanged && v.Sure == Likely }); got != want {
			t.Errorf("partition assigned after %gs: got a likely PartitionsChanged = %t, want %t", seconds, got, want)
		}
	}
}
