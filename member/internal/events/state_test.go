package events

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/randomtest"
)

var stateKinds = []Kind{
	Joining, Syncing, Elected, Isolated, Vetoed, Fallback, Planned, Assigned,
	Leading, LeadFailed, LeadDone, LoadUnknown, Resigned, LeadReturned, Leaderless, LeaderRestored, Lost, Unattached, Closed,
}

// For any order of events, every state change is in the table, and every entry of the table occurs.
func TestStateChangesMatchTheTransitionTable(t *testing.T) {
	made := make(map[State]map[State]int)
	for random := range randomtest.Cases(t, 5000) {
		m := machine{phase: StateJoining}
		var events []Kind
		working := false // Lead may be running
		for range 1 + random.IntN(40) {
			kind, leader := stateKinds[random.IntN(len(stateKinds))], random.IntN(2) == 0
			if kind == Closed && random.IntN(10) > 0 {
				continue // or most runs would end early
			}
			events = append(events, kind)
			before := m
			from, to := m.apply(kind, leader)
			if from != before.state() || to != m.state() {
				t.Fatalf("%v: got %s to %s, want %s to %s", events, from, to, before.state(), m.state())
			}
			if from != to {
				if !slices.Contains(transitions[from], to) {
					t.Fatalf("%v: got %s to %s, want a transition from the table", events, from, to)
				}
				if made[from] == nil {
					made[from] = make(map[State]int)
				}
				made[from][to]++
			}
			// The documented meaning of the states.
			switch {
			case to == StateLeading && from != StateLeading && kind != Leading:
				t.Fatalf("%v: got a term after %s, want one only after Leading", events, kind)
			case working && to != StateLeading && to != StateResigning && kind != LeadReturned:
				t.Fatalf("%v: after %s got %s, want leading or resigning while Lead runs", events, kind, to)
			case to == StateLeading && (kind == Lost || kind == Closed || kind == Leaderless || kind == Resigned):
				t.Fatalf("%v: got leading after %s, want the term ended", events, kind)
			case to == StateLeading && kind == Assigned && !leader:
				t.Fatalf("%v: got leading after an assignment as follower, want the term ended", events)
			case from == StateClosed && to != StateClosed:
				t.Fatalf("%v: got %s, want closed to be final", events, to)
			case m.phase == StateFenced && to == StateLeading, m.phase == StateLeaderless && to == StateLeading, m.phase == StateClosed && to == StateLeading:
				t.Fatalf("%v: got leading while %s, want no term", events, m.phase)
			}
			working = to == StateLeading || to == StateResigning
		}
	}
	for from, tos := range transitions {
		for _, to := range tos {
			randomtest.Showed(t, fmt.Sprintf("the transition from %s to %s", from, to), made[from][to], 1)
		}
	}
	if got, want := len(transitions), 8; got != want {
		t.Errorf("got %d states, want %d: %v", got, want, slices.Sorted(maps.Keys(transitions)))
	}
}

func TestTypicalEventSequences(t *testing.T) {
	for _, c := range []struct {
		name   string
		events []Kind
		want   []State
	}{
		{"a follower", []Kind{Joining, Syncing, Assigned}, []State{StateJoining, StateSyncing, StateFollowing}},
		{"a leader during a rebalance", []Kind{Elected, Assigned, Leading, Joining, Elected, Planned},
			[]State{StateSyncing, StateFollowing, StateLeading, StateLeading, StateLeading, StateLeading}},
		{"a fenced leader whose Lead is slow to return", []Kind{Elected, Assigned, Leading, Resigned, Lost, LeadReturned, Joining},
			[]State{StateSyncing, StateFollowing, StateLeading, StateResigning, StateResigning, StateFenced, StateJoining}},
		{"server-side assignment and back", []Kind{Syncing, Assigned, Leaderless, Joining, Syncing, Assigned, LeaderRestored},
			[]State{StateSyncing, StateFollowing, StateLeaderless, StateJoining, StateSyncing, StateLeaderless, StateFollowing}},
		{"a member that is closed", []Kind{Syncing, Assigned, Closed, Joining, Lost},
			[]State{StateSyncing, StateFollowing, StateClosed, StateClosed, StateClosed}},
	} {
		m := machine{phase: StateJoining}
		for i, kind := range c.events {
			if _, got := m.apply(kind, slices.Contains(c.events[:i], Elected)); got != c.want[i] {
				t.Errorf("%s: after %s got %s, want %s", c.name, kind, got, c.want[i])
			}
		}
	}
}
