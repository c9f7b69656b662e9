package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// loadReason begins the reason that a leader logs for a rebalance by member.Config.AutoBalance.
const loadReason = "AutoBalance:"

// postponedReason is the reason that a leader logs when it makes moves that a move limit postponed.
const postponedReason = "making postponed partition moves"

func (c MemberEventCause) isForLoad() bool {
	return c.Kind == "forced" && (strings.HasPrefix(c.Detail, loadReason) || strings.Contains(c.Detail, postponedReason))
}

// isForLoad reports whether AutoBalance or a move limit triggered r, according to the leader's metadata
// or log. If members also joined or left, they are the cause.
func (r *rebalance) isForLoad() bool {
	return r.isQuiet() && (r.loadBalancer() != nil || slices.ContainsFunc(r.causes, MemberEventCause.isForLoad))
}

// loadBalancer returns the member whose count of load rebalances rose in r, or nil.
func (r *rebalance) loadBalancer() *watch.Member {
	for i := range r.after.Members {
		m := &r.after.Members[i]
		if m.LoadRebalances == 0 {
			continue
		}
		// Without topics, the earlier metadata is unknown, and so is the earlier count.
		if previous := r.memberBefore(m.ID); previous != nil && previous.Topics != nil && m.LoadRebalances > previous.LoadRebalances {
			return m
		}
	}
	return nil
}

// describeForLoad describes a rebalance that has a loadBalancer.
func (r *rebalance) describeForLoad() string {
	text := "the same members; AutoBalance or a move limit on " + memberName(r.loadBalancer().MemberRef) + " triggered it"
	var relieved []watch.MemberRef
	for _, m := range r.before.Members {
		if current := r.memberAfter(m.ID); current != nil && current.Assigned != nil && losesPartitions(m, *current) {
			relieved = append(relieved, m.MemberRef)
		}
	}
	if len(relieved) == 0 { // they move after a warm-up
		return text
	}
	return fmt.Sprintf("%s, and took partitions from %s", text, memberNames(relieved))
}

func losesPartitions(previous, current watch.Member) bool {
	kept := map[topicpart.ID]bool{}
	for _, tp := range current.Assigned {
		for _, p := range tp.Partitions {
			kept[topicpart.Of(tp.Topic, p)] = true
		}
	}
	return slices.ContainsFunc(previous.Assigned, func(tp watch.TopicPartitions) bool {
		return slices.ContainsFunc(tp.Partitions, func(p int32) bool { return !kept[topicpart.Of(tp.Topic, p)] })
	})
}
