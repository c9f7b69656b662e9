package explain

import (
	"slices"
	"testing"
)

func TestRejectionsIgnoreTheApplicationsErrors(t *testing.T) {
	a := member("a-1", 0)
	for _, kind := range []string{"fallback", "lead-failed", "skipped"} {
		for _, text := range []string{"my custom assignor broke", "GROUP_ID_NOT_FOUND", "INCONSISTENT_GROUP_PROTOCOL", "FENCED_INSTANCE_ID"} {
			warning := loggedEvent(5, MemberEvent{Member: a.ID, Instance: "inst-a", Kind: kind, Level: "WARN", Error: text})
			got := causesOf(Diagnose("g", []Observation{polled(0, "Stable", a), warning, polled(9, "Stable", a)}, Limits{}))
			if !slices.Equal(got, []Cause{LoggedWarnings}) {
				t.Errorf("%s with %q: got %v, want only %s", kind, text, got, LoggedWarnings)
			}
		}
	}
}
