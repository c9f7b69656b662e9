package member

import (
	"cmp"
	"slices"
	"time"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// voter is a member of a round, as the leader of the group sees it.
type voter struct {
	id string
	candidacy
}

// maxAhead is how far the number of a term, which is a time in milliseconds, may be
// ahead of this member's clock to be believed: no honest member is further ahead, and
// one that is must not use up the numbers for all.
const maxAhead = 10 * 365 * 24 * time.Hour

// elect decides a round: who leads from now on, given what the members sent, of whom
// each is in the list once. It is a function of its arguments alone.
//
// A term is given to somebody else only when the member that has it is out of the group,
// or has said that just this term is over. A member that the coordinator has put out
// ended its term before, because its lease is shorter. So terms do not overlap, and what is
// late, lost or sent twice can only keep a term from others for longer:
//
//   - a candidacy from before the term began, sent again by the network, does not know
//     the term, and so cannot say that it is over;
//   - a member that was named and did not hear of it is named again, with a new number: another
//     may have had a term since, of which nobody in this round has heard;
//   - if two members may have a term, one of them by what is old, both are asked to
//     end it.
//
// Where the term is free it goes to the candidate with the highest priority; of equal
// ones not to the one whose term has just ended, which may have had its reasons, and
// else to the lowest id.
func elect(members []voter, now time.Time) verdict {
	members = slices.SortedFunc(slices.Values(members), func(a, b voter) int { return cmp.Compare(a.id, b.id) })
	var last ballot
	for i := range members {
		m := &members[i]
		if m.Last.Number > now.Add(maxAhead).UnixMilli() {
			m.Last, m.Holds = ballot{}, false
		}
		if m.Last.Number > last.Number {
			last = m.Last
		}
	}

	// A time, for memory ends with the last member: then the next number is still higher.
	next := max(last.Number+1, now.UnixMilli())

	held, clean := ballot{}, last.Leader == "" && last.Clean
	var holder *voter
	claims := 0
	for i := range members {
		m := &members[i]
		term := last
		switch {
		case m.Holds && m.Last.Leader == m.id:
			term = m.Last // whatever others have seen since
		case m.id != last.Leader:
			continue
		case m.Last.Number == last.Number:
			// It has said that just this term is over. What was before it nobody
			// has waited for, if it was over before it began.
			clean = !m.Idle || m.Last.Clean
			continue
		}
		claims++
		if term.Number > held.Number {
			held, holder = term, m
		}
	}
	if holder != nil {
		v := verdict{Ballot: held, Priority: holder.Priority, Payload: holder.Payload, Yields: !holder.Candidate || claims > 1}
		for _, other := range members {
			v.Yields = v.Yields || other.Candidate && other.TakesOver && other.Priority > holder.Priority
		}
		if !v.Yields && !(holder.Holds && holder.Last == held) {
			v.Number = next
		}
		return v
	}

	var best *voter
	for i := range members {
		m := &members[i]
		if m.Candidate && (best == nil || m.Priority > best.Priority || m.Priority == best.Priority && best.id == last.Leader) {
			best = m
		}
	}
	if best == nil {
		return verdict{Ballot: ballot{Number: last.Number, Clean: clean}}
	}
	return verdict{
		Ballot:   ballot{Number: next, Leader: best.id, Clean: clean},
		Priority: best.Priority, Payload: best.Payload,
	}
}

// candidate is what one process knows and wants in an election, without I/O and clock.
// What it says in the next round follows from it alone.
type candidate struct {
	id       string // the member id, "" before the coordinator gave one
	wants    bool
	priority int32
	takes    bool
	payload  []byte

	last  ballot // the newest that was seen
	made  ballot // the newest that this process made as leader of the group
	begun int64  // the newest term that this process began or turned down
	ran   int64  // the newest term whose work began
	holds bool   // the term last.Number is this process's, and may be on
}

// candidacy returns what to send in JoinGroup.
func (c *candidate) candidacy() candidacy {
	last := c.last
	if !c.holds && c.made.Number > last.Number {
		// Whether others got it is not known: its answer was lost, or it never was
		// sent. Whom it named then has heard of it or is named again.
		last = c.made
	}
	return candidacy{
		Candidate: c.wants, Priority: c.priority, TakesOver: c.takes, Payload: c.payload,
		Last: last, Holds: c.holds, Idle: last.Leader != "" && last.Leader == c.id && last.Number != c.ran,
	}
}

// A step is what a verdict asks of a candidate.
type step int

const (
	stay   step = iota // nothing: go on as before
	begin              // a term of this member begins; the candidate holds it from here on
	end                // its term ends, because it was given away; the rest is as with yield
	yield              // its term ends: once it has, released is called and the group informed
	rejoin             // another round has to inform the group that the term is over
)

// adopt takes a verdict and returns what follows.
func (c *candidate) adopt(v verdict) step {
	mine := v.Leader != "" && v.Leader == c.id
	if c.holds && !(mine && v.Number == c.last.Number) {
		// The term was given away, or another of its own is given to this member.
		// Until its work has returned it goes on to say that it holds what it did.
		if mine {
			c.begun = max(c.begun, v.Number)
		}
		return end
	}
	c.last = v.Ballot
	switch {
	case c.holds && (v.Yields || !c.wants):
		return yield
	case c.holds:
		return stay
	case !mine:
		return stay
	case v.Yields || !c.wants || v.Number <= c.begun:
		if v.Number < c.begun {
			// Clocks differ. Told of its newest term the group gives a later one.
			c.last = ballot{Number: c.begun, Leader: c.id}
		}
		c.begun = max(c.begun, v.Number)
		return rejoin
	}
	c.begun, c.holds = v.Number, true
	return begin
}

// unheard: a round ended, and what this member got cannot be read. Who leads is not known
// then; what was seen before it goes on to send.
func (c *candidate) unheard() step {
	if c.holds {
		return end
	}
	return stay
}

// released: the term of the given number is over, and its work has returned. It reports
// whether the group has to hear of it.
func (c *candidate) released(number int64) bool {
	if !c.holds || c.last.Number != number {
		return false
	}
	c.holds = false
	return true
}

// What the members of an election send each other is in package memberbytes, because others
// read it too; here are its words as this package has them.
type (
	ballot    = memberbytes.Ballot
	candidacy = memberbytes.Candidacy
	verdict   = memberbytes.Verdict
)
