package member

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"

	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/classic"
	"github.com/groupkit/groupkit/member/internal/consume"
	"github.com/groupkit/groupkit/member/internal/election"
	"github.com/groupkit/groupkit/member/internal/leadership"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/lifecycle"
	"github.com/groupkit/groupkit/member/internal/planner"
	"github.com/groupkit/groupkit/member/internal/retry"
	"github.com/groupkit/groupkit/member/internal/session"
	"github.com/groupkit/groupkit/member/internal/shutdown"
	"github.com/groupkit/groupkit/member/internal/start"
)

// These errors end a [Term] of leadership, and are the [context.Cause] of the
// context passed to [HooksConfig.Lead].
var (
	// ErrClosed means that the Hooks or Member were closed.
	ErrClosed = shutdown.ErrClosed

	// ErrSuperseded means that this member is no longer the leader: after a
	// rebalance, another member leads, or no member does.
	ErrSuperseded = leadership.ErrSuperseded

	// ErrLeaderless means that a member using the KIP-848 protocol joined. The
	// group switched to server-side assignment, and so has no leader. If the
	// leader rejoins before it has learned of the switch, the error is
	// [ErrSuperseded] instead. In such a group, [Health.Err] wraps it if Lead has
	// run nowhere for a minute, or all protocols use assign.Require.
	ErrLeaderless = classic.ErrLeaderless

	// ErrLeaseExpired means that the coordinator has not acknowledged a heartbeat
	// for so long that it may be about to evict the member. The lease also ends if
	// the host is suspended or its clock is set forward. The error then says so,
	// and wraps ErrLeaseExpired.
	ErrLeaseExpired = lease.ErrExpired

	// ErrLost means that the coordinator evicted the member, or the client dropped
	// its membership. An error that wraps ErrLost usually also wraps the reason,
	// such as kerr.UnknownMemberID. A replaced [PartitionHandler] is closed with it too.
	ErrLost = lease.ErrLost

	// ErrLeft means that the client left the group.
	ErrLeft = shutdown.ErrLeft

	// ErrResigned means that [Election.Resign] was called, or that the leader
	// stepped down; see [ElectionConfig.StepDownAfter].
	ErrResigned = election.ErrResigned
)

// ErrCommitBypassed is the error that a member logs, once, if other code commits
// in its name through [Member.Client], as with CommitUncommittedOffsets or
// CommitRecords. Such a call returns nil and changes no offset, because it could
// include unhandled records. Remove it: the member commits handled records itself.
//
// kgo's logger reports each such call as an incorrect reply by the broker.
// Admin commits, such as kadm's, and commits in a transaction are not affected.
var ErrCommitBypassed = session.ErrBypassed

// ErrVeto is the error that [HooksConfig.OnPlan] returns to reject the proposed
// assignment. Members then keep their partitions, and unowned partitions are
// assigned as in a fallback; see "Fallback" in docs/library/assignors.md.
//
// The leader does not trigger another rebalance to try again.
var ErrVeto = planner.ErrVeto

// ErrTermDone is the error that [HooksConfig.Lead] should return, possibly
// wrapped, when it has finished its work for the current [Term] of leadership.
// The member then emits [EventLeadDone] instead of restarting Lead. It remains
// the leader, so no member runs Lead until the next term.
var ErrTermDone = leadership.ErrDone

// ErrFenced means that two processes use the same static instance ID
// (group.instance.id), and the coordinator rejected this process. With the classic
// protocol, it rejects the process that joined first, whose Run normally returns
// within a few seconds.
//
// With KIP-848, it rejects the process that joined last. The ID may belong to a
// crashed process, so the new one retries for 3.25 session timeouts, about 150 s by
// default, and is not ready meanwhile. A classic member does the same after a
// coordinator failover or an unanswered JoinGroup.
var ErrFenced = errors.New("another process has this member's instance id")

// ErrRevoked means that a partition was revoked. It appears in two places:
//
//   - If a handler is still running [Config.DrainTimeout] after the revocation,
//     its context is canceled with ErrRevoked as the context.Cause.
//   - The cause passed to [PartitionHandler.Close] wraps ErrRevoked after a
//     revocation or a graceful shutdown.
var ErrRevoked = lifecycle.ErrRevoked

// ErrAbandoned means that the member stopped waiting for a handler that ignored
// the cancellation of its context. The member waits for half of
// [Config.DrainTimeout] after the cancellation. The handler keeps running, and
// may overlap with the partition's next owner.
var ErrAbandoned = consume.ErrAbandoned

// ErrUncommitted is returned by [Member.Close], [Member.Leave] and
// [Member.RunUntil] if the offsets of handled records could not be committed
// within [Config.StopTimeout]. It wraps the error of the last commit. No record
// is lost, but the partitions' next owners handle those records again.
//
// If the final commit of a revoked partition fails, the Err of [EventRevoked]
// wraps ErrUncommitted too.
var ErrUncommitted = consume.ErrUncommitted

// ErrInterrupted is the error that a handler should return when it stops early
// because [Interrupted] reported true. It does not count as a failure.
var ErrInterrupted = callstate.ErrInterrupted

// ErrStalled means that a handler made no progress for Config.StallTimeout.
var ErrStalled = lifecycle.ErrStalled

// ErrPermanent is wrapped by every error that [Permanent] returns, so errors.Is
// finds it in Failure.Err.
var ErrPermanent = callstate.ErrPermanent

// ErrNotStarted is the cause passed to [PartitionHandler.Close] if the
// handler's Start method was not called or never succeeded. For example, the
// member prepared the handler for a partition (see [Config.WarmUp]), but the
// partition then went to another member.
var ErrNotStarted = lifecycle.ErrNotStarted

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
//
// While the member cannot connect or log in, it keeps retrying the write instead.
// To reach OnFailure in that case too, set kgo.RecordDeliveryTimeout below 30 s.
var ErrRetryTopic = retry.ErrRetryTopic

// ErrDeadLetter means that records could not be written to
// [Config.DeadLetterTopic] after a [DeadLetter] decision. The member then calls
// [Config.OnFailure] again, with a [Failure.Err] that wraps ErrDeadLetter.
// Returning DeadLetter again retries the write, and the partition waits until
// the write succeeds.
var ErrDeadLetter = retry.ErrDeadLetter

// A PanicError is a panic recovered from a user-supplied function.
type PanicError struct {
	In    string // the function that panicked, such as "OnPlan", "Backoff", "the assignor" or "the handler"
	Value any    // the value passed to panic
	Stack []byte // nil for a repeated panic of OrderKey that was not logged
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
func logPanic(logger *slog.Logger, group, message string, err error) {
	logger.LogAttrs(context.Background(), slog.LevelError, message, append(errAttrs(err), slog.String("group", group))...)
}
