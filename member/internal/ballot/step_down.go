package ballot

import (
	"math"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// minPriority is the lowest priority that outranks every process that has stepped down. Such a process sends a
// priority below it, so that a group leader of any version ranks it correctly.
const minPriority = -2_147_000_000

// StepDown ranks the process last until Campaign, even among those that have stepped down before.
func (c *Candidate) StepDown() {
	c.steppedDown = true
	c.waitingPriority = math.MinInt32
}

// SteppedDown reports whether StepDown was called since the last Campaign.
func (c *Candidate) SteppedDown() bool { return c.steppedDown }

// Campaign makes the process a candidate with its configured priority.
func (c *Candidate) Campaign() {
	c.Standing = true
	c.steppedDown = false
}

// PriorityChanged reports whether the group needs a rebalance to learn the priority, given the last one sent. The
// order of the processes that have stepped down matters only for the next term, which takes a rebalance anyway.
func (c *Candidate) PriorityChanged(sent int32) bool {
	if c.steppedDown {
		sentBeforeSteppingDown := sent >= minPriority
		return sentBeforeSteppingDown
	}
	return sent != c.effectivePriority()
}

func (c *Candidate) effectivePriority() int32 {
	switch {
	case c.steppedDown:
		return c.waitingPriority
	case c.MayStepDown:
		return max(c.Priority, minPriority)
	}
	return c.Priority
}

// countTerm raises waitingPriority with each term, so that the process that stepped down longest ago is next. Its own
// terms count too, so a leader that has recovered keeps its place if a new candidate displaces it.
func (c *Candidate) countTerm(b memberbytes.Ballot) {
	isNewTerm := b.Leader != "" && b.Number != c.last.Number
	if c.steppedDown && isNewTerm {
		c.waitingPriority = min(c.waitingPriority+1, minPriority-1)
	}
}
