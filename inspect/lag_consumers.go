package inspect

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/offsetslog"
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
		countsAsSubscriber := details.WholeTopics && slices.Contains(m.Topics, topic)
		return countsAsSubscriber || isAssigned(m, aliases...)
	}
	for _, name := range wire.SortedKeys(groups) {
		group := groups[name]
		if commits.hasTopic(name, topic) || slices.ContainsFunc(group.Members, consumes) {
			continue
		}
		delete(groups, name)
		maySubscribe := slices.ContainsFunc(group.Members, func(m Member) bool { return hidesTopics(m) && !m.pattern.excludes(topic) })
		if why := whyUndetermined(group, details.WholeTopics && maySubscribe); why != "" {
			problems = append(problems, Problem{
				Code: CodeRebalancing, Target: name,
				Message: fmt.Sprintf("cannot determine whether the group %q consumes the topic %q: %s", name, topic, why),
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

// whyUndetermined returns the reason that a group may consume a topic that its description omits, or "".
func whyUndetermined(group *Group, wholeTopics bool) string {
	switch {
	case hasUnknownAssignments(group), wholeTopics && hasPendingTopics(group):
		return "its coordinator reports no assignments during a rebalance; try again after the rebalance"
	case wholeTopics && hasUnresolvedPattern(group):
		return "it subscribes by pattern, and has no assigned partitions; try again once it has some"
	}
	return ""
}

// hasUnknownAssignments reports whether a member may own partitions that the coordinator did not report.
// Groups of other protocols, such as Connect's, own none.
func hasUnknownAssignments(group *Group) bool {
	protocolType := cmp.Or(wire.OrEmpty(group.ProtocolType), wire.TypeConsumer)
	isUnknown := func(m Member) bool { return m.Assigned == nil }
	return protocolType == wire.TypeConsumer && slices.ContainsFunc(group.Members, isUnknown)
}

// hasPendingTopics reports whether a member's topics are unknown until a rebalance has computed the assignment.
// Consumers can use any protocol type, so only the types that are known to have no topics are ruled out.
func hasPendingTopics(group *Group) bool {
	protocolType := wire.OrEmpty(group.ProtocolType)
	if protocolType == offsetslog.ProtocolConnect || offsetslog.IsElection(protocolType) {
		return false
	}
	isPending := slices.Contains([]string{"PreparingRebalance", "CompletingRebalance", "Assigning"}, wire.OrEmpty(group.State))
	return isPending && slices.ContainsFunc(group.Members, hidesTopics)
}

// hasUnresolvedPattern reports whether a KIP-848 group subscribes by pattern, and has no assignment. The coordinator
// resolves patterns asynchronously, and the group is stable meanwhile.
func hasUnresolvedPattern(group *Group) bool {
	usesPattern := wire.OrEmpty(group.Type) == wire.TypeConsumer && slices.ContainsFunc(group.Members, hidesTopics)
	hasAssignment := func(m Member) bool { return len(m.Assigned)+len(m.Target) > 0 }
	return usesPattern && !slices.ContainsFunc(group.Members, hasAssignment)
}

func hidesTopics(m Member) bool { return m.Topics == nil }

// isAssigned reports whether a member's current or target assignment includes the topic.
func isAssigned(m Member, names ...string) bool {
	of := func(tp TopicPartitions) bool { return slices.Contains(names, tp.Topic) && len(tp.Partitions) > 0 }
	return slices.ContainsFunc(m.Assigned, of) || slices.ContainsFunc(m.Target, of)
}

// A patternSubscription is a KIP-848 subscription with a regular expression, which can also name topics.
type patternSubscription struct {
	expression string
	named      []string
}

// excludes reports whether the subscription is known not to cover a topic. Brokers match whole names, with the
// RE2 syntax of package regexp. The receiver may be nil.
func (s *patternSubscription) excludes(topic string) bool {
	if s == nil || slices.Contains(s.named, topic) {
		return false
	}
	isMatch, err := regexp.MatchString("^(?:"+s.expression+")$", topic)
	return err == nil && !isMatch
}
