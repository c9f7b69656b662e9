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

// keepConsumers removes the groups that have neither a committed offset nor an assignment for topic.
// The problems name the groups for which that could not be determined.
func (in *Inspector) keepConsumers(ctx context.Context, topic string, groups map[string]*Group) []Problem {
	l := &lagReader{in: in, groups: groups}
	stepCtx, cancel := rpc.Step(ctx, rpc.Half)
	l.readCommits(stepCtx)
	cancel()
	unread := l.errors // one per group
	l.errors = nil
	_, ids := l.topics()
	stepCtx, cancel = rpc.Step(ctx, rpc.Half)
	found := in.cluster.Leaders(stepCtx, []string{topic}, ids)
	cancel()
	l.nameTopics(found)
	if t := found.ByName[topic]; t != nil && t.Err != nil {
		l.errors = append(l.errors, rpc.TopicProblem(topic, t.Err))
	} else if found.Err != nil {
		l.errors = append(l.errors, problem.From(found.Err, topic, fmt.Sprintf("find the topic %q", topic), fmt.Sprintf("DESCRIBE on the topic %q", topic)))
	}
	alias := topic // assignments use the ID if the name is missing
	for id, name := range found.Names {
		if name == topic {
			alias = wire.TopicID(id)
		}
	}
	for _, name := range wire.SortedKeys(groups) {
		group := groups[name]
		if l.hasCommitted(name, topic) || slices.ContainsFunc(group.Members, func(m Member) bool { return isAssigned(m, topic, alias) }) {
			continue
		}
		delete(groups, name)
		consumes := cmp.Or(wire.OrEmpty(group.ProtocolType), wire.TypeConsumer) == wire.TypeConsumer
		if consumes && slices.ContainsFunc(group.Members, func(m Member) bool { return m.Assigned == nil }) {
			l.errors = append(l.errors, Problem{
				Code: CodeRebalancing, Target: name,
				Message: fmt.Sprintf("cannot determine whether the group %q consumes the topic %q: its coordinator reports no assignments during a rebalance; try again after the rebalance", name, topic),
			})
		}
	}
	unread = slices.DeleteFunc(unread, func(p Problem) bool { return groups[p.Target] != nil }) // matched by assignment
	return append(l.errors, unread...)
}

// hasCommitted reports whether a group has a committed offset for topic.
func (l *lagReader) hasCommitted(group, topic string) bool {
	commits := l.commits[group].Value
	if commits == nil {
		return false
	}
	for _, committed := range commits.ByName[topic] {
		if committed.Offset >= 0 || committed.Err != nil {
			return true
		}
	}
	return false
}

// isAssigned reports whether a member's current or target assignment includes the topic.
func isAssigned(m Member, names ...string) bool {
	of := func(tp TopicPartitions) bool { return slices.Contains(names, tp.Topic) && len(tp.Partitions) > 0 }
	return slices.ContainsFunc(m.Assigned, of) || slices.ContainsFunc(m.Target, of)
}
