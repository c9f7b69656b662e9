package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

// maxCausesListed limits the causes in Reason.
const maxCausesListed = 8

// Reason summarizes why the rebalance happened.
func (r *Rebalance) Reason() string {
	var parts []string
	for i, c := range r.causes {
		if i == maxCausesListed {
			parts = append(parts, fmt.Sprintf("and %d more", len(r.causes)-i))
			break
		}
		parts = append(parts, c.String())
	}
	return strings.Join(parts, "; ")
}

// findCauses compares r with the previous rebalance, which may be nil.
func (r *Rebalance) findCauses(previous *Rebalance) []events.Cause {
	var causes []events.Cause
	for _, reason := range r.in.Reasons {
		causes = append(causes, events.Cause{Kind: events.CauseForced, Detail: reason})
	}
	if r.pause.active() {
		causes = append(causes, events.Cause{Kind: events.CausePaused, Member: r.pause.requesters[0]})
	}
	if previous == nil {
		return append(causes, events.Cause{Kind: events.CauseFirst})
	}
	causes = append(causes, r.memberCauses(previous)...)
	causes = append(causes, topicCauses(previous.group.Topics, r.group.Topics)...)
	if previous.pause.active() && !r.pause.active() {
		causes = append(causes, events.Cause{Kind: events.CauseResumed})
	}
	if len(causes) == 0 {
		kind := events.CauseUnknown
		if len(previous.sent.Withheld) > 0 {
			kind = events.CauseRevoked
		}
		causes = append(causes, events.Cause{Kind: kind})
	}
	return causes
}

func (r *Rebalance) memberCauses(previous *Rebalance) (causes []events.Cause) {
	hold := r.planner.cfg.Hold
	was := make(map[string]*assign.Member, len(previous.group.Members))
	for i := range previous.group.Members {
		m := &previous.group.Members[i]
		if !previous.isHeld(m.ID) {
			was[hold.identity(m)] = m
		}
	}
	var topics topicComparer
	unreadable := make(map[string]bool)
	for _, m := range previous.isolated {
		unreadable[m.id] = true
	}
	for i := range r.group.Members {
		m := &r.group.Members[i]
		if r.isHeld(m.ID) {
			continue
		}
		identity := hold.identity(m)
		old, known := was[identity]
		delete(was, identity)
		switch {
		case !known && previous.wasHeld(identity):
			causes = append(causes, events.Cause{Kind: events.CauseRestarted, Member: m.ID})
		case !known && !unreadable[m.ID]:
			causes = append(causes, events.Cause{Kind: events.CauseJoined, Member: m.ID})
		case !known:
		case old.ID != m.ID:
			causes = append(causes, events.Cause{Kind: events.CauseRestarted, Member: m.ID, Detail: "previously " + old.ID})
		}
		if !known {
			continue
		}
		if !topics.equal(old.Topics, m.Topics) {
			causes = append(causes, events.Cause{Kind: events.CauseSubscription, Member: m.ID})
		}
		if !groupmeta.SameTraits(old, m) {
			causes = append(causes, events.Cause{Kind: events.CauseTraits, Member: m.ID, Detail: describeTraitChange(old, m)})
		}
	}
	for _, m := range r.isolated {
		if old, known := was["member "+m.id]; known {
			delete(was, "member "+old.ID)
		} else if !unreadable[m.id] {
			causes = append(causes, events.Cause{Kind: events.CauseJoined, Member: m.id, Detail: "unreadable metadata"})
		}
		delete(unreadable, m.id)
	}
	for _, id := range slices.Sorted(maps.Keys(unreadable)) {
		if !slices.ContainsFunc(r.group.Members, func(m assign.Member) bool { return m.ID == id }) {
			causes = append(causes, events.Cause{Kind: events.CauseLeft, Member: id})
		}
	}
	for _, identity := range slices.Sorted(maps.Keys(was)) {
		causes = append(causes, events.Cause{Kind: events.CauseLeft, Member: was[identity].ID})
	}
	return causes
}

func describeTraitChange(old, m *assign.Member) string {
	switch {
	case m.Draining && !old.Draining:
		return "started draining"
	case !m.Draining && old.Draining:
		return "stopped draining"
	case old.Capacity != m.Capacity:
		return fmt.Sprintf("capacity %v instead of %v", m.EffectiveCapacity(), old.EffectiveCapacity())
	case old.MaxPartitions != m.MaxPartitions:
		return "MaxPartitions " + describeLimitChange(m.MaxPartitions, old.MaxPartitions)
	case old.MaxWeight != m.MaxWeight:
		return "MaxWeight " + describeLimitChange(m.MaxWeight, old.MaxWeight)
	case old.Rack != m.Rack:
		return fmt.Sprintf("rack %q instead of %q", m.Rack, old.Rack)
	case !slices.EqualFunc(old.Refused, m.Refused, samePartitions):
		return "refused partitions"
	}
	return "labels"
}

func samePartitions(a, b assign.TopicPartitions) bool {
	return a.Topic == b.Topic && slices.Equal(a.Partitions, b.Partitions)
}

// describeLimitChange describes the change of a limit for which 0 means none.
func describeLimitChange[T int32 | float64](is, was T) string {
	format := func(limit T) string {
		if limit == 0 {
			return "none"
		}
		return fmt.Sprint(limit)
	}
	return format(is) + " instead of " + format(was)
}

func topicCauses(previous, topics []assign.Topic) (causes []events.Cause) {
	was := make(map[string]int32, len(previous))
	for _, t := range previous {
		was[t.Name] = t.Partitions
	}
	for _, t := range topics {
		// A newly subscribed topic is reported as a subscription change.
		if old, known := was[t.Name]; known && old != t.Partitions {
			causes = append(causes, events.Cause{Kind: events.CauseTopic, Topic: t.Name, Detail: fmt.Sprintf("%d partitions instead of %d", t.Partitions, old)})
		}
	}
	return causes
}
