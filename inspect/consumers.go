package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
)

// keepConsumers removes the groups that have neither a committed offset nor an assignment for details.Topic.
// The problems name the groups for which that could not be determined.
func (in *Inspector) keepConsumers(ctx context.Context, details GroupDetails, groups map[string]*Group) []Problem {
	topic := details.Topic
	stepCtx, cancel := rpc.Step(ctx, rpc.Half)
	commits, unread := in.readCommits(stepCtx, groups)
	cancel()

	// Commits and assignments may have only the topic's ID.
	_, ids := commits.topics(groups)
	stepCtx, cancel = rpc.Step(ctx, rpc.Half)
	found := in.cluster.Leaders(stepCtx, []string{topic}, ids)
	cancel()
	commits.nameTopics(found)
	aliases := topicAliases(topic, found)

	var problems []Problem
	if t := found.ByName[topic]; t != nil && t.Err != nil {
		problems = append(problems, rpc.TopicProblem(topic, t.Err))
	} else if found.Err != nil {
		problems = append(problems, problem.From(found.Err, topic, fmt.Sprintf("find the topic %q", topic), fmt.Sprintf("DESCRIBE on the topic %q", topic)))
	}
	consumes := func(m Member) bool {
		return isAssigned(m, aliases...) || details.WholeTopics && slices.Contains(m.Topics, topic)
	}
	for _, name := range wire.SortedKeys(groups) {
		group := groups[name]
		if commits.hasTopic(name, topic) || slices.ContainsFunc(group.Members, consumes) {
			continue
		}
		delete(groups, name)
		if hasUnknownAssignments(group) || details.WholeTopics && hasPendingPattern(group) {
			problems = append(problems, Problem{
				Code: CodeRebalancing, Target: name,
				Message: fmt.Sprintf("cannot determine whether the group %q consumes the topic %q: its coordinator reports no assignments during a rebalance; try again after the rebalance", name, topic),
			})
		}
	}

	// Unread commits leave no doubt about a group that was kept for its assignments.
	isKept := func(p Problem) bool { return groups[p.Target] != nil }
	unread = slices.DeleteFunc(unread, isKept)
	return append(problems, unread...)
}

// topicAliases returns the topic's name, and the ID that assignments use if the name is missing.
func topicAliases(topic string, found rpc.LeaderLookup) []string {
	for id, name := range found.Names {
		if name == topic {
			return []string{topic, wire.TopicID(id)}
		}
	}
	return []string{topic}
}

// hasUnknownAssignments reports whether a member may own partitions that the coordinator did not report.
// Groups of other protocols, such as Connect's, own none.
func hasUnknownAssignments(group *Group) bool {
	protocolType := cmp.Or(wire.OrEmpty(group.ProtocolType), wire.TypeConsumer)
	isUnknown := func(m Member) bool { return m.Assigned == nil }
	return protocolType == wire.TypeConsumer && slices.ContainsFunc(group.Members, isUnknown)
}

// hasPendingPattern reports whether a member subscribes by pattern, and the coordinator has yet to assign the
// matching topics.
func hasPendingPattern(group *Group) bool {
	usesPattern := func(m Member) bool { return m.Topics == nil }
	return wire.OrEmpty(group.State) == "Assigning" && slices.ContainsFunc(group.Members, usesPattern)
}

// isAssigned reports whether a member's current or target assignment includes the topic.
func isAssigned(m Member, names ...string) bool {
	of := func(tp TopicPartitions) bool { return slices.Contains(names, tp.Topic) && len(tp.Partitions) > 0 }
	return slices.ContainsFunc(m.Assigned, of) || slices.ContainsFunc(m.Target, of)
}
