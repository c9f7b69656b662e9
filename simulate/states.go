package simulate

import (
	"fmt"
	"slices"

	"github.com/groupkit/groupkit/member"
)

// statesAfter lists the states that may follow an event, until the next of these events.
var statesAfter = map[member.EventKind][]member.State{
	member.EventJoining:  {member.StateJoining},
	member.EventSyncing:  {member.StateSyncing},
	member.EventElected:  {member.StateSyncing},
	member.EventAssigned: {member.StateFollowing, member.StateLeaderless},
	member.EventLost:     {member.StateFenced},
}

// A stateCheck detects the transitions that a member has dropped because its events were out of order.
type stateCheck struct {
	last member.EventKind // the last that is in statesAfter
}

// observe takes a member's next event.
func (c *stateCheck) observe(e member.Event) error {
	if statesAfter[e.Kind] != nil {
		c.last = e.Kind
	}
	inTerm := e.State == member.StateLeading || e.State == member.StateResigning // a drop shows when it ends
	switch {
	case inTerm, e.State == member.StateClosed, c.last == "":
		return nil
	case e.Kind == member.EventLeading:
		return fmt.Errorf("a term began in the state %s, want leading", e.State)
	case !slices.Contains(statesAfter[c.last], e.State):
		return fmt.Errorf("got the state %s after the event %q, want one of %v", e.State, c.last, statesAfter[c.last])
	}
	return nil
}
