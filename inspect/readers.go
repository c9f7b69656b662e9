package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/groupkit/groupkit/inspect/internal/ask"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
)

// keepReaders removes the groups that do not read a topic: those that committed no offset of
// it and have no member that is assigned it. The problems say which groups may read it too.
func (in *Inspector) keepReaders(ctx context.Context, topic string, groups map[string]*Group) []Problem {
	l := &lagOf{in: in, groups: groups}
	once, cancel := ask.Step(ctx, 0.6)
	l.readCommits(once)
	cancel()
	unread := l.errors // each about one group
	l.errors = nil
	_, ids := l.topics()
	once, cancel = ask.Step(ctx, 0.5)
	found := in.cluster.Leaders(once, []string{topic}, ids)
	cancel()
	l.nameTopics(found)
	if t := found.ByName[topic]; t != nil && t.Err != nil {
		l.errors = append(l.errors, ask.TopicProblem(topic, t.Err))
	} else if found.Err != nil {
		l.errors = append(l.errors, problem.From(found.Err, topic, fmt.Sprintf("find the topic %q", topic), fmt.Sprintf("DESCRIBE on the topic %q", topic)))
	}
	alsoCalled := topic // members' topics without a name are called by their ID
	for id, name := range found.Names {
		if name == topic {
			alsoCalled = wire.TopicID(id)
		}
	}
	for _, name := range wire.SortedKeys(groups) {
		group := groups[name]
		if l.hasCommitted(name, topic) || slices.ContainsFunc(group.Members, func(m Member) bool { return isAssigned(m, topic, alsoCalled) }) {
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
	unread = slices.DeleteFunc(unread, func(p Problem) bool { return groups[p.Target] != nil }) // known by its members
	return append(l.errors, unread...)
}

// hasCommitted reports whether a group committed an offset of a topic.
func (l *lagOf) hasCommitted(group, topic string) bool {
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

// isAssigned reports whether a member has partitions of a topic, or will with its next heartbeat.
func isAssigned(m Member, names ...string) bool {
	of := func(tp TopicPartitions) bool { return slices.Contains(names, tp.Topic) && len(tp.Partitions) > 0 }
	return slices.ContainsFunc(m.Assigned, of) || slices.ContainsFunc(m.Target, of)
}
