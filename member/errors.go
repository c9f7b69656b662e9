package member

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"

	"github.com/groupkit/groupkit/member/internal/classic"
	"github.com/groupkit/groupkit/member/internal/consume"
	"github.com/groupkit/groupkit/member/internal/election"
	"github.com/groupkit/groupkit/member/internal/leadership"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/planner"
	"github.com/groupkit/groupkit/member/internal/retry"
	"github.com/groupkit/groupkit/member/internal/shutdown"
	"github.com/groupkit/groupkit/member/internal/start"
)

// These errors end a [Term] of leadership, and are the [context.Cause] of the
// context passed to [HooksConfig.Lead].
var (
	// ErrClosed means that the Hooks or Member were closed.
	ErrClosed = shutdown.ErrClosed

	// ErrSucceeded means that the leader was replaced: the coordinator named
	// another leader, or none.
	ErrSucceeded = leadership.ErrSucceeded

	// ErrLeaderless means that a KIP-848 member joined, which switched the
	// group to server-side assignment. If the coordinator is slow to confirm
	// this, the term ends with ErrSucceeded instead.
	ErrLeaderless = classic.ErrLeaderless

	// ErrLeaseExpired means that the coordinator did not acknowledge the member
	// in time.
	ErrLeaseExpired = lease.ErrExpired

	// ErrLost means that the coordinator evicted the member, or the client
	// dropped its membership. The returned error also wraps the cause.
	ErrLost = lease.ErrLost

	// ErrLeft means that the client left the group.
	ErrLeft = shutdown.ErrLeft

	// ErrResigned means that [Election.Resign] was called.
	ErrResigned = election.ErrResigned
)

// ErrVeto is returned by OnPlan to reject the proposed plan. Members keep their
// partitions, and unowned partitions go to the subscribers with the fewest.
var ErrVeto = planner.ErrVeto

// ErrTermDone is returned by Lead, possibly wrapped, when its work for this
// term is finished. The member emits EventLeadDone, and does not call Lead
// again in this term. It remains the leader, so Lead does not run on any other
// member either. Lead runs again in the next term, on whichever member leads
// then.
var ErrTermDone = leadership.ErrDone

// ErrFenced means that another process has the member's instance ID. With the
// classic protocol the older process gets this error; with KIP-848, the newer
// process does.
var ErrFenced = errors.New("another process has this member's instance id")

// ErrRevoked is the context.Cause of a handler that is still running
// Config.DrainTimeout after its partition was revoked. The cause passed to
// PartitionHandler.Close wraps it after every revoke and graceful shutdown.
var ErrRevoked = consume.ErrRevoked

// ErrAbandoned means that a handler was still running half of
// Config.DrainTimeout after its context was canceled. The handler keeps
// running, and may overlap with the partition's next owner.
var ErrAbandoned = consume.ErrAbandoned

// ErrHalted is returned by a handler that stops early because of [Halting]. It
// does not count as a failure.
var ErrHalted = consume.ErrHalted

// ErrStalled means that a handler made no progress for Config.StallTimeout.
var ErrStalled = consume.ErrStalled

// ErrPermanent is wrapped by every error that [Permanent] returns, so errors.Is
// finds it in Failure.Err.
var ErrPermanent = consume.ErrPermanent

// ErrNotStarted is the cause passed to PartitionHandler.Close if Start was not
// called or never succeeded, for example because a warm-up was canceled.
var ErrNotStarted = consume.ErrNotStarted

// ErrNotAssigned means that the member does not own the partition, or is
// revoking it.
var ErrNotAssigned = consume.ErrNotAssigned

// ErrOutOfRange means that the group's next offset is outside the log; see
// [OutOfRangeAction].
var ErrOutOfRange = start.ErrOutOfRange

// ErrRecreated means that a topic was deleted. It may have been recreated
// since.
var ErrRecreated = consume.ErrRecreated

// ErrRetryTopic is wrapped by Failure.Err when the record could not be written
// to its retry topic; see Config.RetryDelays.
var ErrRetryTopic = retry.ErrRetryTopic

// ErrDeadLetter is wrapped by Failure.Err when OnFailure returned [DeadLetter]
// but the records could not be written to Config.DeadLetterTopic. OnFailure is
// then called again, and should return a different decision if the partition
// must not wait for that topic.
var ErrDeadLetter = retry.ErrDeadLetter

// A PanicError is a panic recovered from a user-supplied function.
type PanicError struct {
	In    string // the function that panicked, such as "OnPlan", "Backoff", "the assignor" or "the handler"
	Value any    // the value passed to panic
	Stack []byte
}

// Error describes the panic without the stack trace, which is meant for logs.
func (e *PanicError) Error() string { return fmt.Sprintf("%s panicked: %v", e.In, e.Value) }

// panicked is the safecall.PanicFunc of all components.
func panicked(in string, value any) error { return &PanicError{in, value, debug.Stack()} }

// errAttrs returns the log attributes of an error, including the stack of a recovered panic.
func errAttrs(err error) []slog.Attr {
	attrs := []slog.Attr{slog.Any("err", err)}
	if p, ok := errors.AsType[*PanicError](err); ok {
		attrs = append(attrs, slog.String("stack", string(p.Stack)))
	}
	return attrs
}

// logPanic logs a panic that the member recovers from without an event.
func logPanic(logger *slog.Logger, group, message, in string, value any) {
	logger.LogAttrs(context.Background(), slog.LevelError, message, append(errAttrs(panicked(in, value)), slog.String("group", group))...)
}
