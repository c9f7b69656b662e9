package session

import (
	"errors"

	"github.com/groupkit/groupkit/internal/kgox"
)

// ErrBypassed is member.ErrCommitBypassed.
var ErrBypassed = errors.New("a commit through Member.Client has no effect, because it could include unhandled records: " +
	"remove the calls to CommitUncommittedOffsets, CommitRecords, CommitOffsets, CommitOffsetsSync and CommitMarkedOffsets; " +
	"the member commits handled records itself")

// emptyBypassingCommit removes the offsets from a commit that the client sends with the member's ID. The member's own
// commits use its channel. The request is still sent, because an error would make a ported handler fail.
func (s *Session) emptyBypassingCommit(r *kgox.GroupRequest) {
	id, _ := s.cfg.Channel.Client().GroupMetadata()
	if r.Group != s.cfg.Group || id == "" || r.Commit.MemberID != id {
		return
	}
	r.Commit.Topics = nil
	r.Modified = true
	s.bypassed.Do(func() {
		s.cfg.Logger.Warn("ignored a commit that bypassed the member", "group", s.cfg.Group, "err", ErrBypassed)
	})
}
