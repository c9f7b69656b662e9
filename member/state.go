package member

import "slices"

// A State is a member's status in its group. Each transition is reported by an
// Event whose From and State differ.
//
// The state is StateLeading for the whole term, including rebalances. It is
// then StateResigning until Lead has returned, even if the member rejoins
// meanwhile.
type State string

// The member states. The initial state is StateJoining.
const (
	// StateJoining: the member is about to join, or is waiting for the
	// JoinGroup response.
	StateJoining State = "joining"
	// StateSyncing: the member has joined, and is computing or waiting for the
	// assignment.
	StateSyncing State = "syncing"
	// StateFollowing: the member has its assignment and is not leading. Its
	// term may be pending: waiting for Attach, for TakeoverDelay, or for the
	// previous term's Lead to return.
	StateFollowing State = "following"
	// StateLeading: this member's term is in progress.
	StateLeading State = "leading"
	// StateResigning: the term has ended, and Lead has not returned yet.
	StateResigning State = "resigning"
	// StateLeaderless: a KIP-848 member joined, so the group uses server-side
	// assignment. No member can lead until the last KIP-848 member has left.
	StateLeaderless State = "leaderless"
	// StateFenced: the coordinator evicted the member, or the client dropped
	// its membership. The member owns no partitions until it has rejoined.
	StateFenced State = "fenced"
	// StateClosed: the Hooks or the client were closed. This state is final,
	// even if the client stays in its group.
	StateClosed State = "closed"
)

// moves are the changes of state that there are; there are no others.
var moves = map[State][]State{
	StateJoining:    {StateSyncing, StateLeading, StateFenced, StateClosed},
	StateSyncing:    {StateJoining, StateFollowing, StateLeading, StateLeaderless, StateFenced, StateClosed},
	StateFollowing:  {StateJoining, StateLeading, StateLeaderless, StateFenced, StateClosed},
	StateLeading:    {StateResigning},
	StateResigning:  {StateJoining, StateSyncing, StateFollowing, StateLeaderless, StateFenced, StateClosed},
	StateLeaderless: {StateJoining, StateFollowing, StateFenced, StateClosed},
	StateFenced:     {StateJoining, StateClosed},
	StateClosed:     nil,
}

// A machine keeps the state of one member. Two things make it up that change
// independently of each other: the phase of membership, and the term.
type machine struct {
	phase  State // one of joining, syncing, following, leaderless, fenced, closed
	office State // leading, resigning, or "" while no term is on
	hosted bool  // the broker assigns partitions, as far as is known
}

func newMachine() machine { return machine{phase: StateJoining} }

func (m *machine) state() State {
	if m.office != "" {
		return m.office
	}
	return m.phase
}

// take brings the machine to where an event of the kind leads, as far as there is a
// move to it, and returns the states before and after. leader says, of EventAssigned,
// that this member led the round.
func (m *machine) take(kind EventKind, leader bool) (from, to State) {
	next := m.after(kind, leader)
	if m.phase != next.phase && !slices.Contains(moves[m.phase], next.phase) {
		next.phase = m.phase
	}
	from, to = m.state(), next.state()
	if from != to && !slices.Contains(moves[from], to) {
		return from, from
	}
	*m = next
	return from, to
}

// after returns where the event leads, whether or not that is possible.
func (m machine) after(kind EventKind, leader bool) machine {
	switch kind {
	case EventJoining:
		m.phase = StateJoining
	case EventSyncing:
		m.phase = StateSyncing
	case EventElected:
		m.phase = StateSyncing
	case EventAssigned:
		m.phase, m.hosted = StateFollowing, m.hosted && !leader
		if m.hosted {
			m.phase = StateLeaderless
		}
		m.deny(leader)
	case EventLeaderless:
		m.hosted = true
		if m.phase == StateFollowing {
			m.phase = StateLeaderless
		}
		m.deny(false)
	case EventLed:
		m.hosted = false
		if m.phase == StateLeaderless {
			m.phase = StateFollowing
		}
	case EventLost:
		m.phase = StateFenced
		m.deny(false)
	case EventClosed:
		m.phase = StateClosed
		m.deny(false)
	case EventLeading:
		if m.office == "" {
			m.office = StateLeading
		}
	case EventResigned:
		m.deny(false)
	case EventLeadReturned:
		if m.office == StateResigning {
			m.office = ""
		}
	}
	return m
}

// deny ends a term that is on, unless the member leads.
func (m *machine) deny(leader bool) {
	if !leader && m.office == StateLeading {
		m.office = StateResigning
	}
}
