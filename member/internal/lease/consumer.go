package lease

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/request"
)

// Consumer is the source for KIP-848. A heartbeat of our own would take the assignment in its response
// away from kgo, so Consumer records kgo's heartbeats instead. The zero value is ready to use.
//
// The coordinator evicts a member that has not revoked partitions a rebalance timeout after the
// heartbeat in whose response it first asked for them (GroupMetadataManager.maybeReconcile). That
// response may have been lost, or have become an error because the log was slow. So a heartbeat shows
// that no revocation is outstanding only if it and the one before it succeeded, and the member was not
// revoking partitions.
type Consumer struct {
	mu sync.Mutex

	// The last successful heartbeat.
	sent   time.Time
	result error // ErrRebalancing if a revocation may be outstanding, otherwise nil

	failed   bool // the last heartbeat got an error, or no response
	revoking bool
	revoked  time.Time // when revoking last changed
}

// Succeeded records a successful heartbeat, and returns its result for Lease.Renew.
func (c *Consumer) Succeeded(sent time.Time) (result error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failed || c.revoking || sent.Before(c.revoked) {
		result = ErrRebalancing
	}
	c.sent = sent
	c.result = result
	c.failed = false
	return result
}

// Failed records that a heartbeat was rejected, or that kgo did not get its response.
func (c *Consumer) Failed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failed = true
}

// Failing reports whether the last heartbeat failed.
func (c *Consumer) Failing() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failed
}

// SetRevoking records that the member starts or finishes revoking partitions.
func (c *Consumer) SetRevoking(revoking bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.revoking, c.revoked = revoking, time.Now()
}

// Confirm returns the last successful heartbeat if the coordinator still knows the member, and ErrLost
// if it does not. It detects a removal between kgo's heartbeats, whose interval the brokers set, and
// while kgo waits for a revocation before it reports the loss.
//
// It probes with an invalid epoch, which yields STALE_MEMBER_EPOCH only for a member. No error means
// that the group was deleted, or has become a classic one.
func (c *Consumer) Confirm(ctx context.Context, ch *channel.Channel) (sent time.Time, err error) {
	last := func() (time.Time, error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.sent, c.result
	}
	client := ch.Client()
	sent, _ = last()
	id, _ := client.GroupMetadata()
	if sent.IsZero() {
		return sent, errors.New("no heartbeat has succeeded yet")
	}
	resp, err := ch.Coordinator(channel.Urgent).Request(ctx, request.MembershipProbe(ch.Settings().Group, id, math.MaxInt32))
	if err != nil {
		return sent, err
	}
	switch err = request.OffsetFetchError(resp); {
	case errors.Is(err, kerr.StaleMemberEpoch):
		return last() // on a slow coordinator, the one before the probe is too old by now
	case err == nil:
		err = kerr.GroupIDNotFound
	case !errors.Is(err, kerr.UnknownMemberID) && !errors.Is(err, kerr.GroupIDNotFound):
		return sent, err
	}
	if now, _ := client.GroupMetadata(); now == id {
		err = fmt.Errorf("%w: %w", ErrLost, err)
	}
	return sent, err
}
