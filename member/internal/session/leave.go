package session

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/member/internal/request"
)

// leaveGrace is how long kgo may take to leave before the session sends its own request. kgo first waits for
// the response to a JoinGroup, which takes until a crashed member's session expires, and its connection may
// be slow or dead.
const leaveGrace = 250 * time.Millisecond

// Leave leaves the group within the timeout, and logs a failure. A static member stays unless releaseInstance is true.
//
// revoke must commit and release all partitions, and wait for kgo if that is doing so.
func (s *Session) Leave(timeout time.Duration, releaseInstance bool, revoke func()) {
	s.cancel()
	deadline := time.Now().Add(timeout)
	id, _ := s.client.GroupMetadata()
	static := s.settings.Instance != ""
	done := make(chan error, 1)
	go func() { // it outlives a leave of our own, at most until the client is closed
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		done <- s.client.LeaveGroupContext(ctx)
	}()

	var err error
	waiting := false
	select {
	case err = <-done:
	case <-time.After(min(leaveGrace, timeout/4)):
		waiting = true
	}
	revoke()
	switch {
	case id != "" && (static && releaseInstance || !static && (waiting || err != nil)):
		err = s.sendLeave(deadline, id)
	case waiting:
		err = <-done
	}
	if err != nil {
		s.cfg.Logger.Warn("could not leave the group; the member remains until its session expires", "group", s.cfg.Group, "member", id, "instance", s.settings.Instance, "err", err)
	}
}

// Leaving reports whether Leave was called.
func (s *Session) Leaving() bool { return s.ctx.Err() != nil }

func (s *Session) sendLeave(deadline time.Time, id string) (err error) {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	if s.usesKIP848.Load() {
		err = request.LeaveConsumerGroup(ctx, s.cfg.Channel, id)
	} else {
		err = request.Leave(ctx, s.cfg.Channel, id, nil)
	}
	if errors.Is(err, kerr.UnknownMemberID) {
		return nil // kgo was first
	}
	return err
}
