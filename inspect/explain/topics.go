package explain

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/groupkit/groupkit/inspect/watch"
)

// detectSubscriptionChanges finds members that changed their subscription while they were in the group.
func detectSubscriptionChanges(h *history) []*finding {
	v := find(SubscriptionChanged, Certain, h.advise(doSubscribeAlike))
	involved := map[string]watch.MemberRef{}
	for _, r := range h.rebalances {
		were := byID(r.before)
		seen := map[string]bool{}
		for _, m := range r.after.Members {
			was, stayed := were[m.ID]
			if !stayed || was.Topics == nil || m.Topics == nil || slices.Equal(was.Topics, m.Topics) {
				continue
			}
			v.claim(r)
			involved[m.ID] = m.MemberRef
			seen[m.ID] = true
			v.quote(r.at, r.source, fmt.Sprintf("%s: %s now subscribes to %s instead of %s", generationOf(r), named(m.MemberRef), topics(m.Topics), topics(was.Topics)))
		}
		for _, c := range r.causesOf("subscription") {
			if seen[c.Member] {
				continue
			}
			v.claim(r)
			ref := refIn(r.after, c.Member)
			involved[c.Member] = ref
			v.quote(r.at, SourceMember, fmt.Sprintf("%s: the leader reports that %s changed its subscription", generationOf(r), named(ref)))
		}
	}
	if len(involved) == 0 {
		return nil
	}
	v.Members = sortedRefs(involved)
	v.Says = fmt.Sprintf("%s changed %s.", namedAll(v.Members), plural(len(involved), "its subscription", "their subscriptions"))
	return []*finding{v}
}

func topics(names []string) string {
	const limit = 3
	if len(names) > limit {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:limit], ", "), len(names)-limit)
	}
	if len(names) == 0 {
		return "nothing"
	}
	return strings.Join(names, ", ")
}

// detectPartitionChanges finds topics whose partition count changed.
func detectPartitionChanges(h *history) []*finding {
	v := find(PartitionsChanged, Certain, doExpectPartitions)
	for topic, sizes := range h.sizes {
		for i := 1; i < len(sizes); i++ {
			was, is := sizes[i-1].Topic.Partitions, sizes[i].Topic.Partitions
			if was == is {
				continue
			}
			v.quote(sizes[i].At, sizes[i].Source, fmt.Sprintf("%s has %s; it had %d before", topic, many(is, "partition"), was))
			for _, r := range h.rebalances {
				// Clients refresh metadata every few minutes, so the rebalance may come
				// late.
				if r.at.After(sizes[i-1].At) && r.by == nil && r.isQuiet() {
					v.claim(r)
					v.quote(r.at, r.source, generationOf(r)+" followed that change")
					break
				}
			}
		}
	}
	for _, r := range h.rebalances {
		for _, c := range r.causesOf("topic") {
			if len(h.sizes[c.Topic]) > 1 {
				continue // already covered by the topic's own observations
			}
			v.claim(r)
			v.quote(r.at, SourceMember, fmt.Sprintf("%s: the leader reports that %s has %s", generationOf(r), c.Topic, c.Detail))
		}
	}
	whole := map[string]int32{} // highest partition count inferred from assignments, by topic
	for i, r := range h.rebalances {
		// More assigned partitions prove nothing if a cooperative group had
		// withheld some, or if a new member is the first to subscribe.
		mayBeWithheld := i > 0 && r.at.Sub(h.rebalances[i-1].at) < followWithin
		for topic, size := range wholeTopics(r.before) {
			whole[topic] = max(whole[topic], size)
		}
		for topic, size := range wholeTopics(r.after) {
			was, known := whole[topic]
			if !known || size <= was {
				continue
			}
			whole[topic] = size
			sizes := h.sizes[topic]
			isPolled := len(sizes) > 0 && !sizes[0].At.After(r.at)
			if isPolled || !r.isQuiet() || mayBeWithheld {
				continue // already covered, or inconclusive
			}
			v.Sure = Likely
			if i == 0 && mayFollowUnseen(h, r) {
				v.Sure = Possible
			}
			v.claim(r)
			v.quote(r.at, r.source, fmt.Sprintf("%s: %s of %s are assigned; there were %d before", generationOf(r), many(int(size), "partition"), topic, was))
		}
	}
	if len(v.Evidence) == 0 {
		return nil
	}
	v.Says = "The partition count of a subscribed topic changed."
	if v.Explains == 0 {
		v.Sure = Possible
		v.Says = "The partition count of a subscribed topic changed, but no rebalance followed in the observed period."
	}
	return []*finding{v}
}

// mayFollowUnseen reports whether the first observed rebalance may be the
// second phase of a cooperative one.
func mayFollowUnseen(h *history, r *rebalance) bool {
	since := r.beforeAt
	if since.IsZero() && len(h.polls) > 0 {
		since = h.polls[0].At // the first phase may have ended just then
	}
	return r.before.Assignor != nil && !isEager(*r.before.Assignor) && r.at.Sub(since) < followWithin
}

// wholeTopics returns the partition count of each topic whose assigned
// detectPartitionChanges are contiguous from 0.
func wholeTopics(g watch.Group) map[string]int32 {
	seen := map[string]map[int32]bool{}
	for _, m := range g.Members {
		for _, t := range m.Assigned {
			if seen[t.Topic] == nil {
				seen[t.Topic] = map[int32]bool{}
			}
			for _, p := range t.Partitions {
				seen[t.Topic][p] = true
			}
		}
	}
	whole := map[string]int32{}
	for topic, partitions := range seen {
		if n := int32(len(partitions)); n > 0 && slices.Max(slices.Collect(maps.Keys(partitions))) == n-1 {
			whole[topic] = n
		}
	}
	return whole
}
