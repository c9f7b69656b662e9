package assign

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// ErrInvalidPlan is wrapped by every [PlanError].
var ErrInvalidPlan = errors.New("invalid plan")

// A Rule names one of the rules that [Validate] checks.
type Rule string

// The rules that a valid plan satisfies.
const (
	// RuleMember requires that partitions are assigned only to members of the
	// group.
	RuleMember Rule = "member"
	// RulePartition requires that every assigned partition exists.
	RulePartition Rule = "partition"
	// RuleSubscription requires that a partition's owner subscribes to its
	// topic.
	RuleSubscription Rule = "subscription"
	// RuleOnce requires that no partition is assigned twice.
	RuleOnce Rule = "once"
	// RuleComplete requires that every partition of a subscribed topic is
	// assigned, unless the plan is partial.
	RuleComplete Rule = "complete"
)

// A Violation describes how one partition in a plan breaks a rule.
type Violation struct {
	Rule      Rule
	Member    string // the member that the partition is assigned to; empty for RuleComplete
	Topic     string
	Partition int32
	Detail    string // human-readable description
}

// A PlanError lists all violations in an invalid plan.
type PlanError struct {
	Violations []Violation // at least one; sorted by topic, partition and member
}

// Error describes the first violation and counts the others.
func (e *PlanError) Error() string {
	more := ""
	if n := len(e.Violations) - 1; n > 0 {
		more = fmt.Sprintf(" (and %d more)", n)
	}
	return fmt.Sprintf("%s: %s%s; assign each partition of a subscribed topic to exactly one subscriber",
		ErrInvalidPlan, e.Violations[0].Detail, more)
}

// Unwrap returns [ErrInvalidPlan].
func (e *PlanError) Unwrap() error { return ErrInvalidPlan }

// Validate returns a [*PlanError] unless plan assigns each partition of every
// subscribed topic in g to exactly one subscriber. A partition in
// [Plan.Withheld] counts as assigned to its future owner. Members that are
// missing from the plan get no partitions. If plan.Partial is set, partitions
// may be unassigned.
func Validate(g Group, plan Plan) error {
	_, err := newIndex(g).validate(g.Topics, plan)
	return err
}

// validate converts the plan to a table, or returns a *PlanError. topics must include topics
// without subscribers.
func (ix *index) validate(topics []Topic, plan Plan) (table, error) {
	v := validation{topics: topics, ix: ix}
	v.given = v.ix.newTable()
	for _, id := range plan.Assignment.Members() {
		v.give(id, plan.Assignment[id]...)
	}
	for _, w := range plan.Withheld {
		v.give(w.Member, TopicPartitions{w.Topic, []int32{w.Partition}})
	}
	for t, topic := range v.ix.topics {
		for p, m := range v.given[t] {
			if m == unassigned && !plan.Partial {
				v.add(RuleComplete, "", topic.Name, int32(p), "%s[%d] is unassigned", topic.Name, p)
			}
		}
	}
	if len(v.violations) == 0 {
		return v.given, nil
	}
	slices.SortStableFunc(v.violations, func(l, r Violation) int {
		return cmp.Or(cmp.Compare(l.Topic, r.Topic), cmp.Compare(l.Partition, r.Partition), cmp.Compare(l.Member, r.Member))
	})
	return nil, &PlanError{v.violations}
}

type validation struct {
	topics     []Topic
	ix         *index
	given      table
	violations []Violation
}

func (v *validation) add(rule Rule, member, topic string, partition int32, format string, args ...any) {
	v.violations = append(v.violations, Violation{rule, member, topic, partition, fmt.Sprintf(format, args...)})
}

// give checks and records the partitions assigned to one member.
func (v *validation) give(id string, list ...TopicPartitions) {
	m, isMember := v.ix.memberNumber[id]
	t, hasSubscriber := -1, false
	for i := range list {
		topic := list[i].Topic
		t, hasSubscriber = v.ix.topic(topic, t)
		size := v.size(topic, t, hasSubscriber)
		subscribes := isMember && hasSubscriber && v.ix.subscribes(m, t)
		for _, p := range list[i].Partitions {
			switch {
			case !isMember:
				v.add(RuleMember, id, topic, p, "%s[%d] is assigned to %q, which is not a member of the group", topic, p, id)
				continue
			case p < 0 || p >= size:
				v.add(RulePartition, id, topic, p, "%s[%d] is assigned to %s but does not exist: the topic has %d known partitions", topic, p, id, size)
				continue
			case !subscribes:
				v.add(RuleSubscription, id, topic, p, "%s[%d] is assigned to %s, which does not subscribe to %s", topic, p, id, topic)
				if !hasSubscriber {
					continue
				}
			}
			switch holder := v.given[t][p]; holder {
			case unassigned:
				v.given[t][p] = int32(m)
			case int32(m):
				v.add(RuleOnce, id, topic, p, "%s[%d] is assigned to %s twice", topic, p, id)
			default:
				v.add(RuleOnce, id, topic, p, "%s[%d] is assigned to both %s and %s", topic, p, v.ix.members[holder].ID, id)
			}
		}
	}
}

// size returns a topic's partition count. t is valid only if hasSubscriber is set.
func (v *validation) size(topic string, t int, hasSubscriber bool) int32 {
	if hasSubscriber {
		return v.ix.topics[t].Partitions
	}
	if i := slices.IndexFunc(v.topics, func(known Topic) bool { return known.Name == topic }); i >= 0 {
		return v.topics[i].Partitions
	}
	return 0
}
