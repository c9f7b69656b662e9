package group

import (
	"fmt"
	"slices"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/offsetslog"
)

// whyIncomplete returns the reason that a check must not rely on the partitions in a group's lag, or "".
//
// Healthy groups can have the same gaps. So without --strict, only a named group without any partition fails: a
// consumer group that is not stable, or a stopped streams group.
func (l *limits) whyIncomplete(g inspect.Group) string {
	if g.Lag == nil {
		return "" // each limit reports that
	}
	mayHideTopics := (isConsumerGroup(g) && !isStable(g)) || isStoppedStreamsGroup(g)
	isUnseen := mayHideTopics && len(g.Lag.Partitions) == 0
	failsByDefault := isUnseen && !l.allGroups
	isCheckedStrictly := l.strict && mayConsume(g)
	if !failsByDefault && !isCheckedStrictly {
		return ""
	}
	return gapIn(g)
}

// gapIn returns the reason that a group may consume a topic that its lag omits, or "".
func gapIn(g inspect.Group) string {
	isAccountedFor := map[string]bool{}
	for _, p := range g.Lag.Partitions {
		isAccountedFor[p.Topic] = true
	}
	hasAssignment := slices.ContainsFunc(g.Members, func(m inspect.Member) bool { return len(m.Assigned) > 0 })
	for _, m := range g.Members {
		switch {
		case m.Topics != nil:
		case !isStable(g):
			return "brokers do not report its topics until its rebalance ends"
		case m.Assigned == nil: // with a pattern, the assignment names the topics
			return fmt.Sprintf("the subscription of its member %q could not be read", m.ID)
		case !hasAssignment: // the group is stable while the coordinator resolves its pattern
			return "brokers do not report its topics until it is assigned partitions"
		}
		for _, topic := range m.Topics {
			if !isAccountedFor[topic] {
				return fmt.Sprintf("no partition of its topic %q was found; check that the topic exists, and that you have DESCRIBE on it", topic)
			}
		}
	}
	if len(g.Lag.Partitions) == 0 {
		return "it has neither assigned partitions nor committed offsets in any topic that you may describe"
	}
	return ""
}

func isStable(g inspect.Group) bool { return g.State != nil && *g.State == "Stable" }

// isConsumerGroup includes groups without a protocol type, whose consumers assign partitions themselves.
func isConsumerGroup(g inspect.Group) bool {
	return g.ProtocolType == nil || *g.ProtocolType == offsetslog.ProtocolConsumer
}

func isStoppedStreamsGroup(g inspect.Group) bool {
	return g.Type != nil && *g.Type == "streams" && len(g.Members) == 0
}

// mayConsume reports false for a group that only coordinates its members. Consumers can use any protocol type, so
// an unfamiliar one is ruled out only by a stable group without subscriptions.
func mayConsume(g inspect.Group) bool {
	isClassic := g.Type != nil && *g.Type == "classic"
	switch {
	case !isClassic, isConsumerGroup(g), len(g.Lag.Partitions) > 0:
		return true
	case *g.ProtocolType == offsetslog.ProtocolConnect, offsetslog.IsElection(*g.ProtocolType):
		return false
	}
	subscribes := func(m inspect.Member) bool { return m.Topics != nil }
	return !isStable(g) || slices.ContainsFunc(g.Members, subscribes)
}
