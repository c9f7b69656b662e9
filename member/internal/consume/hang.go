package consume

import (
	"slices"

	"github.com/groupkit/groupkit/member/internal/lifecycle"
)

// Hangs reports whether user code has exceeded Config.StallTimeout, and cannot be waiting for Kafka.
func (co *Consumer) Hangs() bool {
	_, suspended := co.cfg.Session.Lease()
	if suspended != nil || co.producerIsStuck.Load() {
		return false
	}
	return slices.ContainsFunc(co.list(), (*partition).hangs)
}

// checkProducer notes whether the client has had buffered records, but no result, since the last check. That covers
// the writes that belong to no call. Only the watchdog calls it, and passes the last result.
func (co *Consumer) checkProducer(settledBefore int64) (settled int64) {
	settled = co.cfg.Hooks.outputs.settled.Load()
	co.producerIsStuck.Store(settled == settledBefore && co.client.BufferedProduceRecords() > 0)
	return settled
}

func (p *partition) hangs() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sinkWrites.stalled.Err != nil {
		return true
	}
	for ex := range p.executorsLocked() {
		if ex.hangsLocked() {
			return true
		}
	}
	return false
}

func (ex *executor) hangsLocked() bool {
	if ex.stalled == errPredecessor {
		return ex.waits == errPredecessor
	}
	c := ex.call
	runsUserCode := c != nil && !c.state.hasReturned()
	if !runsUserCode || ex.stalled != lifecycle.ErrStalled {
		return false
	}
	return c.output.writes == 0 && !c.AwaitsKafka.Load()
}
