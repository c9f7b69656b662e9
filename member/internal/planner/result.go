package planner

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

// Trigger returns the Reasons and Recompute of the rebalance's input.
func (r *Rebalance) Trigger() (reasons []string, recompute bool) { return r.in.Reasons, r.in.Recompute }

// ReportedBases returns the token bases in the members' subscriptions.
func (r *Rebalance) ReportedBases() []memberbytes.TokenBase { return slices.Clip(r.reportedBases) }

// TokenBase returns the result of Input.TokenBase.
func (r *Rebalance) TokenBase() memberbytes.TokenBase { return r.tokenBase }

// IsForLoad returns Input.ForLoad.
func (r *Rebalance) IsForLoad() bool { return r.in.ForLoad }

// Info returns the group, generation and leader of the rebalance.
func (r *Rebalance) Info() kgo.BalanceInfo { return r.info }

// Protocol returns the protocol that the coordinator chose.
func (r *Rebalance) Protocol() groupmeta.Protocol { return r.in.Protocol }

// Sent returns the plan as it was sent, which must not be modified.
func (r *Rebalance) Sent() assign.Plan { return r.sent }

// IsComplete reports whether the plan as it was sent is the target: no partition is still about to move.
func (r *Rebalance) IsComplete() bool { return len(r.sent.Withheld) == 0 && len(r.warm.keeping) == 0 }

// SentAt returns a time just before the SyncGroup request.
func (r *Rebalance) SentAt() time.Time { return r.sentAt }

// HasMember reports whether the member with the given ID took part, or has partitions reserved.
func (r *Rebalance) HasMember(id string) bool {
	return slices.ContainsFunc(r.group.Members, func(m assign.Member) bool { return m.ID == id })
}

// HasStaticLeader reports whether this member has an instance ID.
func (r *Rebalance) HasStaticLeader() bool {
	return slices.ContainsFunc(r.group.Members, func(m assign.Member) bool { return m.ID == r.info.LeaderID && m.Instance != "" })
}

// Matches reports whether the leader received the partitions that it assigned to itself.
func (r *Rebalance) Matches(received []assign.TopicPartitions) bool {
	return r.planned && assign.Assignment{"": received}.Equal(assign.Assignment{"": r.sent.Assignment[r.info.LeaderID]})
}

// A FollowUp is a rebalance that the leader has to trigger, because no member will.
type FollowUp struct {
	After  time.Duration
	Reason string
}

// FollowUps returns the rebalances that are needed once the group has adopted the plan. heartbeat is the
// heartbeat interval: an immediate rebalance would reject the SyncGroup of a slow member, which would
// then never learn what to revoke.
func (r *Rebalance) FollowUps(heartbeat time.Duration) (list []FollowUp) {
	if r.withheldForIsolated {
		list = append(list, FollowUp{heartbeat, "assigning partitions that were withheld for members with unreadable metadata"})
	}
	if r.in.Unrevoked && len(r.sent.Withheld) > 0 {
		list = append(list, FollowUp{heartbeat, "assigning partitions that were withheld during the switch to eager rebalancing"})
	}
	if r.hasEager && len(r.sent.Withheld) > 0 { // an eager member does not rejoin when it loses a partition
		list = append(list, FollowUp{heartbeat, "assigning partitions that were withheld for an eager member"})
	}
	if len(r.restored) > 0 && len(r.sent.Withheld) > 0 { // that member revokes nothing, and so does not rejoin
		list = append(list, FollowUp{heartbeat, "assigning partitions that were withheld for a member that returned"})
	}
	if r.finishedDiverted() {
		list = append(list, FollowUp{heartbeat, "reassigning partitions whose warm-up has finished"})
	}
	// The next owner normally rejoins earlier. But a static one may be replaced, without a rebalance, by a
	// process that does not warm up.
	if r.warm.timeout > 0 {
		list = append(list, FollowUp{r.warm.timeout + heartbeat, "a member did not report the end of its warm-up"})
	}
	if end, holds := r.firstHoldEnd(); holds {
		list = append(list, FollowUp{max(0, time.Until(end)), "the hold on a departed member's partitions expired"})
	}
	if next, needed := r.unfinished(); needed {
		next.After = max(next.After, heartbeat)
		list = append(list, next)
	}
	return list
}

// Explain adds the likely cause to an error that the rebalance failed with. If the group's record is too
// large to write, SyncGroup fails for all members with UNKNOWN_SERVER_ERROR, again and again, and only
// the leader can know why.
func (r *Rebalance) Explain(err error) error {
	if !r.planned || !errors.Is(err, kerr.UnknownServerError) {
		return err
	}
	return fmt.Errorf("the coordinator rejected the assignment for generation %d: %w. The group's metadata record is about %d bytes, of which the metadata of member %s takes %d; "+
		"if the record exceeds max.message.bytes of __consumer_offsets (1 MiB by default), use fewer topics, shorter labels or less data, or raise the limit",
		r.info.Generation, err, r.size.bytes, r.size.largest, r.size.largestBytes)
}

// recordSize estimates the GroupMetadataValue record in which the coordinator stores all subscriptions
// and assignments.
type recordSize struct {
	bytes        int
	largest      string // the member with the largest subscription
	largestBytes int
}

// memberOverhead covers a member's IDs, host and timeouts in that record.
const memberOverhead = 128

func (s *recordSize) addSubscription(m *kmsg.JoinGroupResponseMember) {
	n := len(m.ProtocolMetadata)
	s.bytes += memberOverhead + n
	if n > s.largestBytes {
		s.largest, s.largestBytes = m.MemberID, n
	}
}

func (s *recordSize) addAssignments(assignments []kmsg.SyncGroupRequestGroupAssignment) {
	for i := range assignments {
		s.bytes += len(assignments[i].MemberAssignment)
	}
}
