package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/groupkit/groupkit/inspect/watch"
)

// loadReason begins the reason that a leader logs for a rebalance by member.Config.AutoBalance.
const loadReason = "AutoBalance:"

// isForLoad reports whether AutoBalance triggered r, according to the leader's metadata or log. If members
// also joined or left, they are the cause.
func (r *rebalance) isForLoad() bool {
	return r.isQuiet() && (r.loadBalancer() != nil ||
		slices.ContainsFunc(r.causes, func(c MemberEventCause) bool { return c.Kind == "forced" && strings.HasPrefix(c.Detail, loadReason) }))
}

// loadBalancer returns the member whose count of load rebalances rose in r, or nil.
func (r *rebalance) loadBalancer() *watch.Member {
	for i := range r.after.Members {
		m := &r.after.Members[i]
		if m.LoadRebalances == 0 {
			continue
		}
		// Without topics, the earlier metadata is unknown, and so is the earlier count.
		if was := r.was(m.ID); was != nil && was.Topics != nil && m.LoadRebalances > was.LoadRebalances {
			return m
		}
	}
	return nil
}

// describeForLoad describes a rebalance that has a loadBalancer.
func (r *rebalance) describeForLoad() string {
	text := "the same members; AutoBalance on " + named(r.loadBalancer().MemberRef) + " triggered it"
	var relieved []watch.MemberRef
	for _, m := range r.before.Members {
		if is := r.is(m.ID); is != nil && is.Assigned != nil && losesPartitions(m, *is) {
			relieved = append(relieved, m.MemberRef)
		}
	}
	if len(relieved) == 0 { // they move after a warm-up
		return text
	}
	return fmt.Sprintf("%s, and took partitions from %s", text, namedAll(relieved))
}

func losesPartitions(was, is watch.Member) bool {
	kept := map[partition]bool{}
	for _, tp := range is.Assigned {
		for _, p := range tp.Partitions {
			kept[partition{tp.Topic, p}] = true
		}
	}
	return slices.ContainsFunc(was.Assigned, func(tp watch.TopicPartitions) bool {
		return slices.ContainsFunc(tp.Partitions, func(p int32) bool { return !kept[partition{tp.Topic, p}] })
	})
}
