package explain

import (
	"slices"
	"strings"
	"testing"
)

// admitted, given and ends return the events of a KIP-848 member, with its own
// epoch.
func admitted(seconds float64, id string, epoch int32) []Observation {
	client, _, _ := strings.Cut(id, "-")
	return []Observation{
		loggedEvent(seconds, MemberEvent{Member: id, ClientID: client, Kind: "syncing", State: "syncing", Generation: epoch}),
		loggedEvent(seconds, MemberEvent{Member: id, ClientID: client, Kind: "assigned", State: "leaderless", Generation: epoch}),
	}
}

func given(seconds float64, id string, epoch int32) []Observation {
	client, _, _ := strings.Cut(id, "-")
	return []Observation{loggedEvent(seconds, MemberEvent{Member: id, ClientID: client, Kind: "assigned", Generation: epoch})}
}

func ends(seconds float64, id, kind string, epoch int32) []Observation {
	client, _, _ := strings.Cut(id, "-")
	return []Observation{loggedEvent(seconds, MemberEvent{Member: id, ClientID: client, Kind: kind, State: "closed", Generation: epoch, Error: "the member lost its membership"})}
}

type epochCase struct {
	name       string
	seen       [][]Observation
	cause      Cause
	confidence Sureness
	says       string
	rebalances int
}

func epochCases() []epochCase {
	began := slices.Concat(admitted(0, "a-1", 2), admitted(0.1, "b-1", 2), given(1, "a-1", 2), given(1, "b-1", 3))
	return []epochCase{
		{"two start, and remain", [][]Observation{began, given(60, "a-1", 3)}, Fine, Likely, "rebalanced once: 1 member joined", 1},
		{"one leaves again and again", [][]Observation{began,
			admitted(10, "x-1", 4), ends(12, "x-1", "closed", 4), given(12.5, "a-1", 5), admitted(14, "x-2", 5), given(14.5, "x-2", 6),
			ends(16, "x-2", "closed", 6), given(16.5, "b-1", 7), admitted(18, "x-3", 7), given(18.5, "x-3", 8),
			ends(20, "x-3", "closed", 8), given(20.5, "b-1", 9), admitted(22, "x-4", 9), given(22.5, "x-4", 10),
		}, LeavesRepeatedly, Certain, `The client "x" leaves the group and comes back`, 8},
		{"one is cut off", [][]Observation{began, ends(20, "b-1", "lost", 3), given(23, "a-1", 4)}, SessionExpired, Possible, `the client "b"`, 2},
		{"an unexplained epoch", [][]Observation{began, given(60, "a-1", 4)}, Unexplained, Possible, "1 of 2 rebalances cannot", 2},
		{"a static member restarts", [][]Observation{began,
			{loggedEvent(2, MemberEvent{Member: "s-1", Instance: "s", Kind: "syncing", Generation: 4}), loggedEvent(2, MemberEvent{Member: "s-1", Instance: "s", Kind: "assigned", State: "leaderless", Generation: 4})},
			{loggedEvent(9, MemberEvent{Member: "s-1", Instance: "s", Kind: "closed", Generation: 4})},
			{loggedEvent(12, MemberEvent{Member: "s-2", Instance: "s", Kind: "syncing", Generation: 4}), loggedEvent(12, MemberEvent{Member: "s-2", Instance: "s", Kind: "assigned", State: "leaderless", Generation: 4})},
		}, Fine, Likely, "rebalanced twice: 2 members joined", 2},
	}
}

// Only member logs are available. A new member first logs an epoch earlier than
// the one that its join created.
func TestKIP848MemberLogs(t *testing.T) {
	for _, test := range epochCases() {
		d := Diagnose("g", slices.Concat(test.seen...), Limits{})
		v := d.Verdicts[0]
		if d.Rebalances != test.rebalances || v.Cause != test.cause || v.Sure != test.confidence || !strings.Contains(v.Says, test.says) {
			t.Errorf("%s: got %d rebalances, want %d and a %s %s saying %q; verdicts: %+v", test.name, d.Rebalances, test.rebalances, test.confidence, test.cause, test.says, d.Verdicts)
		}
	}
}
