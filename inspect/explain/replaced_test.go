package explain

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// entered sets a record's state timestamp.
func entered(o Observation, seconds float64) Observation {
	o.Record.Entered = at(seconds)
	return o
}

// ofKIP848 converts a member to its form in KIP-848 records, which have no
// session timeout.
func ofKIP848(m watch.Member) watch.Member {
	classic := false
	m.Classic, m.SessionTimeout = &classic, 0
	return m
}

type replacedCase struct {
	name       string
	seen       []Observation
	cause      Cause
	says       string
	rebalances int
}

func replacedCases() []replacedCase {
	a, b, b2 := static(member("a-1", 0, 1)), static(member("b-1", 2, 3)), static(member("b-2", 2, 3))
	first, second := member("n-1", 0), member("n-2", 1)
	kip848, successor := ofKIP848(first), ofKIP848(second)
	return []replacedCase{
		{
			// Kafka rewrites the record with the old state timestamp.
			"a static member restarts in a group that was long stable", []Observation{
				entered(logged(0, 5, a, b), -0.01), entered(logged(3000, 5, a, b2), 0.005),
			}, Fine, "did not rebalance", 0,
		},
		{
			"a static leader of package member restarts, and asks for a rebalance", []Observation{
				logged(0, 5, b, a), logged(100, 5, b2, a), logged(100.5, 6, b2, a),
			}, Fine, "rebalanced once: a member requested it", 1,
		},
		{
			"a static member restarts, and the record of the generation itself is compacted away", []Observation{
				logged(0, 4, a), entered(logged(3000, 5, a, b2), 10),
			}, Fine, "1 member joined.", 1,
		},
		{
			"a static member restarts, by polls", []Observation{
				polled(0, "Stable", a, b), polled(1, "Stable", a, b2), polled(9, "Stable", a, b2),
			}, Fine, "did not rebalance", 0,
		},
		{
			"a static member restarts while the group rebalances for another", []Observation{
				logged(0, 5, a, b), entered(logged(20, 6, a, b2, member("c-1", 4)), 13),
			}, Fine, "1 member joined; 1 static member restarted", 1,
		},
		{
			"the plan of a group with static members is slow", []Observation{
				logged(0, 5, a, b), entered(logged(20, 6, a, b, member("c-1", 4)), 13),
			}, SlowPlan, "up to 7s to compute the assignment", 1,
		},
		{
			"scaled up, and down again 40 minutes later, under one name", slices.Concat([]Observation{
				logged(0, 1, member("n-1", 0, 1)), logged(300, 2, first, second), logged(2700, 3, member("n-2", 0, 1)),
			}, commits(2600, 2699, 1, 0, 1)), Fine, "1 member joined; 1 member went away at the end of the observed period", 2,
		},
		{
			"the same where nothing is committed", []Observation{
				logged(0, 1, member("n-1", 0, 1)), logged(300, 2, first, second), logged(2700, 3, member("n-2", 0, 1)),
			}, Fine, "1 member joined; 1 member went away at the end of the observed period", 2,
		},
		{
			"a successor joins a classic group, and then the old one goes", []Observation{
				logged(0, 1, member("n-1", 0, 1)), logged(10, 2, first, second), logged(20, 3, member("n-2", 0, 1)),
			}, Fine, "went away after another of the same name had joined", 2,
		},
		{
			"killed and restarted in a group of KIP-848", []Observation{
				logged(0, 1, kip848), logged(10, 2, kip848, successor), logged(55, 3, successor),
			}, SessionExpired, "after a session timeout", 2,
		},
		{
			"a group of KIP-848 is scaled up, and down again", []Observation{
				logged(0, 1, kip848), logged(10, 2, kip848, successor), logged(2700, 3, successor),
			}, Fine, "1 member joined; 1 member went away at the end of the observed period", 2,
		},
		{
			"the same within a minute, and it worked until it went", slices.Concat([]Observation{
				logged(0, 1, kip848), logged(10, 2, kip848, successor), logged(55, 3, successor),
			}, commits(1, 54.5, 0.5, 0, 1)), Fine, "went away after another of the same name had joined", 2,
		},
		{
			"scaled down at night, and up in the morning, on two hosts", []Observation{
				logged(0, 1, member("a-1"), member("b-1"), member("c-1")), logged(10, 2, member("b-1"), member("c-1")), logged(20, 3, member("c-1")),
				logged(30000, 4, member("a-2"), member("c-1")), logged(30010, 5, member("a-2"), member("b-2"), member("c-1")),
			}, Fine, "members went away twice, and were back within 8h20m each time", 4,
		},
	}
}

func TestMembersThatAreReplaced(t *testing.T) {
	for _, test := range replacedCases() {
		t.Run(test.name, func(t *testing.T) {
			d := Diagnose("g", test.seen, Limits{})
			if !slices.Equal(causesOf(d), []Cause{test.cause}) || !strings.Contains(d.Verdicts[0].Says, test.says) || d.Rebalances != test.rebalances {
				t.Errorf("got %d rebalances, want %d and %s saying %q; verdicts: %+v", d.Rebalances, test.rebalances, test.cause, test.says, d.Verdicts)
			}
		})
	}
}

// The log may no longer have the records with the members' client IDs.
func TestMembersWithOnlyAnIDStayDistinct(t *testing.T) {
	nameless := func(id string) watch.Member { return ofKIP848(watch.Member{MemberRef: watch.MemberRef{ID: id}}) }
	d := Diagnose("g", []Observation{
		logged(0, 1, nameless("x")), logged(10, 2, nameless("x"), nameless("y")), logged(time.Minute.Seconds(), 3, nameless("y")),
	}, Limits{})
	if !slices.Equal(causesOf(d), []Cause{Fine}) {
		t.Errorf("got verdicts %+v, want only Fine", d.Verdicts)
	}
}
