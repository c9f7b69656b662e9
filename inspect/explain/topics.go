package explain

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// detectSubscriptionChanges finds members that changed their subscription while they were in the group. It is
// ordinary that a member adds the group's retry topics.
func detectSubscriptionChanges(h *history, ordinary *finding) []*finding {
	verdict := newFinding(SubscriptionChanged, Certain, h.advise(adviceSubscribeAlike))
	involved := map[string]watch.MemberRef{}
	for _, r := range h.rebalances {
		membersBefore := byID(r.before)
		seen := map[string]bool{}
		changesRetries := false
		for _, m := range r.after.Members {
			previous, stayed := membersBefore[m.ID]
			if !stayed || previous.Topics == nil || m.Topics == nil || slices.Equal(previous.Topics, m.Topics) {
				continue
			}
			seen[m.ID] = true
			if slices.Equal(sourceTopics(h.group, previous.Topics), sourceTopics(h.group, m.Topics)) {
				changesRetries = true
				continue
			}
			verdict.claim(r)
			involved[m.ID] = m.MemberRef
			verdict.addEvidence(r.at, r.source, fmt.Sprintf("%s: %s now subscribes to %s instead of %s", generationOf(r), memberName(m.MemberRef), describeTopics(m.Topics), describeTopics(previous.Topics)))
		}
		for _, c := range r.causesOf("subscription") {
			if seen[c.Member] {
				continue
			}
			verdict.claim(r)
			ref := refIn(r.after, c.Member)
			involved[c.Member] = ref
			verdict.addEvidence(r.at, SourceMember, fmt.Sprintf("%s: the leader reports that %s changed its subscription", generationOf(r), memberName(ref)))
		}
		if changesRetries {
			ordinary.claim(r)
		}
	}
	if len(involved) == 0 {
		return nil
	}
	verdict.Members = sortedRefs(involved)
	verdict.Says = fmt.Sprintf("%s changed %s.", memberNames(verdict.Members), plural(len(involved), "its subscription", "their subscriptions"))
	return []*finding{verdict}
}

// sourceTopics returns a subscription without the group's retry topics.
func sourceTopics(group string, topics []string) []string {
	return slices.DeleteFunc(slices.Clone(topics), func(topic string) bool {
		_, isOwn := memberbytes.RetrySource(topic, group, topics)
		return isOwn
	})
}

func describeTopics(names []string) string {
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
	verdict := newFinding(PartitionsChanged, Certain, adviceExpectPartitions)
	for topic, sizes := range h.sizes {
		for i := 1; i < len(sizes); i++ {
			previous, current := sizes[i-1].Topic.Partitions, sizes[i].Topic.Partitions
			if previous == current {
				continue
			}
			verdict.addEvidence(sizes[i].At, sizes[i].Source, fmt.Sprintf("%s has %s; it had %d before", topic, countNoun(current, "partition"), previous))
			for _, r := range h.rebalances {
				// Clients refresh metadata every few minutes, so the rebalance may come
				// late.
				if r.at.After(sizes[i-1].At) && r.claimedBy == nil && r.isQuiet() {
					verdict.claim(r)
					verdict.addEvidence(r.at, r.source, generationOf(r)+" followed that change")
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
			verdict.claim(r)
			verdict.addEvidence(r.at, SourceMember, fmt.Sprintf("%s: the leader reports that %s has %s", generationOf(r), c.Topic, c.Detail))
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
			previous, known := whole[topic]
			if !known || size <= previous {
				continue
			}
			whole[topic] = size
			sizes := h.sizes[topic]
			isPolled := len(sizes) > 0 && !sizes[0].At.After(r.at)
			if isPolled || !r.isQuiet() || mayBeWithheld {
				continue // already covered, or inconclusive
			}
			verdict.Sure = Likely
			if i == 0 && mayFollowUnseen(h, r) {
				verdict.Sure = Possible
			}
			verdict.claim(r)
			verdict.addEvidence(r.at, r.source, fmt.Sprintf("%s: %s of %s are assigned; there were %d before", generationOf(r), countNoun(int(size), "partition"), topic, previous))
		}
	}
	if len(verdict.Evidence) == 0 {
		return nil
	}
	verdict.Says = "The partition count of a subscribed topic changed."
	if verdict.Explains == 0 {
		verdict.Sure = Possible
		verdict.Says = "The partition count of a subscribed topic changed, but no rebalance followed in the observed period."
	}
	return []*finding{verdict}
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
// partitions are contiguous from 0.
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
