package explain

import (
	"strings"
	"testing"
)

// The group is stable, so only member logs reveal the duplicate.
func TestTwoProcessesWithOneInstanceID(t *testing.T) {
	a, b := member("a-1", 0, 1), member("b-1", 2, 3)
	d := Diagnose("g", []Observation{
		polled(0, "Stable", static(a), b), polled(9, "Stable", static(a), b),
		loggedEvent(3, MemberEvent{Member: "inst-a-2", Instance: "inst-a", ClientID: "other", Kind: "joining"}),
		loggedEvent(4, MemberEvent{Member: "a-1", Instance: "inst-a", ClientID: "a", Kind: "lost", Error: "FENCED_INSTANCE_ID"}),
	}, Limits{})
	want := `Two processes use the instance id "inst-a" (client ids "a" and "other").`
	if v := d.Verdicts[0]; len(d.Verdicts) != 1 || v.Cause != DuplicateInstance || v.Sure != Certain || v.Says != want || !strings.Contains(v.Evidence[0].Text, `"a-1" was fenced`) {
		t.Errorf("got verdicts %+v, want only a certain DuplicateInstance saying %q", d.Verdicts, want)
	}
}

func TestRejectedKIP848Member(t *testing.T) {
	for _, test := range []struct {
		err        string
		cause      Cause
		confidence Sureness
		says       string
	}{
		{"UNRELEASED_INSTANCE_ID: The instance ID is still used by another member.", DuplicateInstance, Likely, `Two processes use the instance id "inst-a" (client id "a"), or a process died and its session has not expired yet.`},
		{"GROUP_ID_NOT_FOUND: The group id does not exist.", BetweenTypes, Certain, `The group does not accept KIP-848 members: "inst-a", which uses that protocol, was rejected.`},
	} {
		d := Diagnose("g", []Observation{
			polled(0, "Stable", member("a-1", 0, 1)), polled(9, "Stable", member("a-1", 0, 1)),
			loggedEvent(3, MemberEvent{Member: "a-2", Instance: "inst-a", ClientID: "a", Kind: "lost", Error: test.err}),
		}, Limits{})
		if v := d.Verdicts[0]; v.Cause != test.cause || v.Sure != test.confidence || v.Says != test.says {
			t.Errorf("got verdicts %+v, want %s (%s) saying %q first", d.Verdicts, test.cause, test.confidence, test.says)
		}
	}
}
