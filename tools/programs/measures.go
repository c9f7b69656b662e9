package main

// A measureName identifies something that a user sees. Less is better.
type measureName string

const (
	wait         measureName = "wait"          // mean seconds until a good record is stored, or else until the run ends
	calls        measureName = "calls"         // of the handler
	writes       measureName = "writes"        // also those that failed
	duplicates   measureName = "duplicates"    // records that were stored again
	deadLettered measureName = "dead-lettered" // good records
	skipped      measureName = "skipped"       // good records
	moved        measureName = "moved"         // good records that went to the retry topic, and so lost their order
	unready      measureName = "unready"       // seconds
	ended        measureName = "ended"         // 1 if Run returned before a shutdown
	runErrors    measureName = "run-errors"    // members whose Run returned an error, also after a shutdown
)

type measurements map[measureName]int

// A measure is worse if it exceeds factor times the other version's value, plus slack. Never widen a margin
// to let a change pass: list the change in known.go.
type measure struct {
	name   measureName
	factor float64
	slack  float64
	isCost bool // it may grow if the run achieves more in return
}

var measures = []measure{
	{name: wait, factor: 1.25, slack: 5},
	{name: calls, factor: 5, slack: 500, isCost: true},
	{name: writes, factor: 5, slack: 500, isCost: true},
	{name: duplicates, factor: 1, slack: 500},
	{name: deadLettered, factor: 1.25},
	{name: skipped, factor: 1},
	{name: moved, factor: 1.5, slack: 20},
	{name: unready, factor: 2, slack: 30},
	{name: ended, factor: 1},
	{name: runErrors, factor: 1},
}

// isWorse reports whether each run of a version is worse than each run of the other.
func (m measure) isWorse(runs, others []measurements) bool {
	for _, run := range runs {
		for _, other := range others {
			paysOff := m.isCost && achievesMore(run, other)
			limit := m.factor*float64(other[m.name]) + m.slack
			if paysOff || float64(run[m.name]) <= limit {
				return false
			}
		}
	}
	return true
}

func achievesMore(run, other measurements) bool {
	isClearlyFaster := other[wait]-run[wait] > max(15, other[wait]/4)
	return isClearlyFaster || run[ended] < other[ended]
}

// worseMeasures returns the measures in which runs are worse than others.
func worseMeasures(runs, others []measurements) []measureName {
	var names []measureName
	for _, m := range measures {
		if m.isWorse(runs, others) {
			names = append(names, m.name)
		}
	}
	return names
}
