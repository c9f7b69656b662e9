package explain

import (
	"slices"
	"strings"
	"testing"
)

func TestSuccessorsThatJoinFirstAreNoCrashLoop(t *testing.T) {
	thrice := func(event string) string {
		return strings.ReplaceAll("09:30 EVENT\n09:32 EVENT\n09:34 EVENT\n", "EVENT", event)
	}
	const deploy = "replace a=a b=b c=c every 10s"
	for name, test := range map[string]struct {
		events string
		isLoop bool
	}{
		"three quick deploys":      {thrice(deploy), false},
		"with a long overlap":      {thrice("replace a=a b=b c=c every 30s down 20s"), false},
		"of one member":            {thrice("replace a=a"), false},
		"in which one stops first": {"09:20 replace a=a b=b\n09:20 restart c\n09:30 replace a=a b=b\n09:30 restart c\n09:40 replace a=a b=b\n09:40 restart c\n", false},
		"and a single restart":     {thrice(deploy) + "09:36 restart a\n", false},
		"members that stop first":  {thrice("restart a b c every 10s"), true},
		"a crash loop afterwards":  {thrice(deploy) + "09:36 restart a\n09:37 restart a\n09:38 restart a\n", true},
	} {
		for _, assignor := range []string{"range", "cooperative-sticky", "kip848"} {
			_, diagnoses := playDays(t, "group orders "+assignor+"\n09:00 start a b c every 10s\n"+test.events+"10:00 explain\n")
			for _, d := range diagnoses {
				if got := causesOf(d); slices.Contains(got, LeavesRepeatedly) != test.isLoop {
					t.Errorf("%s, with %s, from %v: got %v, want %s = %t", name, assignor, d.Sources, got, LeavesRepeatedly, test.isLoop)
				}
			}
		}
	}
}

// With KIP-848, the successor of a crashed member joins first too, because the old session still lasts.
func TestSuccessorsOfCrashedMembersRemainACrashLoop(t *testing.T) {
	_, diagnoses := playDays(t, `group orders kip848
09:00 start a b c every 10s
09:30 kill a b back 5s
09:32 kill a b back 5s
09:34 kill a b back 5s
10:00 explain
`)
	for _, d := range diagnoses {
		got := causesOf(d)
		if got[0] != LeavesRepeatedly && got[0] != SessionExpired {
			t.Errorf("from %v: got %v, want the crashes first", d.Sources, got)
		}
	}
}
