package leadership

import "time"

// healthyCall is how long a call of Lead must last to reset the count of failures. It is well above the usual
// timeouts, at which a broken job fails.
const healthyCall = 5 * time.Minute

// A FailureLimit ends a term whose Lead keeps failing. The zero value sets no limit.
type FailureLimit struct {
	Failures int           // in a row
	MinTerm  time.Duration // until the term is this old, Lead is restarted regardless

	// StepDown must cancel the term. It is called after the LeadFailed event, while Lead is not running.
	StepDown func(failures int, last error)
}

// A failureCount applies a FailureLimit to one term.
type failureCount struct {
	limit     FailureLimit
	termBegan time.Time
	inARow    int
}

// add counts a call that failed after the given time, and reports whether the term must end.
func (c *failureCount) add(lasted time.Duration) bool {
	if lasted >= healthyCall {
		c.inARow = 0
	}
	c.inARow++
	reached := c.limit.Failures > 0 && c.inARow >= c.limit.Failures
	return reached && time.Since(c.termBegan) >= c.limit.MinTerm
}
