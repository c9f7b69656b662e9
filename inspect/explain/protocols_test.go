package explain

import (
	"slices"
	"strings"
	"testing"
)

func TestAssignorRollOutIsNoMismatch(t *testing.T) {
	for assignors, want := range map[string]Cause{
		"range canary":        Fine,
		"range canary sticky": Fine,
		"range canary range":  ProtocolMismatch,
	} {
		var seen []Observation
		for i, assignor := range strings.Fields(assignors) {
			o := logged(float64(100*i), int32(i+1), member("a-1", 0))
			o.Record.Protocol = &assignor
			seen = append(seen, o)
		}
		if got := causesOf(Diagnose("g", seen, Limits{})); !slices.Equal(got, []Cause{want}) {
			t.Errorf("%s: got %v, want %s", assignors, got, want)
		}
	}
}
