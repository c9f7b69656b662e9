// Package live reads a running group as an input for package assign. Use it to preview the
// assignment with another assignor, other members, or weighted partitions.
//
//	answer, err := live.Read(ctx, inspect.New(client), "orders", live.Options{})
//	if err != nil {
//		return err
//	}
//	plan, err := assign.Balanced{}.Assign(answer.Data.Problem)
package live

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

const (
	// CodeNoMembers: the group has no members, so its subscriptions are unknown.
	CodeNoMembers inspect.Code = "NO_MEMBERS"
	// CodeNotPlannable: the group, or a part of it, cannot be represented as an [assign.Group]. The
	// message says why, and names any assumption that [Read] made instead.
	CodeNotPlannable inspect.Code = "NOT_PLANNABLE"
)

// Options selects what to read in addition to members, topics and racks.
type Options struct {
	// WeighLag sets each partition's weight to the group's lag in it, in records. If the group has
	// no lag, partitions have no weights.
	WeighLag bool
	// WeighLoad sets each partition's weight to the load that members with AutoBalance measure; see
	// [inspect.PartitionLoad]. If the group reports no load, partitions have no weights. WeighLoad
	// is ignored if WeighLag is set.
	//
	// A total weight of 100 fully occupies the median member, which gets Capacity 1. A member with
	// Capacity 2 and a total weight of 150 is therefore 75% busy. If no member's capacity is known,
	// a weight of 100 keeps one handler busy all the time.
	//
	// Load is measured in handler time, so a partition weighs more while a slow member owns it.
	WeighLoad bool
}

// Group is a running group, both as the cluster describes it and as input for an assignor.
type Group struct {
	// Seen is the group as returned by [inspect.Inspector.Groups].
	Seen inspect.Group
	// Problem is the group as an input for package assign. It always passes [assign.Group.Check].
	Problem assign.Group
	// Unit describes the unit of the weights, such as "records of lag". It is empty if there are none.
	Unit string
}

// reader collects the problems of one Read call.
type reader struct {
	in       *inspect.Inspector
	warnings []inspect.Problem
	errors   []inspect.Problem
}

func (r *reader) warn(code inspect.Code, target, format string, args ...any) {
	r.warnings = append(r.warnings, inspect.Problem{Code: code, Target: target, Message: fmt.Sprintf(format, args...)})
}

// Read reads a classic or consumer (KIP-848) group: its members with their subscriptions, owned
// partitions, racks, traits, refusals and data, which member leads, and the topics' partitions with
// the racks of their replicas. If a classic group is rebalancing, Read retries until the group is
// stable or ctx expires.
//
// A warning names an unknown leader ([inspect.CodeRecordNotFound]), a warm-up in progress, and an
// unknown subscription, for which Read assumes the member's assigned topics. Read cannot see the
// leader's configuration, so set the Weights and Class of topics yourself if you use them, and the
// Source of a replay topic or of retry topics with a RetrySuffix.
//
// Read fails if essential data is missing, such as the group's members or their topics' partitions.
// Data is then nil, and the error joins all of the answer's Errors. If only less important data is
// missing, Read succeeds, and reports what is missing in Errors and Warnings.
//
// It requires DESCRIBE on the group and its topics.
func Read(ctx context.Context, in *inspect.Inspector, group string, options Options) (inspect.Answer[*Group], error) {
	r := &reader{in: in}
	seen, g := r.read(ctx, group)
	budgeted := *in
	inspect.LogBudget(0, 0, 0)(&budgeted)
	r.in = &budgeted // the weights need no second search for the leader
	if g != nil && options.WeighLag && !r.lag(ctx, g) {
		g = nil
	}
	if g != nil && options.WeighLoad && !options.WeighLag {
		r.load(ctx, g)
	}
	answer := inspect.Answer[*Group]{
		ClusterID: seen.ClusterID, ObservedAt: seen.ObservedAt, Data: g,
		Warnings: append([]inspect.Problem{}, r.warnings...), Errors: append([]inspect.Problem{}, r.errors...),
	}
	if g != nil {
		return answer, nil
	}
	if len(answer.Errors) == 0 {
		answer.Errors = append(answer.Errors, inspect.Problem{
			Code: inspect.CodeRequestFailed, Target: group,
			Message: fmt.Sprintf("the brokers returned too little about the group %q to compute a plan; try again", group),
		})
	}
	return answer, answer.Err()
}

// read returns a nil group if no assignment can be computed. r.errors says why.
func (r *reader) read(ctx context.Context, id string) (answer inspect.Answer[[]inspect.Group], group *Group) {
	answer, err := r.settledGroup(ctx, id)
	r.warnings, r.errors = slices.DeleteFunc(slices.Clone(answer.Warnings), isLeaderWarning), answer.Errors
	if err != nil || len(answer.Data) == 0 {
		return answer, nil
	}
	seen := answer.Data[0]
	if seen.Members == nil && len(r.errors) > 0 {
		return answer, nil // the errors explain the missing members
	}
	if problem := cannotPlan(seen); problem != nil {
		r.errors = append(r.errors, *problem)
		return answer, nil
	}
	g := &Group{Seen: seen}
	for _, m := range seen.Members {
		g.Problem.Members = append(g.Problem.Members, r.member(seen, m))
	}
	if seen.Leader == nil && (seen.Type == nil || *seen.Type == "classic") {
		r.warn(inspect.CodeRecordNotFound, id, "the leader of the group %q is unknown, so no member of the problem is marked as the leader; 'groupctl group describe' says why", id)
	}
	if !r.details(ctx, g) {
		return answer, nil
	}
	markRetryTopics(g.Problem.Topics, id)
	if err := g.Problem.Check(); err != nil {
		r.errors = append(r.errors, inspect.Problem{Code: CodeNotPlannable, Target: id, Message: fmt.Sprintf("the group %q is not a valid assignor input: %v", id, err)})
		return answer, nil
	}
	return answer, g
}

// isLeaderWarning reports whether p concerns a classic group's leader or
// generation. Read has its own warning for the leader, and assignors do not need the generation.
func isLeaderWarning(p inspect.Problem) bool {
	switch p.Code {
	case inspect.CodeRecordNotFound, inspect.CodeRecordUnreadable, inspect.CodeRecordStale, inspect.CodeOffsetsTopicAbsent, inspect.CodeOffsetsTopicConcealed:
		return true
	case inspect.CodeNotAuthorized:
		return strings.Contains(p.Message, "__consumer_offsets")
	}
	return false
}

// settledGroup describes the group, retrying while a rebalance hides the
// subscriptions.
func (r *reader) settledGroup(ctx context.Context, id string) (inspect.Answer[[]inspect.Group], error) {
	for {
		// Reserve time for reading the topics, which are also required.
		once, cancel := share(ctx, 2.0/3)
		answer, err := r.in.Groups(once, id)
		cancel()
		if err != nil || len(answer.Data) == 0 || !rebalancing(answer.Data[0]) {
			return answer, err
		}
		deadline, bounded := ctx.Deadline()
		if bounded && time.Until(deadline) < 3*time.Second {
			return answer, err
		}
		select {
		case <-time.After(200 * time.Millisecond):
		case <-ctx.Done():
			return answer, err
		}
	}
}

// share returns a context with a fraction of the remaining time, so that later
// steps can still run.
func share(ctx context.Context, part float64) (context.Context, context.CancelFunc) {
	deadline, bounded := ctx.Deadline()
	if !bounded {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Duration(float64(time.Until(deadline))*part))
}

// rebalancing reports whether a classic group is rebalancing, during which the
// coordinator omits subscriptions and assignments.
func rebalancing(g inspect.Group) bool {
	return g.Type != nil && *g.Type == "classic" && g.State != nil &&
		(*g.State == "PreparingRebalance" || *g.State == "CompletingRebalance")
}

func cannotPlan(g inspect.Group) *inspect.Problem {
	because := func(code inspect.Code, format string, args ...any) *inspect.Problem {
		return &inspect.Problem{Code: code, Target: g.Group, Message: fmt.Sprintf("the group %q ", g.Group) + fmt.Sprintf(format, args...)}
	}
	switch {
	case g.Type != nil && *g.Type != "classic" && *g.Type != "consumer":
		return because(CodeNotPlannable, "is a %s group, to which assignors do not apply; name a classic or consumer group", *g.Type)
	case g.ProtocolType != nil && *g.ProtocolType == "connect":
		return because(CodeNotPlannable, "is a Kafka Connect group, which distributes tasks rather than partitions; name a group of consumers")
	case g.ProtocolType != nil && *g.ProtocolType == memberbytes.ElectionProtocolType:
		return because(CodeNotPlannable, "is an election, which has no partitions; name a group of consumers")
	case rebalancing(g):
		return because(inspect.CodeRebalancing, "is rebalancing, so its subscriptions are not available; try again, or allow more time")
	case len(g.Members) == 0:
		return because(CodeNoMembers, "has no members, so its subscriptions are unknown; start a member")
	case !slices.ContainsFunc(g.Members, func(m inspect.Member) bool { return len(m.Topics)+len(m.Assigned) > 0 }):
		return because(CodeNotPlannable, "has no member whose subscription can be read")
	}
	return nil
}

// member converts a member. If its subscription is unknown, as with a regex,
// its assigned topics are used instead.
func (r *reader) member(g inspect.Group, m inspect.Member) assign.Member {
	member := assign.Member{ID: m.ID, Topics: slices.Clone(m.Topics), Data: slices.Clone(m.Data)}
	member.Leader = g.Leader != nil && *g.Leader == m.ID
	if m.Instance != nil {
		member.Instance = *m.Instance
	}
	if m.Rack != nil {
		member.Rack = *m.Rack
	}
	if m.Traits != nil {
		member.Capacity = m.Traits.Capacity
		member.Labels = m.Traits.Labels
		member.Draining = m.Traits.Draining
		member.MaxPartitions, member.MaxWeight = m.Traits.MaxPartitions, m.Traits.MaxWeight
	}
	refused := memberbytes.Refused(member.Labels)
	for _, topic := range slices.Sorted(maps.Keys(refused)) {
		member.Refused = append(member.Refused, assign.TopicPartitions{Topic: topic, Partitions: refused[topic]})
	}
	if len(m.WarmUps) > 0 {
		r.warn(CodeNotPlannable, m.ID, "member %q is warming up partitions, which the leader already counts as moved; the plan counts them for their current owners", m.ID)
	}
	if g.Generation != nil {
		member.Generation = *g.Generation
	}
	for _, tp := range m.Assigned {
		member.Owned = append(member.Owned, assign.TopicPartitions{Topic: tp.Topic, Partitions: slices.Clone(tp.Partitions)})
	}
	if m.Topics == nil {
		for _, tp := range m.Assigned {
			member.Topics = append(member.Topics, tp.Topic)
		}
		r.warn(CodeNotPlannable, g.Group, "the subscription of member %q is unknown; the plan assumes that it subscribes to its %d assigned topics", m.ID, len(m.Assigned))
	}
	return member
}
