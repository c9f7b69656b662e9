package consume

import (
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/monitor"
)

// batchFailures is how often a batch fails as it is, even with fewer attempts. Most failures pass by themselves, and
// smaller calls cost more requests.
const batchFailures = 5

// mayBeTooMany reports whether smaller calls are to follow a failure; see the package comment.
func (t *task) mayBeTooMany(result attemptResult) bool {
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
	keepsFailing := isRetried && t.failures >= batchFailures
	doubtsSize := p.sizer.wraps || keepsFailing || p.sizer.ceiling.isSet()
	return doubtsSize && result.blame == blameRecords && !hasOwnRule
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
		t.isolated = true
		if !t.attemptFirst(1) {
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
	p.sizer.wrapped.fail(result.repeats)
	p.notify()
	return false
}
