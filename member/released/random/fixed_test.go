package random

import (
	"math/rand/v2"
	"time"
)

// fixedPrograms each depend plainly on one rule, which a hundred random programs may not. Their seeds are among
// the defaults of `make compare-releases`.
var fixedPrograms = map[uint64]program{
	// A sink that moves failed records still waits between its writes.
	401: {
		style: sink, policy: deadLetterRows, retryTopic: true, partitions: 6,
		latency: 2 * time.Millisecond, faults: []fault{outage}, outageTime: 10 * time.Second,
	},
	// Skip restores a sink's full wait.
	402: {
		style: sink, policy: skipAll, attempts: 1, partitions: 6,
		latency: 2 * time.Millisecond, faults: []fault{outage}, outageTime: time.Minute,
	},
	// Records that an outage has moved are not skipped while new ones keep failing.
	403: {
		style: sink, policy: skipAll, retryTopic: true, partitions: 6,
		latency: 20 * time.Millisecond, faults: []fault{outage}, outageTime: time.Minute,
	},
	// A wrapped Each keeps up only if its calls grow.
	404: {style: checkpointed, policy: stopMember, partitions: 1, live: true, latency: 16 * time.Millisecond},
	405: {style: summarized, tenants: 20, policy: stopMember, partitions: 1, live: true, latency: 12 * time.Millisecond},
	// A shutdown commits the records that it has finished.
	406: {
		style: batch, maxBatch: 1000, policy: stopMember, partitions: 1,
		latency: 4 * time.Second, change: restart, changeAt: 10 * time.Second,
	},
	// A sink's call that is admitted while the drain cancels it causes no warning.
	407: {
		style: timedSink, timeout: 10 * time.Second, maxBatch: 100, batchWait: 200 * time.Millisecond, partitions: 24,
		policy: deadLetterAll, attempts: 1, backoff: 2 * time.Second, concurrency: 2,
		latency: 200 * time.Millisecond, faults: []fault{lateRows}, change: restart, changeAt: 5 * time.Second,
	},
	// A wrapper without a cost repeats few records.
	408: {style: logged, policy: permanent, partitions: 1, latency: 2 * time.Millisecond, faults: []fault{manyBadRows}},
	// A wrapper that swallows errors skips only the bad rows.
	409: {style: swallowing, policy: stopMember, partitions: 1, latency: 2 * time.Millisecond, faults: []fault{someBadRows}},
	// A batch that is too large is halved.
	410: {style: batch, maxBatch: 1000, policy: permanent, partitions: 1, latency: 20 * time.Millisecond, faults: []fault{sizeLimit}},
	// One that fails under a rate limit is not.
	411: {
		style: batch, maxBatch: 100, policy: permanent, attempts: 1, partitions: 1,
		latency: 2 * time.Millisecond, faults: []fault{quota}, quotaInterval: time.Second,
	},
}

func programOf(seed uint64) program {
	if p, ok := fixedPrograms[seed]; ok {
		return p
	}
	r := rand.New(rand.NewPCG(seed, 0))
	if seed%10 == 0 {
		return drawCanceled(r)
	}
	if seed%20 == 5 {
		return drawInterrupted(r)
	}
	if seed%10 == 7 {
		return drawMistaken(r)
	}
	if seed%10 == 3 {
		return drawCheaplyWrapped(r)
	}
	return draw(r)
}
