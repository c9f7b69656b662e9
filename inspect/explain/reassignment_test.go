package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// With racks, each reassignment raises the epoch of a KIP-848 group, although no member does anything.
func TestReassignmentsAreRoutineWithKIP848(t *testing.T) {
	a, b := member("a-1", 0), member("b-1", 1)
	fine, unexplained := []Cause{Fine}, []Cause{Unexplained}
	for name, test := range map[string]struct {
		observe func(seconds float64, epoch int32) Observation
		want    []Cause
	}{
		"logged":            {func(s float64, n int32) Observation { return logged(s, n, ofKIP848(a), ofKIP848(b)) }, fine},
		"polled":            {func(s float64, n int32) Observation { return polledKIP848(s, "Stable", n, a, b) }, fine},
		"epochs are missed": {func(s float64, n int32) Observation { return polledKIP848(s, "Stable", 2*n, a, b) }, unexplained},
		"a classic group":   {func(s float64, n int32) Observation { return logged(s, n, a, b) }, unexplained},
	} {
		var seen []Observation
		for i := range int32(10) {
			seen = append(seen, test.observe(40*float64(i), 1+i))
		}
		d := Diagnose("g", seen, Limits{})
		if !slices.Equal(causesOf(d), test.want) {
			t.Errorf("%s: got %+v, want %v", name, d.Verdicts, test.want)
			continue
		}
		v := d.Verdicts[0]
		namesCause := strings.Contains(fmt.Sprint(v.Evidence), "reassignment")
		if v.Cause == Fine && (blames(v) || !namesCause) {
			t.Errorf("%s: got %+v, want nothing to do, and a reassignment in the evidence", name, v)
		}
	}
}
