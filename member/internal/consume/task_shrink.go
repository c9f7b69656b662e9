package consume

import (
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/monitor"
)

const (
	// batchFailures is how often a batch handler's call fails as it is before each probe, even with fewer attempts. Most
	// failures pass by themselves, and smaller calls cost more requests.
	batchFailures = 5
	// batchAttempts is how many attempts a batch gets as it is, because a huge Config.Attempts means "forever".
	batchAttempts = 100
)

// mayBeTooMany reports whether smaller calls are to follow a failure; see the package comment.
func (t *task) mayBeTooMany(result attemptResult, blame blame) bool {
	if result.located || result.restarted {
		return true
	}
	isOfBatch := len(t.records) > 1 && !result.single && !result.alone
	if !isOfBatch || !t.run.style.MayWrapEach() {
		return false
	}
	p := t.partition
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sizer.wraps && result.returned != nil { // whatever its mark, because the member has chosen the size
		return true
	}
	isUnowned := result.failed != nil && result.failed.kind == unownedOutput
	hasOwnRule := t.searching || result.suspect != noSuspect || isUnowned
	isRetried := t.failures > t.attempts // as OnFailure has decided
	keepsFailing := (isRetried || t.attempts >= batchAttempts) && t.failures%batchFailures == 0
	doubtsSize := p.sizer.wraps || keepsFailing || p.sizer.ceiling.isSet()
	return doubtsSize && blame == blameRecords && !hasOwnRule
}

// shrink reports such a failure, which uses no attempt, and returns the records to the worker for smaller calls.
// Its result is that of process.
func (t *task) shrink(result attemptResult) bool {
	size := len(t.records)
	f := t.newFailure(result)
	f.decided(monitor.Retried)
	if result.located {
		f.Records = f.Records[result.culprit:][:1]
	}
	t.emit(f.event(events.HandlerFailed, 0, f.Err))

	if !result.located && !result.overran && !result.restarted {
		from := t.from
		if !t.probe(result.blame) {
			return false
		}
		// If even one record fails, the size is not the cause. Under a rate limit, the whole batch achieves more.
		if t.from == from {
			return true
		}
	}

	p := t.partition
	p.mu.Lock()
	defer p.mu.Unlock()
	if result.located {
		p.sizer.pastCulprit = f.Records[0].Offset + 1
	}
	if !result.located || result.overran {
		p.sizer.ceiling.halve(size)
	}
	p.sizer.wrapped.fail(result)
	p.notify()
	return false
}

// probe tries the first record alone, after its batch has failed. Its result is that of process.
func (t *task) probe(batch blame) bool {
	t.isolated = true
	if t.isProbeDelayed() && batch == blameRecords {
		probes := (t.failures + t.uncounted) / batchFailures
		if !t.rest(t.run.cfg.Backoff(probes)) {
			return false
		}
	}
	for t.attemptFirst(1) {
		// If only the probe is marked Unavailable, it has not shown whether the size is the cause.
		if !t.wasUnavailable || batch != blameRecords {
			return true
		}
	}
	return false
}

// isProbeDelayed reports whether the next probe follows a backoff. A destination may fail for a moment after a batch
// that was too large, so only such a probe can use the last attempt. If all were delayed, they would take the
// requests that a rate limit permits.
func (t *task) isProbeDelayed() bool {
	failures := t.failures + t.uncounted
	return failures > 0 && failures%batchFailures == 0
}
