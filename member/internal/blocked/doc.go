// Package blocked has the one rule that decides whether a partition is blocked: it
// has work, and does not advance.
//
// A [Tracker] applies the rule to samples of one partition's [Facts], and names the
// [Blocker]. It does no I/O and reads no clock, and its owner provides the locking.
package blocked
