package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// defaultHeartbeat is the default of group.consumer.heartbeat.interval.ms, the
// time that a KIP-848 member may take to learn of a new assignment.
const defaultHeartbeat = 5 * time.Second

// stall is a period in which a KIP-848 member lagged behind the group epoch.
type stall struct {
	since, last time.Time
	epoch       int32
	member      watch.Member // as first observed
	// revokingSince is when a pending revocation was first observed, or zero.
	// revoking lists its partitions.
	revokingSince time.Time
	revoking      []string
}

// tooLong returns how long others waited for the member, or 0 if that is within
// the limits.
func (u stall) tooLong(limits Limits) time.Duration {
	if !u.revokingSince.IsZero() {
		if lasted := u.last.Sub(u.revokingSince); lasted >= limits.Slow {
			return lasted
		}
		return 0
	}
	if lasted := u.last.Sub(u.since); lasted >= limits.Slow+defaultHeartbeat {
		return lasted
	}
	return 0
}

// laggingMembers finds KIP-848 members that lag behind the group epoch, which a member
// reaches only after revoking partitions.
func laggingMembers(h *history) []*stall {
	var all []*stall
	open := map[string]*stall{}
	had := map[string][]watch.TopicPartitions{} // at the previous poll
	for i, o := range h.polls {
		if o.Look.Type != "consumer" || o.Look.Generation == nil {
			clear(open)
			clear(had)
			continue
		}
		for _, m := range o.Look.Members {
			before := had[m.ID]
			had[m.ID] = m.Owned
			if m.Epoch == nil || *m.Epoch >= *o.Look.Generation {
				delete(open, m.ID)
				continue
			}
			u := open[m.ID]
			if u == nil || u.epoch != *m.Epoch {
				u = &stall{since: o.At, epoch: *m.Epoch, member: m}
				if i == 0 {
					u.since = laggingSince(h, m, o.At)
				}
				open[m.ID] = u
				all = append(all, u)
			}
			u.last = o.At
			if u.revokingSince.IsZero() {
				u.findRevocation(before, m)
			}
		}
	}
	return all
}

// findRevocation infers a pending revocation from the latest poll, given the member's partitions at the previous one.
// Before KAFKA-20431, the partitions disappear when the member is told to revoke them. Since then they remain, and
// only the target shows the revocation, of which the member learns with its next heartbeat.
func (u *stall) findRevocation(before []watch.TopicPartitions, m watch.Member) {
	told := u.since.Add(defaultHeartbeat)
	disappeared, surplus := without(before, m.Owned), without(m.Owned, m.Assigned)
	switch {
	case len(disappeared) > 0:
		u.revoking = disappeared
		u.revokingSince = u.last
	case len(surplus) > 0 && m.Assigned != nil && !u.last.Before(told):
		u.revoking = surplus
		u.revokingSince = told
	}
}

// laggingSince returns when the log shows the group passing the epoch that a member had at a poll, or
// else the time of the poll.
func laggingSince(h *history, m watch.Member, polled time.Time) time.Time {
	since := polled
	earlier, _ := splitAt(h.all, polled)
	for _, o := range slices.Backward(earlier) {
		if o.Record == nil {
			continue
		}
		isMember := slices.ContainsFunc(o.Record.Members, func(other watch.Member) bool { return other.ID == m.ID })
		if !isMember || o.Record.Generation <= *m.Epoch {
			break
		}
		since = o.At
	}
	return since
}

// without returns the partitions that are in list but not in others.
func without(list, others []watch.TopicPartitions) []string {
	taken := map[topicpart.ID]bool{}
	for _, t := range others {
		for _, p := range t.Partitions {
			taken[topicpart.Of(t.Topic, p)] = true
		}
	}
	var rest []string
	for _, t := range list {
		for _, p := range t.Partitions {
			if !taken[topicpart.Of(t.Topic, p)] {
				rest = append(rest, fmt.Sprintf("%s-%d", t.Topic, p))
			}
		}
	}
	return rest
}

// detectSlowReconciliation finds KIP-848 members that are slow to revoke partitions.
func detectSlowReconciliation(h *history, departures []*departure) []*finding {
	verdict := newFinding(SlowToRejoin, Likely, h.advise(adviceRevokeSooner))
	involved := map[string]watch.MemberRef{}
	var longest time.Duration
	waits := 0
	prolonged := map[*rebalance]bool{}
	mayHaveCrashed := false
	for _, u := range laggingMembers(h) {
		lasted := u.tooLong(h.limits)
		if lasted == 0 {
			continue
		}
		involved[u.member.ID] = u.member.MemberRef
		verdict.late = append(verdict.late, delay{u.member.ID, Span{u.last.Add(-lasted), u.last}})
		longest = max(longest, lasted)
		waits++
		if u.last.Equal(h.polls[len(h.polls)-1].At) {
			verdict.isWaiting = true
			mayHaveCrashed = mayHaveCrashed || u.last.Sub(u.since) < defaultSession
		}
		for _, r := range h.rebalances {
			if !r.at.Before(u.since.Add(-2*time.Second)) && !r.at.After(u.last) {
				prolonged[r] = true
			}
		}
		if u.revokingSince.IsZero() {
			verdict.addEvidence(u.since, SourcePoll, fmt.Sprintf("%s stayed at epoch %d, behind its group, for at least %s", memberName(u.member.MemberRef), u.epoch, about.Duration(lasted)))
			continue
		}
		verdict.Sure = Certain
		verdict.addEvidence(u.revokingSince, SourcePoll, fmt.Sprintf("%s had to revoke %s, and had not done so after %s", memberName(u.member.MemberRef), abbreviateList(u.revoking, ", "), about.Duration(lasted)))
	}
	if len(involved) == 0 {
		return nil
	}
	// This also explains members that were removed at their rebalance timeout.
	alsoDropped(departures, involved, verdict)
	if last := h.polls[len(h.polls)-1]; last.Look.Settled() {
		verdict.Do = unlessOften(waits >= minRepeats, "such slow batches are rare", verdict.Do)
	}
	verdict.Members = sortedRefs(involved)
	verdict.Prolongs = len(prolonged)
	verdict.Says = fmt.Sprintf("The group waited up to %s for %s to revoke partitions, %s.", about.Duration(longest), describeMembers(verdict.Members), times(waits))
	if mayHaveCrashed {
		nameCrash(verdict)
	}
	return []*finding{verdict}
}

// describeMembers names members. For a single dynamic member it adds the
// client, because a KIP-848 member ID is only a UUID.
func describeMembers(members []watch.MemberRef) string {
	if len(members) == 1 && members[0].Instance == nil {
		return fmt.Sprintf("%s (%s)", memberName(members[0]), describeClient(members[0]))
	}
	return memberNames(members)
}
