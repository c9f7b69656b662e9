package act

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/internal/exchange"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/inspect/problem"
)

const (
	// CodeGroupNotEmpty means that the operation requires an empty group, but the group has
	// members.
	CodeGroupNotEmpty inspect.Code = "NON_EMPTY_GROUP"
	// CodeSubscribed means that offsets cannot be deleted because members subscribe to the topic.
	CodeSubscribed inspect.Code = "GROUP_SUBSCRIBED_TO_TOPIC"
	// CodeMemberNotFound means that the group has no such member.
	CodeMemberNotFound inspect.Code = "MEMBER_NOT_FOUND"
	// CodeNotCommitted means that the group has no committed offset for a partition or topic.
	CodeNotCommitted inspect.Code = "NOTHING_COMMITTED"
)

// Removal is the preview or result of deleting a group, deleting offsets or removing members.
type Removal struct {
	Group string `json:"group"`
	// Type and State are as in [inspect.Group], before the removal.
	Type  *string `json:"type"`
	State *string `json:"state"`
	// Offsets are the committed offsets that are removed, by topic and partition.
	Offsets []CommittedOffset `json:"offsets"`
	// Members are the members that are removed.
	Members []RemovedMember `json:"members"`
	// Done reports whether the coordinator removed everything. It is false in a preview.
	Done bool `json:"done"`
}

// CommittedOffset is a group's committed offset in one partition.
type CommittedOffset struct {
	predict.TopicPartition
	Offset int64 `json:"offset"`
	// Done is whether the coordinator deleted it.
	Done bool `json:"done"`
}

// RemovedMember is a member in a [Removal].
type RemovedMember struct {
	ID string `json:"id"`
	// Instance is the group.instance.id of a static member, nil for a dynamic one.
	Instance *string `json:"instance"`
	ClientID string  `json:"clientId"`
	Host     string  `json:"host"`
	// Done is whether the coordinator removed it.
	Done bool `json:"done"`

	classic bool // uses the classic protocol, possibly in a consumer group
}

// PreviewDeleteGroup returns what [Actor.DeleteGroup] would delete. If the group has members,
// Errors has [CodeGroupNotEmpty]. Data is nil if the group does not exist. It returns an error if
// the committed offsets cannot be read.
//
// It requires DESCRIBE on the group and its topics.
func (a *Actor) PreviewDeleteGroup(ctx context.Context, group string) (inspect.Answer[*Removal], error) {
	answer, found, err := a.describe(ctx, group)
	if found == nil {
		return answer, err
	}
	if len(found.Members) > 0 {
		answer.Errors = append(answer.Errors, a.notEmpty(*found, "delete the group", found.Members))
	}
	return a.listOffsets(ctx, answer, nil)
}

// DeleteGroup permanently deletes a group and all of its committed offsets. If the group has
// members, it changes nothing and returns an error with [CodeGroupNotEmpty]. It also changes
// nothing if it cannot read the offsets.
//
// It requires DELETE on the group, and the ACLs of PreviewDeleteGroup.
func (a *Actor) DeleteGroup(ctx context.Context, group string) (inspect.Answer[*Removal], error) {
	answer, err := a.PreviewDeleteGroup(ctx, group)
	if rejected := blocked(answer.Errors); rejected != nil {
		return answer, *rejected
	}
	if err != nil || answer.Data == nil {
		return answer, err
	}
	_, err = exchange.Await(ctx, func() (kadm.DeleteGroupResponse, error) {
		deleted, err := kadm.NewClient(a.client).DeleteGroup(ctx, group)
		return deleted, errors.Join(err, deleted.Err)
	})
	if err != nil {
		return reject(answer, changeFailed(err, group, fmt.Sprintf("delete the group %q", group), "DELETE on the group"))
	}
	for i := range answer.Data.Offsets {
		answer.Data.Offsets[i].Done = true
	}
	answer.Data.Done = true
	return answer, nil
}

// PreviewDeleteOffsets returns the committed offsets that [Actor.DeleteOffsets] would delete.
// [predict.AllPartitions] selects all partitions of a topic. Errors reports members that subscribe
// to one of the topics ([CodeSubscribed]), and partitions without a committed offset
// ([CodeNotCommitted]). It returns an error if the committed offsets cannot be read.
//
// It requires DESCRIBE on the group and its topics.
func (a *Actor) PreviewDeleteOffsets(ctx context.Context, group string, partitions ...predict.TopicPartition) (inspect.Answer[*Removal], error) {
	answer, found, err := a.describe(ctx, group)
	if found == nil {
		return answer, err
	}
	var topics []string
	for _, requested := range partitions {
		if slices.Contains(topics, requested.Topic) {
			continue
		}
		topics = append(topics, requested.Topic)
		subscribed := slices.DeleteFunc(slices.Clone(found.Members), func(m inspect.Member) bool {
			// Like the coordinator, assume that an unknown subscription includes the
			// topic.
			return m.Topics != nil && !slices.Contains(m.Topics, requested.Topic)
		})
		if len(subscribed) > 0 {
			p := a.notEmpty(*found, fmt.Sprintf("delete offsets in %q, to which the group subscribes", requested.Topic), subscribed)
			p.Code, p.Target = CodeSubscribed, requested.Topic
			answer.Errors = append(answer.Errors, p)
		}
	}
	if answer, err = a.listOffsets(ctx, answer, partitions); err != nil {
		return answer, err
	}
	for i, requested := range partitions {
		if !slices.Contains(partitions[:i], requested) && !slices.ContainsFunc(answer.Data.Offsets, func(o CommittedOffset) bool { return covers(requested, o.TopicPartition) }) {
			answer.Errors = append(answer.Errors, inspect.Problem{
				Code: CodeNotCommitted, Target: nameOf(requested),
				Message: fmt.Sprintf("the group %q has no committed offset in %s; check the name, or see 'group describe --partitions'", group, nameOf(requested)),
			})
		}
	}
	return answer, nil
}

// DeleteOffsets deletes committed offsets, so that members start these partitions according to
// auto.offset.reset. If members subscribe to one of the topics, it changes nothing and returns an
// error with [CodeSubscribed]. Offsets that the coordinator did not delete are reported in Errors.
//
// It requires DELETE on the group, READ on the topics, and the ACLs of PreviewDeleteOffsets.
func (a *Actor) DeleteOffsets(ctx context.Context, group string, partitions ...predict.TopicPartition) (inspect.Answer[*Removal], error) {
	answer, err := a.PreviewDeleteOffsets(ctx, group, partitions...)
	if rejected := blocked(answer.Errors); rejected != nil {
		return answer, *rejected
	}
	if err != nil || answer.Data == nil {
		return answer, err
	}
	if len(answer.Data.Offsets) == 0 {
		return answer, nil
	}
	var set kadm.TopicsSet
	for _, o := range answer.Data.Offsets {
		set.Add(o.Topic, o.Partition)
	}
	deleted, err := exchange.Await(ctx, func() (kadm.DeleteOffsetsResponses, error) {
		return kadm.NewClient(a.client).DeleteOffsets(ctx, group, set)
	})
	doing, acl := fmt.Sprintf("delete offsets of the group %q", group), "DELETE on the group and READ on the topics"
	if err != nil {
		return reject(answer, changeFailed(err, group, doing, acl))
	}
	answer.Data.Done = true
	for i := range answer.Data.Offsets {
		o := &answer.Data.Offsets[i]
		err, ok := deleted[o.Topic][o.Partition]
		if !ok {
			err = errors.New("it is missing from the response")
		}
		if o.Done = err == nil; !o.Done {
			answer.Data.Done = false
			answer.Errors = append(answer.Errors, changeFailed(err, nameOf(o.TopicPartition), doing+" in "+nameOf(o.TopicPartition), acl))
		}
	}
	return answer, nil
}

// describe looks up a group. If the group is nil, the answer's Errors say why.
func (a *Actor) describe(ctx context.Context, group string) (inspect.Answer[*Removal], *inspect.Group, error) {
	described, err := a.in.DescribeGroups(ctx, inspect.GroupDetails{}, group)
	answer := answerAbout[Removal](described)
	if err != nil || len(described.Data) == 0 {
		return answer, nil, err
	}
	found := described.Data[0]
	answer.Data = &Removal{Group: found.Group, Type: found.Type, State: found.State, Offsets: []CommittedOffset{}, Members: []RemovedMember{}}
	return answer, &found, nil
}

// listOffsets adds the committed offsets of the given partitions, or of all if
// none is given.
func (a *Actor) listOffsets(ctx context.Context, answer inspect.Answer[*Removal], partitions []predict.TopicPartition) (inspect.Answer[*Removal], error) {
	group := answer.Data.Group
	read := a.commits
	if answer.Data.Type != nil && *answer.Data.Type == "share" {
		read = a.shareStarts
	}
	committed, err := read(ctx, group)
	if err != nil {
		return reject(answer, problem.From(err, group, fmt.Sprintf("read the offsets of the group %q, so nothing was deleted", group), "DESCRIBE on the group and its topics"))
	}
	for at, commit := range committed {
		if len(partitions) == 0 || slices.ContainsFunc(partitions, func(requested predict.TopicPartition) bool { return covers(requested, at) }) {
			answer.Data.Offsets = append(answer.Data.Offsets, CommittedOffset{TopicPartition: at, Offset: commit.Offset})
		}
	}
	slices.SortFunc(answer.Data.Offsets, func(a, b CommittedOffset) int { return byName(a.TopicPartition, b.TopicPartition) })
	return answer, nil
}

// shareStarts returns a share group's start offset for each partition.
func (a *Actor) shareStarts(ctx context.Context, group string) (map[predict.TopicPartition]Commit, error) {
	described, err := exchange.Await(ctx, func() (kadm.DescribedShareGroupsOffsets, error) {
		return kadm.NewClient(a.client).DescribeShareGroupOffsets(ctx, group)
	})
	starts := map[predict.TopicPartition]Commit{}
	err = errors.Join(err, described[group].Err)
	for topic, partitions := range described[group].Offsets {
		for number, start := range partitions {
			err = errors.Join(err, start.Err)
			if start.StartOffset >= 0 {
				starts[predict.TopicPartition{Topic: topic, Partition: number}] = Commit{Offset: start.StartOffset, LeaderEpoch: start.LeaderEpoch}
			}
		}
	}
	return starts, err
}

func byName(a, b predict.TopicPartition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// covers reports whether requested selects the partition at.
func covers(requested, at predict.TopicPartition) bool {
	return requested == at || requested.Partition == predict.AllPartitions && requested.Topic == at.Topic
}

func nameOf(tp predict.TopicPartition) string {
	if tp.Partition == predict.AllPartitions {
		return tp.Topic
	}
	return fmt.Sprintf("%s-%d", tp.Topic, tp.Partition)
}

// notEmpty reports the members that must leave before a change.
func (a *Actor) notEmpty(group inspect.Group, doing string, members []inspect.Member) inspect.Problem {
	const limit = 5
	var names []string
	static := ""
	for i, m := range members {
		if m.Instance != nil && static == "" {
			static = *m.Instance
		}
		switch {
		case i < limit && m.Instance != nil:
			names = append(names, fmt.Sprintf("%s (instance %s, at %s)", m.ID, *m.Instance, strings.TrimPrefix(m.Host, "/")))
		case i < limit:
			names = append(names, fmt.Sprintf("%s (at %s)", m.ID, strings.TrimPrefix(m.Host, "/")))
		}
	}
	if len(members) > limit {
		names = append(names, fmt.Sprintf("%d more", len(members)-limit))
	}
	message := fmt.Sprintf("cannot %s: the group %q has members: %s; stop them and try again", doing, group.Group, strings.Join(names, ", "))
	if static != "" {
		message += fmt.Sprintf("; a stopped static member remains until its session times out, or until you remove it with: %s", a.command("remove-member", group.Group, "--instance", static, "--execute"))
	}
	return inspect.Problem{Code: CodeGroupNotEmpty, Target: group.Group, Message: message, Cause: kerr.NonEmptyGroup}
}

// blocked returns the first problem that prevents a change, or nil.
func blocked(problems []inspect.Problem) *inspect.Problem {
	for _, p := range problems {
		if p.Code == CodeGroupNotEmpty || p.Code == CodeSubscribed {
			return &p
		}
	}
	return nil
}

// answerAbout copies everything except Data from a group description.
func answerAbout[Plan any](described inspect.Answer[[]inspect.Group]) inspect.Answer[*Plan] {
	return inspect.Answer[*Plan]{
		ClusterID: described.ClusterID, ObservedAt: described.ObservedAt,
		Warnings: described.Warnings, Errors: described.Errors,
	}
}

func reject[Plan any](answer inspect.Answer[*Plan], p inspect.Problem) (inspect.Answer[*Plan], error) {
	answer.Errors = append(answer.Errors, p)
	return answer, p
}

// changeFailed reports a failed change. Without a Kafka error code, its outcome
// is unknown.
func changeFailed(err error, target, doing, acl string) inspect.Problem {
	p := problem.From(err, target, doing, acl)
	if _, rejected := errors.AsType[*kerr.Error](err); !rejected {
		p.Message += "; the change may still have been applied: check with 'group describe'"
	}
	return p
}
