package consume

import (
	"slices"
	"time"

	"github.com/groupkit/groupkit/member/internal/lifecycle"
)

// Hangs reports whether user code has exceeded Config.StallTimeout, and cannot be waiting for Kafka.
func (co *Consumer) Hangs() bool {
	_, suspended := co.cfg.Session.Lease()
	if suspended != nil || co.producerIsStuck.Load() {
		return false
	}
	return slices.ContainsFunc(co.list(), func(p *partition) bool { return p.hangs(co.cfg.StallTimeout) })
}

// checkProducer notes whether the client has had buffered records, but no result, since the last check. That covers
// the writes that belong to no call. Only the watchdog calls it, and passes the last result.
func (co *Consumer) checkProducer(settledBefore int64) (settled int64) {
	settled = co.cfg.Hooks.outputs.settled.Load()
	co.producerIsStuck.Store(settled == settledBefore && co.client.BufferedProduceRecords() > 0)
	return settled
}

// hangs checks the watchdog's reports again, because they outlast a stall until its next check.
func (p *partition) hangs(timeout time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sinkWrites.stalled.Err != nil && p.sinkWrites.silenceLocked(time.Now()) >= timeout {
		return true
	}
	for ex := range p.executorsLocked() {
		if ex.hangsLocked(timeout) {
			return true
		}
	}
	return false
}

func (ex *executor) hangsLocked(timeout time.Duration) bool {
	if ex.stalled == errPredecessor {
		return ex.waits == errPredecessor
	}
	c := ex.call
	runsUserCode := c != nil && !c.state.hasReturned()
	if !runsUserCode || ex.stalled != lifecycle.ErrStalled {
		return false
	}
	isSilent := c.Reports() == ex.seen && time.Since(ex.progress) >= timeout
	awaitsKafka := c.output.writes > 0 || c.AwaitsKafka.Load()
	return isSilent && !awaitsKafka
}
