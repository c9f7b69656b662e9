package main

import (
	"regexp"
	"slices"
	"strings"
)

// Sentences and programs that several differences share.
const (
	wrappedEachFallsBehind = "While errors are frequent, most records are handled twice, and the member can fall behind"
	statefulEachSlowsDown  = "Otherwise calls get one record each while errors are frequent, which can be many times slower"
	unreadyAtFirstFailure  = "The member is unready from its first failure until it finishes a record, so a rollout waits"

	wrappedEach      = "style=(checkpointed|flushed|summarized)-each"
	frequentErrors   = "fault=(.*-rows|bad-run|flaky|quota)"
	frequentTimeouts = "timeout=10s fault=slowdowns"
)

// known lists the differences from the latest release. Empty it when the next release becomes the baseline.
var known = []difference{
	{
		sentence:     "If a handler may have stopped early, rolled back or lost output, only the records that it has marked with `Progress` count.",
		programs:     "mistaken=true",
		releaseFails: true,
	},
	{
		sentence: "An error repeats the earlier records of its call",
		programs: wrappedEach,
		largest:  measurements{duplicates: 1200, unready: 350},
	},
	{
		sentence: wrappedEachFallsBehind,
		programs: wrappedEach + " " + frequentErrors,
		largest:  measurements{duplicates: 4200, wait: 150}, // a program has 4,000 records
	},
	{
		sentence: wrappedEachFallsBehind,
		programs: wrappedEach + " fault=flaky", // the repeats fail too, and each failure has a backoff
		largest:  measurements{wait: 200},
	},
	{
		sentence: wrappedEachFallsBehind,
		programs: wrappedEach + " " + frequentTimeouts,
		largest:  measurements{duplicates: 4200, wait: 100, calls: 2000},
	},
	{
		sentence: "An error repeats the earlier records of its call",
		programs: wrappedEach + " timeout=10s batch-wait=.*", // each partition's first call can time out
		largest:  measurements{duplicates: 4200},
	},
	{
		sentence: "The failed record is then retried alone after a backoff, even with one attempt",
		programs: wrappedEach + " " + frequentErrors + " attempts=1|retry-topic=true backoff=2s",
		largest:  measurements{wait: 300},
	},
	{
		sentence: "Under a rate limit, more records reach `OnFailure`",
		programs: wrappedEach + " policy=skip-all fault=quota",
		largest:  measurements{skipped: 100},
	},
	{
		sentence: "After an error, the handler is closed with `ErrLost` and restarts from the commit",
		programs: "stateful=true style=(produce|.*each)",
		largest:  measurements{duplicates: 1200, wait: 15},
	},
	{
		sentence: statefulEachSlowsDown,
		programs: "stateful=true style=.*each " + frequentErrors,
		largest:  measurements{wait: 250, calls: 4000},
	},
	{
		sentence: statefulEachSlowsDown,
		programs: "stateful=true style=.*each " + frequentTimeouts,
		largest:  measurements{wait: 150, calls: 4000},
	},
	{
		sentence: unreadyAtFirstFailure,
		programs: "no-stall=true fault=(outage|shard-down|denied-output|quota)",
		largest:  measurements{unready: 200}, // the longest outage lasts three minutes
	},
	{
		sentence: unreadyAtFirstFailure,
		programs: "no-stall=true fault=size-limit batch=(100|1000|10000) policy=(permanent|.*-rows)", // no full batch ever succeeds
		largest:  measurements{unready: 360},
	},
	{
		sentence: unreadyAtFirstFailure,
		programs: "no-stall=true change=(join|deploy|restart) fault=bad-run", // a new member starts in the run
		largest:  measurements{unready: 350},
	},
	{
		sentence: unreadyAtFirstFailure,
		programs: "no-stall=true change=(join|deploy|restart) retry-topic=true fault=(bad-run|.*bad-rows)", // it gets only their retries
		largest:  measurements{unready: 350},
	},
	{
		sentence: "The member is unready once a partition has been blocked for that long",
		programs: "no-stall=true",
		largest:  measurements{unready: 60}, // a run ends a minute after those five
	},
	{
		sentence: "In an outage, `OnFailure` can therefore get a few more records.",
		programs: "policy=skip-all change=(join|deploy|restart) fault=(outage|shard-down)",
		largest:  measurements{skipped: 20},
	},
}

// A difference is an intended change that makes some programs worse off, or fixes programs that the release fails.
type difference struct {
	sentence string       // of the changelog, which announces it
	programs string       // regular expressions, separated by spaces; each must match a whole trait of the program
	largest  measurements // by how much each measure may grow, in its own unit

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
