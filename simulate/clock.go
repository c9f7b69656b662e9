package simulate

import "time"

// useClock gives the calling goroutine the host's wall clock, until restore is called. Goroutines and timers that
// it starts meanwhile keep that clock. Only the runtime of seeded.sh has wrong clocks.
//
// A call that reads a member's lease needs the member's clock, or it may take the difference for a clock step.
func (h *Host) useClock() (restore func()) {
	previous := swapSkew(&h.skew)
	return func() { swapSkew(previous) }
}

// trueNow returns the time on the brokers' clock.
func trueNow() time.Time {
	defer swapSkew(swapSkew(nil))
	return time.Now()
}
