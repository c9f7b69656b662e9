package member

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// answered is what is known of kgo's heartbeats in KIP-848. Only a successful response renews the lease.
//
// The coordinator evicts a member that has not revoked partitions a rebalance timeout after the
// heartbeat in whose response it first asked for them (GroupMetadataManager.maybeReconcile). That
// response may have been lost, or have become an error because the log was slow. So a heartbeat shows
// that no revocation is outstanding only if it and the one before it succeeded, and the member was not
// revoking partitions.
type answered struct {
	mu   sync.Mutex
	last acknowledgement

	failed   bool      // the last heartbeat got an error, or no response
	revoking bool      // partitions are being revoked
	revoked  time.Time // when that last began or ended
}

// An acknowledgement is a successful KIP-848 heartbeat.
type acknowledgement struct {
	broker int32
	sent   time.Time
	status error // errRebalancing if a revocation may be outstanding, otherwise nil
}

// succeed records a successful heartbeat.
func (a *answered) succeed(broker int32, sent time.Time) acknowledgement {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last = acknowledgement{broker: broker, sent: sent}
	if a.failed || a.revoking || sent.Before(a.revoked) {
		a.last.status = errRebalancing
	}
	a.failed = false
	return a.last
}

// fail records that a heartbeat was refused, or that kgo did not get its response.
func (a *answered) fail() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.failed = true
}

// setRevoking records that the member begins to revoke partitions, or has finished.
func (a *answered) setRevoking(revoking bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.revoking, a.revoked = revoking, time.Now()
}

func (a *answered) latest() acknowledgement {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.last
}

// heartbeatFinished renews the lease with a heartbeat of kgo's. resp is nil unless it succeeded.
func (m *Member) heartbeatFinished(r *groupRequest, resp *kmsg.ConsumerGroupHeartbeatResponse) {
	if resp == nil {
		m.answered.fail()
		return
	}
	ack := m.answered.succeed(r.broker.NodeID, r.sent)
	m.session.synced.Store(&ack.sent)
	if l, _ := m.session.current(); l != nil {
		l.renew(ack.sent, ack.status)
	}
	m.session.setBrokerInterval(time.Duration(resp.HeartbeatIntervalMillis) * time.Millisecond)
}

// confirm returns the last successful heartbeat if the coordinator still knows the member, and ErrLost
// if it does not. It detects a removal between kgo's heartbeats, whose interval the brokers set, and
// while kgo waits for a revocation before it reports the loss.
//
// A heartbeat of our own would take the assignment in its response away from kgo. So confirm requests
// the offsets of no topic with an invalid epoch, which only for a member is STALE_MEMBER_EPOCH. No error
// means that the group was deleted, or has become a classic one.
func (m *Member) confirm(ctx context.Context) (sent time.Time, err error) {
	ack := m.answered.latest()
	id, _ := m.client.GroupMetadata()
	if ack.sent.IsZero() {
		return ack.sent, errors.New("no heartbeat has succeeded yet")
	}
	ctx, cancel := context.WithTimeout(ctx, m.settings.session/5)
	defer cancel()
	resp, err := m.client.Broker(int(ack.broker)).Request(ctx, m.asMember(id))
	if err != nil {
		return ack.sent, err // the coordinatorWatch finds the next coordinator
	}
	fetched := resp.(*kmsg.OffsetFetchResponse)
	code := fetched.ErrorCode
	for _, g := range fetched.Groups {
		code = g.ErrorCode
	}
	err = kerr.ErrorForCode(code)
	switch {
	case errors.Is(err, kerr.StaleMemberEpoch):
		return ack.sent, ack.status
	case err == nil:
		err = kerr.GroupIDNotFound
	case !errors.Is(err, kerr.UnknownMemberID) && !errors.Is(err, kerr.GroupIDNotFound):
		return ack.sent, err
	}
	if now, _ := m.client.GroupMetadata(); now == id {
		err = fmt.Errorf("%w: %w", ErrLost, err)
	}
	return ack.sent, err
}

// asMember requests the offsets of no topic with an epoch that is never the member's.
func (m *Member) asMember(id string) *kmsg.OffsetFetchRequest {
	group := kmsg.NewOffsetFetchRequestGroup()
	group.Group, group.MemberID, group.MemberEpoch = m.cfg.Group, &id, math.MaxInt32
	group.Topics = []kmsg.OffsetFetchRequestGroupTopic{} // none; nil requests all
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Groups = append(req.Groups, group)
	return req
}
