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
// member's topics held when it was called. Use it to end a batch job. Call it on
// another goroutine than Run, and give ctx a deadline; see the example. It may be
// called before Run, repeatedly and concurrently, and the member keeps running.
//
// To load a cache, use a kgo client without a group instead. A group's commits
// outlast the cache, so after a restart the call would return while it is empty.
//
// Every copy of a program waits for the whole group, and for the transactions that
// were open at the call. It keeps waiting while a topic is missing or denied, a
// partition is leaderless, paused or unowned, or brokers are unreachable.
// Records that were skipped, dead-lettered or moved to a retry topic count as
// committed, so retries may still be pending. See "WaitCaughtUp" in
// docs/reference/member-limits.md.
//
// If ctx is canceled, the error wraps ctx.Err(), and names the partitions that lag
// or could not be seen. The call also fails if:
//
//   - The member has begun to close ([ErrClosed]) or has failed, or Run returns
//     during the wait. The error wraps that of Run.
//   - The member has stopped a partition that lags. The error wraps
//     [PartitionStatus.Stopped].
//   - A topic is deleted or recreated during the wait, or loses the end of its log.
//   - ctx is that of one of the member's handlers, which would wait for itself.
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
