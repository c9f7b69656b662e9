package main

// A measure is something that a user sees. Less is better.
type measure string

const (
	wait         measure = "wait"          // mean seconds until a good record is stored, or else until the run ends
	calls        measure = "calls"         // of the handler
	writes       measure = "writes"        // also those that failed
	duplicates   measure = "duplicates"    // records that were stored again
	deadLettered measure = "dead-lettered" // good records
	skipped      measure = "skipped"       // good records
	moved        measure = "moved"         // good records that went to the retry topic, and so lost their order
	unready      measure = "unready"       // seconds
	ended        measure = "ended"         // 1 if Run returned before a shutdown
	runErrors    measure = "run-errors"    // members whose Run returned an error, also after a shutdown
)

var measures = []measure{wait, calls, writes, duplicates, deadLettered, skipped, moved, unready, ended, runErrors}

type measurements map[measure]int

// A total may grow by a share of the release's total, plus the slack of its measure. These limits come from comparing
// the release with itself; see the package comment. Never raise one to let a change pass.
const (
	overallShare = 0.05
	styleShare   = 0.25
)

var slack = measurements{wait: 50, calls: 500, writes: 1600, duplicates: 750, deadLettered: 10, skipped: 10, moved: 120, unready: 230}
