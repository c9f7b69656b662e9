package explain

import (
	"fmt"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
	"github.com/groupkit/groupkit/inspect/watch"
)

// heartbeatOfBroker is how long a member of KIP-848 may take to learn what it has to do: the
// default of group.consumer.heartbeat.interval.ms.
const heartbeatOfBroker = 5 * time.Second

// heldUp is a time in which a member of KIP-848 stayed behind its group.
type heldUp struct {
	since, last time.Time
	epoch       int32
	member      watch.Member // at the first look
	// told is when the member was first seen to have to give something up, or zero. what is
	// that.
	told time.Time
	what []string
}

// tooLong returns how long the others had to wait for the member, or 0 if that was not too
// long.
func (u heldUp) tooLong(limits Limits) time.Duration {
	if !u.told.IsZero() {
		if lasted := u.last.Sub(u.told); lasted >= limits.Slow {
			return lasted
		}
		return 0
	}
	if lasted := u.last.Sub(u.since); lasted >= limits.Slow+heartbeatOfBroker {
		return lasted
	}
	return 0
}

// heldUps finds the members of a KIP-848 group that stay behind its epoch. A member reaches the
// epoch by a heartbeat, after it has given up its revoked partitions. No description lists
// partitions that a member still has to give up, so they are those that it had before and does
// not have any more while it is behind
// (org.apache.kafka.coordinator.group.modern.consumer.CurrentAssignmentBuilder).
func (h *history) heldUps() []*heldUp {
	var all []*heldUp
	open := map[string]*heldUp{}
	had := map[string][]watch.TopicPartitions{} // at the look before
	for _, o := range h.looks {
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
				u = &heldUp{since: o.At, epoch: *m.Epoch, member: m}
				open[m.ID] = u
				all = append(all, u)
			}
			u.last = o.At
			if u.told.IsZero() {
				if u.what = without(before, m.Owned); len(u.what) > 0 {
					u.told = o.At
				}
			}
		}
	}
	return all
}

// without returns the partitions that are in list but not in others.
func without(list, others []watch.TopicPartitions) []string {
	taken := map[partition]bool{}
	for _, t := range others {
		for _, p := range t.Partitions {
			taken[partition{t.Topic, p}] = true
		}
	}
	var rest []string
	for _, t := range list {
		for _, p := range t.Partitions {
			if !taken[partition{t.Topic, p}] {
				rest = append(rest, fmt.Sprintf("%s-%d", t.Topic, p))
			}
		}
	}
	return rest
}

// slowReconciliation finds members of KIP-848 that are slow to give up partitions for which
// others wait.
func (h *history) slowReconciliation(departures []*departure) []*finding {
	v := find(SlowToRejoin, Likely, h.advise(doGiveUpSooner))
	who := map[string]watch.MemberRef{}
	var longest time.Duration
	waits := 0
	prolonged := map[*round]bool{}
	for _, u := range h.heldUps() {
		lasted := u.tooLong(h.limits)
		if lasted == 0 {
			continue
		}
		who[u.member.ID] = u.member.MemberRef
		h.late = append(h.late, lateness{u.member.ID, Span{u.last.Add(-lasted), u.last}})
		longest = max(longest, lasted)
		waits++
		for _, r := range h.rounds {
			if !r.at.Before(u.since.Add(-2*time.Second)) && !r.at.After(u.last) {
				prolonged[r] = true
			}
		}
		if u.told.IsZero() {
			v.quote(u.since, SourcePoll, fmt.Sprintf("%s stayed at epoch %d, behind its group, for at least %s", named(u.member.MemberRef), u.epoch, about.Duration(lasted)))
			continue
		}
		v.Sure = Certain
		v.quote(u.told, SourcePoll, fmt.Sprintf("%s had to revoke %s, and had not done so after %s", named(u.member.MemberRef), few(u.what, ", "), about.Duration(lasted)))
	}
	if len(who) == 0 {
		return nil
	}
	// A member that is removed at its rebalance timeout went away for this.
	h.alsoDropped(departures, who, v)
	if last := h.looks[len(h.looks)-1]; last.Look.Settled() {
		v.Do = unlessOften(waits >= fewestRepeated, "such slow batches are rare", v.Do)
	}
	v.Members, v.Prolongs = sortedRefs(who), len(prolonged)
	v.Says = fmt.Sprintf("The group waited up to %s for %s to revoke partitions, %s.", about.Duration(longest), calledAll(v.Members), times(waits))
	return []*finding{v}
}

// calledAll names members. A single member of KIP-848 is named by its client as well, because
// its ID is a UUID.
func calledAll(members []watch.MemberRef) string {
	if len(members) == 1 && members[0].Instance == nil {
		return fmt.Sprintf("%s (%s)", named(members[0]), calledWho(members[0]))
	}
	return namedAll(members)
}
