package member

import "time"

// Moves is the table of states, for tests.
var Moves = moves

// AssignedInWords is how the log names partitions.
var AssignedInWords = assignedInWords

// SleepUntilDue sleeps as the worker of a retry topic does before it looks at the clock again.
func SleepUntilDue(at time.Time) {
	p := newPartition(topicPartition{}, newBuffer(1<<40))
	p.dueAt = at
	due, over := p.untilDue()
	<-due
	over()
}
