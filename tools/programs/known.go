package main

import (
	"regexp"
	"slices"
	"strings"
)

// known lists the differences from the latest release. Empty it when the next release becomes the baseline.
//
// An entry needs a cost that the maintainers accepted beforehand. Fix its bounds first, and then check them on seeds
// that were never run. A program that is worse for another reason shows a fault, unless a comparison of the release
// with itself shows the same difference.
var known = []difference{
	{
		sentence:     "In a call of several records, its nil stands for the error of `Each`, so it skips only the failed record",
		programs:     "style=swallowing-each",
		releaseFails: true,
	},
	{
		sentence: "After errors, it gets up to one call per record",
		programs: "style=(logged|swallowing|transaction-around)-each fault=.*",
		largest:  measurements{calls: 5000}, // a program has 4,000 records, and some fail repeatedly
	},
	{
		sentence:   costlyWrapperRepeats,
		programs:   "style=(checkpointed|flushed|summarized)-each " + frequentErrors,
		largest:    measurements{duplicates: 8000}, // twice per record
		waitFactor: 3,
	},
	{
		sentence:   costlyWrapperRepeats,
		programs:   "stateful=true style=(produce|.*each) " + frequentErrors,
		largest:    measurements{duplicates: 8000}, // twice per record
		waitFactor: 3,
	},
	{
		sentence:      oneAttemptMovesMore,
		programs:      "style=.*-each one-attempt=true " + failingDestination,
		likePlainEach: fates,
	},
	{
		sentence:      oneAttemptMovesMore + ". Each of them takes a call of its own",
		programs:      "style=.*-each one-attempt=true fault=quota",
		likePlainEach: []measureName{calls, writes},
	},
	{
		sentence:      oneAttemptMovesMore,
		programs:      "stateful=true style=(produce|each) one-attempt=true " + failingDestination,
		likePlainEach: fates,
	},
	{
		sentence:   oneAttemptMovesMore, // it stops sooner, and the records that are left wait until the run ends
		programs:   "style=.*-each one-attempt=true policy=stop-(member|partition) fault=one-bad-row",
		waitFactor: 2,
	},
}

// fates are the measures that follow from a record's reaching OnFailure. One that is never stored waits until the
// run ends.
var fates = []measureName{moved, deadLettered, skipped, ended, runErrors, wait}

// Sentences and programs that several differences share.
const (
	costlyWrapperRepeats = "While errors are frequent, it can repeat more records or restart more often, and wait up to three times as long"
	oneAttemptMovesMore  = "A failed record reaches a retry topic or `OnFailure` as soon as with a plain `Each`, so more records do under a rate limit or in an outage"
	frequentErrors       = "fault=(.*-rows|bad-run|flaky|quota)"
	failingDestination   = "fault=(quota|flaky|outage|shard-down)"
)

// A difference is an intended change that makes some programs worse off, or fixes programs that the release fails.
type difference struct {
	sentence string       // of the changelog, which announces it
	programs string       // regular expressions, separated by spaces; each must match a whole trait of the program
	largest  measurements // by how much each measure may grow, in its own unit

	// waitFactor is how many times as long the wait may be.
	waitFactor int

	// likePlainEach lists the measures that may be as bad as those of the same program with a plain Each.
	likePlainEach []measureName

	// releaseFails allows the release to fail these programs, as by losing records. The checkout must pass them.
	releaseFails bool
}

// covers reports whether the difference applies to a program.
func (d difference) covers(traits []string) bool {
	for pattern := range strings.FieldsSeq(d.programs) {
		if !slices.ContainsFunc(traits, regexp.MustCompile("^(?:"+pattern+")$").MatchString) {
			return false
		}
	}
	return true
}
