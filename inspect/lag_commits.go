package inspect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
)

// commitsByGroup has the committed offsets of groups. Newer brokers identify topics only by ID, so call
// nameTopics before looking up a topic.
type commitsByGroup map[string]rpc.GroupResult[*rpc.GroupCommits]

// readCommits reads the committed offsets of groups. unread has one problem for each group whose
// offsets could not be read. Share groups use a separate API.
func (in *Inspector) readCommits(ctx context.Context, groups map[string]*Group) (c commitsByGroup, unread []Problem) {
	at := make(map[string]int32, len(groups))
	var share, others []string
	for _, name := range wire.SortedKeys(groups) {
		group := groups[name]
		if group.Coordinator != nil {
			at[name] = *group.Coordinator
		}
		if group.Type != nil && *group.Type == wire.TypeShare {
			share = append(share, name)
		} else {
			others = append(others, name)
		}
	}
	var ofShare commitsByGroup
	var wg sync.WaitGroup
	wg.Go(func() { ofShare = in.cluster.ShareStarts(ctx, share, at) })
	c = in.cluster.Commits(ctx, others, at)
	wg.Wait()
	maps.Copy(c, ofShare)
	for _, name := range wire.SortedKeys(groups) {
		if err := c[name].Err; err != nil {
			acl := fmt.Sprintf("DESCRIBE on the group %q", name)
			if errors.Is(err, kerr.TopicAuthorizationFailed) {
				acl = fmt.Sprintf("DESCRIBE on the topics of the group %q", name)
			}
			unread = append(unread, problem.From(err, name, fmt.Sprintf("read the committed offsets of the group %q", name), acl))
		}
	}
	return c, unread
}

// topics returns the topics with committed offsets, and the members' subscribed and assigned
// topics.
func (c commitsByGroup) topics(groups map[string]*Group) ([]string, map[[16]byte]bool) {
	names, ids := map[string]bool{}, map[[16]byte]bool{}
	for name, group := range groups {
		if commits := c[name].Value; commits != nil {
			for topic := range commits.ByName {
				names[topic] = true
			}
			for id := range commits.ByID {
				ids[id] = true
			}
		}
		for i := range group.Members {
			for _, topic := range group.Members[i].Topics {
				names[topic] = true
			}
			for _, tp := range group.Members[i].Assigned {
				names[tp.Topic] = true
			}
		}
	}
	return wire.SortedKeys(names), ids
}

// nameTopics resolves the topic IDs in the commits. Deleted topics are dropped, because they cannot
// have lag. If the lookup failed, the commits count as unknown.
func (c commitsByGroup) nameTopics(found rpc.LeaderLookup) {
	for group, commits := range c {
		if commits.Value == nil {
			continue
		}
		for id, of := range commits.Value.ByID {
			if name := found.Names[id]; name != "" {
				commits.Value.ByName[name] = of
			}
		}
		if len(commits.Value.ByID) > 0 && found.Err != nil && commits.Err == nil {
			commits.Err = found.Err
			c[group] = commits
		}
		commits.Value.ByID = nil
	}
}

// of returns a group's offsets by topic and partition, or nil if they are unknown.
func (c commitsByGroup) of(group string) map[string]map[int32]rpc.CommittedOffset {
	if commits := c[group].Value; commits != nil {
		return commits.ByName
	}
	return nil
}

// beforeStart returns the partitions with known bounds in which a group's commit is before the log start offset.
func (c commitsByGroup) beforeStart(group string, ends map[rpc.PartitionID]rpc.LogEnds) []rpc.PartitionID {
	var found []rpc.PartitionID
	for topic, partitions := range c.of(group) {
		for number, committed := range partitions {
			p := rpc.PartitionID{Topic: topic, Partition: number}
			isKnown := committed.Offset >= 0 && ends[p].End >= 0
			if isKnown && committed.Offset < ends[p].Start {
				found = append(found, p)
			}
		}
	}
	return found
}

// hasTopic reports whether a group has a committed offset for topic.
func (c commitsByGroup) hasTopic(group, topic string) bool {
	for _, committed := range c.of(group)[topic] {
		if mayBeCommitted(committed) {
			return true
		}
	}
	return false
}

// mayBeCommitted reports whether a partition has an offset, or an error that could hide one.
func mayBeCommitted(c rpc.CommittedOffset) bool { return c.Offset >= 0 || c.Err != nil }
