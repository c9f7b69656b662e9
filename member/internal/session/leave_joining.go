package session

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/request"
)

// fencingGrace is how long a JoinGroup response may lag a later response on another connection.
const fencingGrace = 250 * time.Millisecond

// leaveWhileJoining removes a static member that does not know its member ID. The coordinator adds such a member
// when its JoinGroup request arrives, but responds only when the rebalance ends. Leaving by instance ID alone
// could remove a replacement.
//
// The caller must have started kgo's own leave, so that kgo does not rejoin. stopped is closed when that has finished.
func (s *Session) leaveWhileJoining(ctx context.Context, stopped <-chan struct{}) error {
	joining, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-stopped:
			cancel()
		case <-joining.Done():
		}
	}()

	for {
		ended := joining.Err() != nil // read first, so that an ID that arrives at the very end is not missed
		if id, _ := s.client.GroupMetadata(); id != "" {
			return s.sendLeave(ctx, id)
		}
		if ended {
			return ctx.Err()
		}
		id := s.pendingMemberID(joining)
		if id == "" {
			continue
		}
		// The ID is fenced if it was a predecessor's, and the JoinGroup request has arrived since.
		if err := s.sendLeave(ctx, id); !errors.Is(err, kerr.FencedInstanceID) {
			return err
		}
	}
}

// pendingMemberID returns the member ID that the coordinator gave the pending JoinGroup request, or "" if that is
// unknown. It takes at least fencingGrace, unless ctx is canceled.
func (s *Session) pendingMemberID(ctx context.Context) (id string) {
	join := s.pendingJoin.Load()
	if join != nil {
		id = s.describeInstance(ctx)
	}
	// The coordinator rejects the pending request before it lists a replacement.
	if !xtime.Sleep(ctx, fencingGrace) || s.pendingJoin.Load() != join {
		return ""
	}
	return id
}

// describeInstance returns the member ID that holds the session's instance ID, or "".
func (s *Session) describeInstance(ctx context.Context) string {
	group, err := request.DescribeGroup(ctx, s.cfg.Channel)
	if err != nil {
		s.cfg.Logger.Debug("cannot look up the member ID to leave with", "group", s.cfg.Group, "err", err)
		return ""
	}
	for _, m := range group.Members {
		if m.InstanceID != nil && *m.InstanceID == s.settings.Instance {
			return m.MemberID
		}
	}
	return ""
}
