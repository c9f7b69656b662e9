package events

import (
	"cmp"
	"slices"
)

// A State is a member.State.
type State string

// The states.
const (
	StateJoining    State = "joining"
	StateSyncing    State = "syncing"
	StateFollowing  State = "following"
	StateLeading    State = "leading"
	StateResigning  State = "resigning"
	StateLeaderless State = "leaderless"
	StateFenced     State = "fenced"
	StateClosed     State = "closed"
)

// transitions lists all allowed state changes.
var transitions = map[State][]State{
	StateJoining:    {StateSyncing, StateLeading, StateFenced, StateClosed},
	StateSyncing:    {StateJoining, StateFollowing, StateLeading, StateLeaderless, StateFenced, StateClosed},
	StateFollowing:  {StateJoining, StateLeading, StateLeaderless, StateFenced, StateClosed},
	StateLeading:    {StateResigning},
	StateResigning:  {StateJoining, StateSyncing, StateFollowing, StateLeaderless, StateFenced, StateClosed},
	StateLeaderless: {StateJoining, StateFollowing, StateFenced, StateClosed},
	StateFenced:     {StateJoining, StateClosed},
	StateClosed:     nil,
}

// CanChange reports whether a member can go from one state to a different one.
func CanChange(from, to State) bool { return slices.Contains(transitions[from], to) }

// A machine combines two states that change independently: that of the membership, and that of the term.
type machine struct {
	phase      State // joining, syncing, following, leaderless, fenced or closed
	term       State // leading, resigning, or "" outside a term
	serverSide bool  // the broker assigns partitions, as far as the member knows
}

func (m machine) state() State { return cmp.Or(m.term, m.phase) }

// apply moves the machine to the state that an event leads to, if the transition is allowed. leader is
// Event.Leader.
func (m *machine) apply(kind Kind, leader bool) (from, to State) {
	next := m.after(kind, leader)
	if m.phase != next.phase && !CanChange(m.phase, next.phase) {
		next.phase = m.phase
	}
	from, to = m.state(), next.state()
	if from != to && !CanChange(from, to) {
		return from, from
	}
	*m = next
	return from, to
}

// after returns the state that an event leads to, whether or not the transition is allowed.
func (m machine) after(kind Kind, leader bool) machine {
	switch kind {
	case Joining:
		m.phase = StateJoining
	case Syncing, Elected:
		m.phase = StateSyncing
	case Assigned:
		m.phase = StateFollowing
		m.serverSide = m.serverSide && !leader
		if m.serverSide {
			m.phase = StateLeaderless
		}
		if !leader {
			m.resign()
		}
	case Leaderless:
		m.serverSide = true
		if m.phase == StateFollowing {
			m.phase = StateLeaderless
		}
		m.resign()
	case LeaderRestored:
		m.serverSide = false
		if m.phase == StateLeaderless {
			m.phase = StateFollowing
		}
	case Lost:
		m.phase = StateFenced
		m.resign()
	case Closed:
		m.phase = StateClosed
		m.resign()
	case Leading:
		m.term = cmp.Or(m.term, StateLeading)
	case Resigned:
		m.resign()
	case LeadReturned:
		if m.term == StateResigning {
			m.term = ""
		}
	}
	return m
}

func (m *machine) resign() {
	if m.term == StateLeading {
		m.term = StateResigning
	}
}
