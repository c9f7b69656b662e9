package member

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/groupkit/groupkit/internal/caughtup"
	"github.com/groupkit/groupkit/member/internal/catchup"
)

var (
	errWaitsForItself = errors.New("WaitCaughtUp was called with a handler's context, and would wait for that handler: call it on another goroutine, with the context of the program")
	errRunReturned    = errors.New("Run has returned")
	errNotJoined      = errors.New("the member has not joined the group")
	errAssigning      = errors.New("the member waits for its partitions in a rebalance")
)

// WaitCaughtUp returns nil once the group has committed every record that the
// member's topics held when it was called. Use it to end a batch job, or to
// become ready after loading a cache. Call it on another goroutine than Run,
// and give ctx a deadline; see the example.
//
// For a cache, give each process a new group ID at each start. Commits outlast
// the cache, so with an earlier ID the call returns while the cache is empty.
//
// It only observes: the member keeps running, and may handle later records too.
// It may be called before Run, repeatedly and concurrently.
//
// # What it waits for
//
// The topics are the subscription at the call, until one is removed from it.
// Patterns are matched against fresh metadata, without Kafka's internal topics;
// the member itself finds a new topic only within kgo.MetadataMaxAge.
// Every copy of a program waits for the whole group, even a copy without
// partitions. The member must also have joined, and have reached the end of its
// own partitions, so a rewind by [Member.Seek] or [PartitionHandler.Start]
// prolongs the wait. A commit does not count if it is past the log's end, or
// from a deleted topic of the same name.
//
// A record is finished if it was handled, skipped, dead-lettered or moved to a
// retry topic. So is one that a forward Seek has passed, or that retention has
// deleted; see [Config.OnOutOfRange].
//
// With read_committed, it also waits for the transactions that were open at the
// call, because committed records can follow them.
//
// It keeps waiting while a named topic is missing or denied, no pattern matches,
// a partition is leaderless, paused or unassigned, or brokers are unreachable.
// The partitions of a crashed copy wait for its session timeout.
//
// # Errors
//
// If ctx is canceled, the error wraps ctx.Err(), and names the partitions that
// lag or could not be seen, and the offsets of their open transactions. The call
// also fails if:
//
//   - The member has begun to close ([ErrClosed]) or has failed, or Run returns
//     during the wait. The error wraps that of Run.
//   - The member has stopped a partition that lags. The error wraps
//     [PartitionStatus.Stopped].
//   - A topic is deleted or recreated during the wait, or loses the end of its
//     log, as in an unclean leader election. The call may notice that only after
//     the member has worked through its own partitions.
//   - ctx is that of one of the member's handlers, which would wait for itself.
//
// # Limits
//
//   - Retry and replay topics do not count unless Config.Topics lists them, so
//     retries may still be pending.
//   - It cannot see topics that ACLs hide from a pattern.
//   - It cannot see a rewind in a partition that this member does not own yet.
//   - It waits for a later transaction if aborted or compacted records directly
//     precede it, because the member commits past those only with the next record.
//
// # Requests
//
// A call lists the ends, and retries those that it cannot see. It sends nothing
// else while the member's own partitions lag, unless their leader fails. All calls
// share at most one round of requests per second, which needs no further ACL.
// A call returns within 3 s of the last commit.
func (m *Member) WaitCaughtUp(ctx context.Context) error {
	if m.consumer.IsHandlerContext(ctx) {
		return errWaitsForItself
	}
	return m.catchUp.Wait(ctx)
}

func (m *Member) newCatchUp() *catchup.Watcher {
	retries := m.retries
	cfg := catchup.Config{Channel: m.channel, Member: m.catchUpState}
	cfg.Obstacle = m.consumer.Obstacle
	cfg.IsAuxiliary = func(topic string) bool {
		isListed := slices.Contains(m.listedTopics, topic) // it may be the user's only topic
		return retries.IsAuxiliary(topic) && !isListed
	}
	if retries.Patterns {
		cfg.Patterns = m.listedTopics
	}
	return catchup.New(cfg)
}

// catchUpState implements catchup.Config.Member. It checks for a rebalance before and after it reads the partitions,
// so that a member never seems to have joined without them.
func (m *Member) catchUpState() caughtup.Member {
	status := m.session.Status()
	wasAssigning := m.assigning.Load()
	state := caughtup.Member{Topics: m.consumer.Topics(), Owned: m.consumer.Positions()}
	switch {
	case !status.Joined:
		state.NotJoined = withCause(errNotJoined, status.Err)
	case wasAssigning || m.assigning.Load():
		state.NotJoined = errAssigning
	}
	return state
}

// withCause returns err, followed by cause unless that is nil.
func withCause(err, cause error) error {
	if cause == nil {
		return err
	}
	return fmt.Errorf("%w: %w", err, cause)
}
