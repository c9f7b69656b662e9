package planner

import (
	"slices"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/kgox"
)

// incompleteTopics returns the topics that do not exist yet, or in which a hard rule leaves partitions unowned. It
// reads the assignment, because Plan.Unmet is empty if the rule has failed.
func (r *Rebalance) incompleteTopics() (list []assign.Topic) {
	if !r.rule.isSet() {
		return nil
	}
	assigned := make(map[string]int32, len(r.group.Topics))
	for _, owned := range r.target.Assignment {
		for _, tp := range owned {
			assigned[tp.Topic] += int32(len(tp.Partitions))
		}
	}
	for _, t := range r.group.Topics {
		if assigned[t.Name] < t.Partitions || t.Partitions == 0 {
			list = append(list, t)
		}
	}
	return list
}

// strandedRetries returns groupmeta.Announcement.Stranded. It omits the retry topics of a source without owners, to which
// nobody writes, so that absent tenants do not fill the list.
func (r *Rebalance) strandedRetries() []string {
	if !r.rule.isSet() {
		return nil
	}
	names := []string{}
	retries := slices.DeleteFunc(r.incompleteTopics(), func(t assign.Topic) bool { return t.Source == "" })
	if len(retries) == 0 {
		return names
	}
	current, next := r.group.Ownership().Owners(), r.target.Assignment.Owners()
	for _, t := range retries {
		if len(current[t.Source]) > 0 || len(next[t.Source]) > 0 {
			names = append(names, t.Name)
		}
	}
	return names
}

// Unowned returns the partitions that a hard rule leaves unowned in the leader's own topics, without retry and replay
// topics. It omits those that somebody may commit in this generation: a member that revokes them, or a live reset.
func (r *Rebalance) Unowned() (parts []kgox.TopicPartition) {
	topics := r.incompleteTopics()
	if len(topics) == 0 || r.pause.active() {
		return nil
	}
	leader := slices.IndexFunc(r.group.Members, func(m assign.Member) bool { return m.Leader })
	if leader < 0 { // its metadata is unreadable
		return nil
	}
	current, next := r.group.Ownership().Owners(), r.target.Assignment.Owners()
	for _, t := range topics {
		if t.Source != "" || !slices.Contains(r.group.Members[leader].Topics, t.Name) {
			continue
		}
		for p := range t.Partitions {
			if current[t.Name][p] == "" && next[t.Name][p] == "" {
				parts = append(parts, kgox.TP(t.Name, p))
			}
		}
	}
	return parts
}
