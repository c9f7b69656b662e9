package consume

import (
	"fmt"
	"sync/atomic"
)

// A probation lasts until the member's handler has finished its first record. A failure in that time makes the
// member unready, which stops the rollout of a broken release. It outlives partitions and runs, because losing
// a partition does not show that the handler works.
//
// It is safe for concurrent use. A nil probation never fails.
type probation struct {
	passed  atomic.Bool
	failure atomic.Pointer[error] // the latest
}

func (p *probation) isActive() bool { return p != nil && !p.passed.Load() }

// pass notes that the handler has finished a record.
func (p *probation) pass() {
	if p.isActive() {
		p.passed.Store(true)
	}
}

// fail notes that a handler call, or work that it started, has failed.
func (p *probation) fail(tp topicPartition, err error) {
	if p.isActive() {
		p.failure.Store(new(fmt.Errorf("the handler has not finished any record, and failed on %s[%d]: %w", tp.Topic, tp.Partition, err)))
	}
}

// err returns why the member is not ready, or nil.
func (p *probation) err() error {
	if !p.isActive() {
		return nil
	}
	if failure := p.failure.Load(); failure != nil {
		return *failure
	}
	return nil
}
