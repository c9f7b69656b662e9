// Package ballot is the rule of an election, without I/O or a clock.
//
// In each rebalance, every process sends the candidacy of its [Candidate]. Kafka's
// group leader passes all of them to [Decide] and distributes the verdict, which each
// Candidate turns into a [Step]. Package memberbytes defines the wire formats.
//
// Terms never overlap and their numbers increase, even if messages are late, lost or
// duplicated. Such faults can only delay the next term.
//
// A process that has stepped down sends a priority below -2,147,000,000, and never takes over from a leader. A
// candidate with StepDownAfter therefore raises a priority in that range to that value. A candidate without it keeps
// such a priority, and may never be elected while failing candidates take turns.
package ballot
