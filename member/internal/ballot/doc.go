// Package ballot is the rule of an election, without I/O or a clock.
//
// In each rebalance, every process sends the candidacy of its [Candidate]. Kafka's
// group leader passes all of them to [Decide] and distributes the verdict, which each
// Candidate turns into a [Step]. Package memberbytes defines the wire formats.
//
// Terms never overlap and their numbers increase, even if messages are late, lost or
// duplicated. Such faults can only delay the next term.
package ballot
