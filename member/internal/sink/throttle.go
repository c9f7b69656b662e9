package sink

import "time"

const (
	// maxRepeats take about 6 s with xsync.Backoff.
	maxRepeats = 7
	// minSampled is the size from which the first records of a failed batch are unlikely to be the bad one.
	minSampled = 32
	// maxSamples is how many single records must succeed to refute a suspicion. The first may only have been lucky.
	maxSamples = 2
	// verdictTime is how long a suspicion stays confirmed or refuted.
	verdictTime = 30 * time.Second
)

type throttleState int

const (
	unsuspected throttleState = iota
	suspected                 // the next failed batch is sampled
	confirmed                 // failed batches are repeated whole
	refuted                   // by the samples, or by a batch that failed in all its repeats
)

// A throttle is what a sink knows about whether its destination refuses writes whatever they hold, as with a rate
// limit; see the package comment.
type throttle struct {
	state throttleState
	since time.Time
}

func (t *throttle) enter(state throttleState) {
	t.state = state
	t.since = time.Now()
}

// succeed notes a successful write.
func (t *throttle) succeed(isRecovery bool) {
	if time.Since(t.since) >= verdictTime {
		t.expireVerdict()
	}
	if isRecovery && t.state == unsuspected {
		t.enter(suspected)
	}
}

func (t *throttle) expireVerdict() {
	switch t.state {
	case confirmed:
		t.enter(suspected)
	case refuted:
		t.enter(unsuspected)
	}
}
