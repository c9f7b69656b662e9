package explain

import (
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// unowned finds the periods in which partitions were unassigned, had a dead
// owner, or were revoked for an eager rebalance.
func (b timelineBuilder) unowned(t *Timeline, states []state, memberships []*membership) []Unowned {
	counts := countOwned(states)
	cuts := []time.Time{t.From, t.To}
	for _, s := range states {
		cuts = append(cuts, s.at)
	}
	pauses := b.eagerPauses(t.To)
	for _, s := range pauses {
		cuts = append(cuts, s.From, s.To)
	}
	var dying []*membership // members that held partitions after their last sign of life
	for _, l := range memberships {
		if l.lastAlive.Before(l.To) {
			dying = append(dying, l)
			cuts = append(cuts, l.lastAlive)
		}
	}
	slices.SortFunc(cuts, time.Time.Compare)
	var all []Unowned
	now := -1 // index in states
	for i, from := range cuts[:len(cuts)-1] {
		to := cuts[i+1]
		for now+1 < len(states) && !states[now+1].at.After(from) {
			now++
		}
		if now < 0 || !from.Before(to) || from.Before(t.From) || to.After(t.To) {
			continue
		}
		u := Unowned{t.clip(from, to), counts[now].unowned, counts[now].all}
		for _, l := range dying {
			if !from.Before(l.lastAlive) && from.Before(l.To) {
				u.Partitions += hadAt(l, from)
			}
		}
		if slices.ContainsFunc(pauses, func(s Span) bool { return !from.Before(s.From) && from.Before(s.To) }) {
			u.Partitions = u.Of
		}
		u.Partitions = min(u.Partitions, u.Of)
		if n := len(all); n > 0 && all[n-1].To.Equal(u.From) && all[n-1].Partitions == u.Partitions && all[n-1].Of == u.Of {
			all[n-1].To = u.To
		} else if u.Partitions > 0 {
			all = append(all, u)
		}
	}
	return all
}

// eagerPauses returns the periods in which an eager group was rebalancing.
func (b timelineBuilder) eagerPauses(end time.Time) []Span {
	var all []Span
	isEagerGroup := func(g *watch.Group) bool { return g != nil && g.Assignor != nil && isEager(*g.Assignor) }
	for _, r := range b.rebalances {
		from := r.waitedOr(r.at)
		if planned := r.at.Add(-r.assignTime); planned.Before(from) {
			from = planned
		}
		if len(r.before.Members) > 0 && from.Before(r.at) && isEagerGroup(&r.before) {
			all = append(all, Span{from, r.at})
		}
	}
	if n := len(b.waits); n > 0 && !b.waits[n-1].over && isEagerGroup(b.waits[n-1].before) {
		all = append(all, Span{b.waits[n-1].from, end})
	}
	return all
}

func hadAt(l *membership, at time.Time) int {
	for _, had := range l.had {
		if !at.Before(had.From) && at.Before(had.To) {
			return countPartitions(had.Partitions)
		}
	}
	return 0
}

func countPartitions(topics []watch.TopicPartitions) int {
	n := 0
	for _, t := range topics {
		n += len(t.Partitions)
	}
	return n
}

// owned counts a group's partitions, and the unassigned ones among them.
type owned struct{ all, unowned int }

// countOwned counts, for each state, the previously assigned partitions and
// those now without an owner. It forgets a topic once the members stop
// subscribing to it.
func countOwned(states []state) []owned {
	counts := make([]owned, len(states))
	known := map[string]map[int32]bool{} // by topic
	for i, s := range states {
		subscribed := map[string]bool{}
		has := 0
		isUnknown := len(s.members) == 0 // subscriptions are unknown
		for _, m := range s.members {
			isUnknown = isUnknown || m.Topics == nil
			for _, topic := range m.Topics {
				subscribed[topic] = true
			}
			for _, topic := range m.Assigned {
				subscribed[topic.Topic] = true
				if known[topic.Topic] == nil {
					known[topic.Topic] = map[int32]bool{}
				}
				for _, p := range topic.Partitions {
					known[topic.Topic][p] = true
				}
				has += len(topic.Partitions)
			}
		}
		for topic, partitions := range known {
			if !isUnknown && !subscribed[topic] {
				delete(known, topic)
				continue
			}
			counts[i].all += len(partitions)
		}
		counts[i].unowned = max(0, counts[i].all-has)
	}
	return counts
}
