package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/poll"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/offsetslog"
	"github.com/groupkit/groupkit/inspect/watch"
)

// described is the result of describing one group as one type.
type described struct {
	name     string
	group    *Group
	warnings []Problem
	// metadata has the decoded metadata of a classic group's members, in response order. It is empty
	// unless the group is stable.
	metadata []memberMetadata
	// err is kerr.GroupIDNotFound if no group of this type has the name, and
	// kerr.UnsupportedVersion if the broker does not support the type.
	err error
}

// memberMetadata is a classic member's metadata and assignment, with any decoding error.
type memberMetadata struct {
	offsetslog.ClassicMember
	err error
}

func readDescriptions(resp kmsg.Response, node int32) []described {
	switch resp := resp.(type) {
	case *kmsg.DescribeGroupsResponse:
		return classicGroups(resp, node)
	case *kmsg.ConsumerGroupDescribeResponse:
		return consumerGroups(resp, node)
	case *kmsg.ShareGroupDescribeResponse:
		return shareGroups(resp, node)
	case *kmsg.StreamsGroupDescribeResponse:
		return streamsGroups(resp, node)
	}
	return nil
}

// describeAs describes groups as the given type. The result has an entry for every group.
func (in *Inspector) describeAs(ctx context.Context, groupType string, groups []string, at map[string]int32) map[string]described {
	results := rpc.Coordinators(ctx, in.cluster, groups, at, func(ctx context.Context, node int32, batch []string) (map[string]rpc.GroupResult[described], error) {
		req := rpc.DescribeRequest(groupType, batch)
		resp, err := rpc.One[kmsg.Response](ctx, in.cluster, node, req)
		if err = in.cluster.UnsupportedAs(ctx, node, req.Key(), err); err != nil {
			return nil, err
		}
		byGroup := make(map[string]rpc.GroupResult[described], len(batch))
		for _, d := range readDescriptions(resp, node) {
			byGroup[d.name] = rpc.GroupResult[described]{Value: d, Err: d.err}
		}
		return byGroup, nil
	})
	all := make(map[string]described, len(groups))
	for _, group := range groups {
		d := results[group].Value
		d.name, d.err = group, results[group].Err
		all[group] = d
	}
	return all
}

const (
	stateDead   = "Dead"
	stateEmpty  = "Empty"
	stateStable = "Stable"
)

func classicGroups(resp *kmsg.DescribeGroupsResponse, node int32) []described {
	all := make([]described, 0, len(resp.Groups))
	for _, g := range resp.Groups {
		d := described{name: g.Group, err: kerr.ErrorForCode(g.ErrorCode)}
		switch {
		case d.err == nil && g.State == stateDead:
			// Before v6 (KIP-1043), "Dead" means that the group is absent or has another type.
			d.err = kerr.GroupIDNotFound
		case d.err == nil:
			d = classicGroup(g, node)
		}
		all = append(all, d)
	}
	return all
}

func classicGroup(g kmsg.DescribeGroupsResponseGroup, coordinator int32) described {
	groupType := wire.TypeClassic
	group := &Group{
		Group:        g.Group,
		Type:         &groupType,
		State:        wire.NonEmpty(g.State),
		ProtocolType: wire.NonEmpty(g.ProtocolType),
		Assignor:     wire.NonEmpty(g.Protocol),
		Coordinator:  wire.Known(coordinator),
		Members:      make([]Member, 0, len(g.Members)),
	}
	d := described{name: g.Group, group: group}
	var verdict offsetslog.VerdictReader
	for _, m := range g.Members {
		member := Member{ID: m.MemberID, Instance: m.InstanceID, ClientID: m.ClientID, Host: m.ClientHost}
		// Coordinators return member metadata only while the group is stable.
		if g.State == stateStable {
			decoded, err := offsetslog.ReadMember(g.ProtocolType, g.Protocol, m.ProtocolMetadata, m.MemberAssignment)
			member.Topics = decoded.Topics
			member.Owned = decoded.Owned
			member.Assigned = decoded.Assigned
			member.WarmUps = decoded.WarmUps
			member.Rack = decoded.Rack
			member.Traits = decoded.Traits
			member.Data = decoded.Data
			member.Candidacy = decoded.Candidacy
			d.metadata = append(d.metadata, memberMetadata{decoded, err})
			if offsetslog.IsElection(g.ProtocolType) {
				// A member with unreadable metadata gets an empty assignment, so keep the first
				// error.
				err = cmp.Or(err, verdict.Read(m.MemberAssignment))
			}
			if err != nil {
				d.warnings = append(d.warnings, Problem{
					Code: CodeMemberUnreadable, Target: g.Group, Cause: err,
					Message: fmt.Sprintf("cannot decode the metadata or assignment of member %q of the group %q: %v", m.MemberID, g.Group, err),
				})
			}
		}
		group.Members = append(group.Members, member)
	}
	if offsetslog.IsElection(g.ProtocolType) && len(g.Members) > 0 {
		group.Elected = verdict.Elected()
		if p := verdict.Problem(g.Group, g.State == stateStable); p != nil {
			d.warnings = append(d.warnings, *p)
		}
	}
	return d
}

// consumerGroups converts consumer groups (KIP-848).
func consumerGroups(resp *kmsg.ConsumerGroupDescribeResponse, node int32) []described {
	all := make([]described, 0, len(resp.Groups))
	for _, g := range resp.Groups {
		d := described{name: g.Group, err: kerr.ErrorForCode(g.ErrorCode)}
		if d.err == nil {
			d.group, d.warnings = consumerGroup(g, node)
		}
		all = append(all, d)
	}
	return all
}

func consumerGroup(g kmsg.ConsumerGroupDescribeResponseGroup, coordinator int32) (*Group, []Problem) {
	groupType, protocolType := wire.TypeConsumer, "consumer"
	group := &Group{
		Group:        g.Group,
		Type:         &groupType,
		State:        wire.NonEmpty(g.State),
		ProtocolType: &protocolType,
		Assignor:     wire.NonEmpty(g.AssignorName),
		Generation:   wire.Known(g.Epoch),
		Epoch:        wire.Known(g.Epoch),
		TargetEpoch:  wire.Known(g.AssignmentEpoch),
		Coordinator:  wire.Known(coordinator),
		Members:      make([]Member, 0, len(g.Members)),
	}
	var warnings []Problem
	for _, m := range g.Members {
		member := Member{
			ID: m.MemberID, Instance: m.InstanceID, ClientID: m.ClientID, Host: m.ClientHost,
			Rack: wire.NilIfEmpty(m.RackID), Leader: new(false), Epoch: wire.Known(m.MemberEpoch),
			Assigned: assignedFrom(m.Assignment), Target: assignedFrom(m.TargetAssignment),
		}
		member.Owned = member.Assigned
		if m.MemberType >= 0 { // sent since v1
			member.Classic = new(m.MemberType == 0)
		}
		if pattern := m.SubscribedTopicRegex; pattern != nil && *pattern != "" {
			member.pattern = &patternSubscription{expression: *pattern, named: m.SubscribedTopics}
			warnings = append(warnings, Problem{
				Code: CodeSubscribedByPattern, Target: g.Group,
				Message: fmt.Sprintf("member %q of the group %q subscribes with the pattern %q; the broker does not report the matching topics", m.MemberID, g.Group, *pattern),
			})
		} else {
			member.Topics = wire.SortedTopics(m.SubscribedTopics)
		}
		group.Members = append(group.Members, member)
	}
	return group, warnings
}

func assignedFrom(a kmsg.Assignment) []TopicPartitions {
	assigned := make(wire.Partitions, len(a.TopicPartitions))
	for _, tp := range a.TopicPartitions {
		name := tp.Topic
		if name == "" {
			name = wire.TopicID(tp.TopicID) // Kafka sends both, but other servers may not
		}
		assigned.Add(name, tp.Partitions...)
	}
	return assigned.Sorted()
}

// shareGroups converts share groups (KIP-932).
func shareGroups(resp *kmsg.ShareGroupDescribeResponse, node int32) []described {
	all := make([]described, 0, len(resp.Groups))
	for _, g := range resp.Groups {
		d := described{name: g.GroupID, err: kerr.ErrorForCode(g.ErrorCode)}
		if d.err == nil {
			d.group = shareGroup(g, node)
		}
		all = append(all, d)
	}
	return all
}

func shareGroup(g kmsg.ShareGroupDescribeResponseGroup, coordinator int32) *Group {
	groupType, protocolType := wire.TypeShare, "share"
	group := &Group{
		Group:        g.GroupID,
		Type:         &groupType,
		State:        wire.NonEmpty(g.GroupState),
		ProtocolType: &protocolType,
		Assignor:     wire.NonEmpty(g.Assignor),
		Generation:   wire.Known(g.GroupEpoch),
		Epoch:        wire.Known(g.GroupEpoch),
		TargetEpoch:  wire.Known(g.AssignmentEpoch),
		Coordinator:  wire.Known(coordinator),
		Members:      make([]Member, 0, len(g.Members)),
	}
	for _, m := range g.Members {
		assigned := make(wire.Partitions, len(m.Assignment.TopicPartitions))
		for _, tp := range m.Assignment.TopicPartitions {
			assigned.Add(tp.Topic, tp.Partitions...)
		}
		group.Members = append(group.Members, Member{
			ID: m.MemberID, ClientID: m.ClientID, Host: m.ClientHost,
			Rack: wire.NilIfEmpty(m.RackID), Leader: new(false), Epoch: wire.Known(m.MemberEpoch),
			Topics:   wire.SortedTopics(m.SubscribedTopicNames),
			Assigned: assigned.Sorted(),
		})
	}
	return group
}

// streamsGroups converts streams groups (KIP-1071).
func streamsGroups(resp *kmsg.StreamsGroupDescribeResponse, node int32) []described {
	all := make([]described, 0, len(resp.Groups))
	for _, g := range resp.Groups {
		d := described{name: g.Group, err: kerr.ErrorForCode(g.ErrorCode)}
		if d.err == nil {
			d.group = streamsGroup(g, node)
		}
		all = append(all, d)
	}
	return all
}

func streamsGroup(g kmsg.StreamsGroupDescribeResponseGroup, coordinator int32) *Group {
	groupType, protocolType := wire.TypeStreams, "streams"
	group := &Group{
		Group:        g.Group,
		Type:         &groupType,
		State:        wire.NonEmpty(g.State),
		ProtocolType: &protocolType,
		Generation:   wire.Known(g.Epoch),
		Epoch:        wire.Known(g.Epoch),
		TargetEpoch:  wire.Known(g.AssignmentEpoch),
		Coordinator:  wire.Known(coordinator),
		Members:      make([]Member, 0, len(g.Members)),
	}
	if g.AssignorName != nil {
		group.Assignor = wire.NonEmpty(*g.AssignorName)
	}
	sources := sourceTopics(g.Topology)
	for _, m := range g.Members {
		member := Member{
			ID: m.MemberID, Instance: m.InstanceID, ClientID: m.ClientID, Host: m.ClientHost,
			Rack: wire.NilIfEmpty(m.RackID), Leader: new(false), Epoch: wire.Known(m.MemberEpoch), Classic: new(m.IsClassic),
		}
		if sources != nil {
			member.Topics, member.Assigned = tasksAsPartitions(sources, m.Assignment.ActiveTasks)
			_, member.Target = tasksAsPartitions(sources, m.TargetAssignment.ActiveTasks)
			member.Owned = member.Assigned
		}
		group.Members = append(group.Members, member)
	}
	return group
}

// sourceTopics returns each subtopology's input topics, or nil if the topology is unknown.
func sourceTopics(topology *kmsg.StreamsGroupDescribeResponseGroupTopology) map[string][]string {
	if topology == nil || topology.Subtopologies == nil {
		return nil
	}
	sources := make(map[string][]string, len(topology.Subtopologies))
	for _, sub := range topology.Subtopologies {
		topics := slices.Clone(sub.SourceTopics)
		for _, repartition := range sub.RepartitionSourceTopics {
			topics = append(topics, repartition.Topic)
		}
		sources[sub.SubtopologyID] = topics
	}
	return sources
}

// tasksAsPartitions returns a streams member's topics and partitions. Active task n of a
// subtopology consumes partition n of each of its source topics, and every member subscribes to all
// source topics.
func tasksAsPartitions(sources map[string][]string, active []kmsg.TaskIDs) ([]string, []TopicPartitions) {
	var topics []string
	for _, of := range sources {
		topics = append(topics, of...)
	}
	assigned := wire.Partitions{}
	for _, tasks := range active {
		for _, topic := range sources[tasks.SubtopologyID] {
			assigned.Add(topic, tasks.Partitions...)
		}
	}
	return wire.SortedTopics(topics), assigned.Sorted()
}

// watchedGroups implements [poll.Source].Descriptions.
func watchedGroups(resp kmsg.Response) []poll.Description {
	var all []poll.Description
	for _, d := range readDescriptions(resp, -1) {
		watched := poll.Description{Name: d.name, Err: d.err}
		if d.err == nil {
			watched.Group = watchGroup(d)
		}
		all = append(all, watched)
	}
	return all
}

// watchGroup converts a group for package watch, where Assigned of a consumer group member is its
// target assignment and Owned is its current one.
func watchGroup(d described) watch.Group {
	g := d.group
	group := watch.Group{
		Group: g.Group, Type: wire.OrEmpty(g.Type), State: wire.OrEmpty(g.State), ProtocolType: wire.OrEmpty(g.ProtocolType),
		Assignor: g.Assignor, Generation: g.Generation, Elected: g.Elected, Members: make([]watch.Member, 0, len(g.Members)),
	}
	for i, m := range g.Members {
		member := watch.Member{
			MemberRef: watch.MemberRef{ID: m.ID, Instance: m.Instance, ClientID: m.ClientID, Host: m.Host},
			Topics:    m.Topics, Assigned: m.Assigned, WarmUps: m.WarmUps,
		}
		switch {
		case group.Type == wire.TypeConsumer:
			member.Assigned = m.Target
			member.Owned = m.Owned
			member.Epoch = m.Epoch
			member.Classic = m.Classic
		case i < len(d.metadata) && !offsetslog.IsElection(group.ProtocolType):
			metadata := d.metadata[i]
			member.JoinedWith = metadata.JoinedWith
			member.UserData = metadata.UserData
			member.Resetting = metadata.Resetting
			member.LoadRebalances = metadata.LoadRebalances
			if metadata.err != nil {
				member.Unreadable = metadata.err.Error()
			}
		}
		group.Members = append(group.Members, member)
	}
	slices.SortFunc(group.Members, func(a, b watch.Member) int { return cmp.Compare(a.ID, b.ID) })
	return group
}
