package explain

import (
	"slices"
	"testing"
)

func TestStaticMemberSessionExpiry(t *testing.T) {
	a, b := static(member("a-1", 0, 1)), static(member("b-1", 2, 3))
	restarted := static(member("a-2", 0, 1))
	patient := b
	patient.SessionTimeout *= 30
	for name, test := range map[string]struct {
		then    []Observation // b joined at 20s, with a 10s session timeout
		expired bool
	}{
		"gone within its session":           {[]Observation{logged(23, 3, a)}, false},
		"gone after its session":            {[]Observation{logged(31, 3, a)}, true},
		"gone soon after another restarted": {[]Observation{logged(40, 2, restarted, b), logged(43, 3, restarted)}, true},
		"gone after the rebalance timeout":  {[]Observation{logged(100, 3, a, patient), logged(160, 4, a)}, true},
		"gone after a live reset": {[]Observation{
			logged(30, 3, static(member("a-1")), static(member("b-1"))), logged(32, 4, a, b), logged(50, 5, a),
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			seen := append([]Observation{logged(0, 1, a), logged(20, 2, a, b)}, test.then...)
			causes := causesOf(Diagnose("g", seen, Limits{}))
			if expired := slices.Contains(causes, SessionExpired); expired != test.expired {
				t.Errorf("got causes %v, want SessionExpired among them = %v", causes, test.expired)
			}
		})
	}
}

func TestDepartureAfterAKIP848SuccessorJoined(t *testing.T) {
	old, next := ofKIP848(member("a-1", 0)), ofKIP848(member("a-2"))
	old.SessionTimeout, next.SessionTimeout = 0, 0
	for _, test := range []struct {
		name         string
		joined, left float64 // the successor joins at 100
		commits      []Observation
		want         Cause
	}{
		{"it closes at once", 1, 102, nil, Fine},
		{"it lived for less than a session", 95, 110, nil, Fine},
		{"it committed less than a session ago", 1, 110, commits(95, 95, 1, 0), Fine},
		{"it was silent for a session", 1, 140, commits(95, 95, 1, 0), SessionExpired},
	} {
		other := ofKIP848(member("b-1", 1))
		seen := append(test.commits, logged(0, 1, other), logged(test.joined, 2, old, other), logged(100, 3, old, next, other), logged(test.left, 4, next, other))
		if got := Diagnose("g", seen, Limits{}).Verdicts[0]; got.Cause != test.want {
			t.Errorf("%s: got %+v, want %s", test.name, got, test.want)
		}
	}
}
