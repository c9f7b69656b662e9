package election

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/groupkit/groupkit/member/internal/leadership"
)

// minRepeatedTerm is how long a process that has stepped down before keeps a term. It won because all candidates are
// failing. Waiting between terms instead would leave the election without a leader, which raises the wrong alert.
const minRepeatedTerm = 30 * time.Second

// failureLimitLocked returns the limit that applies Config.StepDownAfter to t.
func (e *Election) failureLimitLocked(t *leadership.Term) leadership.FailureLimit {
	limit := leadership.FailureLimit{
		Failures: e.cfg.StepDownAfter,
		StepDown: func(failures int, last error) { e.stepDown(t, failures, last) },
	}
	if e.me.SteppedDown() {
		limit.MinTerm = minRepeatedTerm
	}
	return limit
}

// stepDown ends t, and ranks the process last. The group learns of both when t has finished.
func (e *Election) stepDown(t *leadership.Term, failures int, last error) {
	cause := fmt.Errorf("%w: it stepped down because of StepDownAfter (consecutive failures of Lead: %d): %w", ErrResigned, failures, last)
	// The default logger omits the Resigned event, which is not a warning.
	e.cfg.Events.Warn("the leader steps down because Lead keeps failing", slog.String("member", t.Info().Member), slog.Any("err", cause))

	e.mu.Lock()
	defer e.mu.Unlock()
	e.me.StepDown()
	t.Cancel(cause)
}
