package explain

import (
	"fmt"
	"slices"
	"testing"
)

func TestCrashNearAGracefulRestartStaysAnExpiredSession(t *testing.T) {
	crash, both, deployment := []Cause{SessionExpired}, []Cause{RollingRestart, SessionExpired}, []Cause{RollingRestart}
	for events, want := range map[string][]Cause{
		"09:30 kill a back 5s\n09:33 restart b":                                crash,
		"09:30 kill a back 70s\n09:33 restart b":                               crash,
		"09:30 restart b\n09:33 kill a back 70s":                               crash,
		"09:30 kill a b back 70s every 2m\n09:35 restart c":                    crash,
		"09:30 restart a\n09:31 kill b back 70s\n09:34 restart c":              both,
		"09:10 kill a back 70s\n09:13 restart b\n09:40 restart a b c every 1m": both,
		"09:30 restart a b c every 1m":                                         deployment,
		"09:30 kill a b c back 70s every 2m":                                   deployment,
		"09:10 kill a b c back 70s every 2m\n09:40 restart a b c every 1m":     deployment,
	} {
		_, diagnoses := playDays(t, "group orders cooperative-sticky\n09:00 start a b c every 10s\n"+events+"\n10:00 explain\n")
		for _, d := range diagnoses {
			if got := slices.Sorted(slices.Values(causesOf(d))); !slices.Equal(got, want) {
				t.Errorf("after %q, from %v: got %v, want %v", events, d.Sources, got, want)
			}
		}
	}
}

// With KIP-848 and without commits, only the overlap with its successor suggests that a member has crashed.
func TestCrashIsToldFromAnIdleMembersReplacement(t *testing.T) {
	const day = "group orders kip848\n09:00 traffic off\n09:00 start a b c every 10s\n09:30 restart a b every 20s\n%s\n10:00 explain\n"
	for event, want := range map[string]bool{"09:31 kill c back 5s": true, "09:31 kill c back 37s": false} {
		_, diagnoses := playDays(t, fmt.Sprintf(day, event))
		if got := causesOf(diagnoses[0]); slices.Contains(got, SessionExpired) != want || !slices.Contains(got, RollingRestart) {
			t.Errorf("after %q: got %v, want a rolling restart, and an expired session = %t", event, got, want)
		}
	}
}
