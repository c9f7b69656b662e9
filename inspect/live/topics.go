package live

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// details reads the topics and their replicas' racks. It returns false if a
// topic cannot be read, because an assignment without it would revoke its
// partitions.
func (r *reader) details(ctx context.Context, g *Group) bool {
	names := subscribed(g.Problem)
	var answer inspect.Answer[[]inspect.Partition]
	if len(names) > 0 {
		var err error
		once, cancel := share(ctx, 2.0/3)
		answer, err = r.in.Partitions(once, names...)
		cancel()
		if err != nil {
			r.errors = append(r.errors, noTopics(g.Seen.Group, names, err))
			return false
		}
	}
	return r.topics(g, names, answer)
}

// noTopics reports that no topic could be read. A broker has just described the
// group, so the message does not suggest a wrong address.
func noTopics(group string, topics []string, err error) inspect.Problem {
	which := fmt.Sprintf("the topic %q", topics[0])
	if more := len(topics) - 1; more > 0 {
		which += fmt.Sprintf(" and %d more", more)
	}
	p := inspect.Problem{Code: inspect.CodeRequestFailed, Target: topics[0], Cause: err}
	why := ""
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		p.Code, why = inspect.CodeTimeout, "no broker responded before the timeout; allow more time, or check that all brokers are up"
	case errors.Is(err, context.Canceled):
		p.Code, why = inspect.CodeCanceled, "canceled"
	default:
		if problem, ok := errors.AsType[inspect.Problem](err); ok {
			p.Code = problem.Code
			if problem.Cause != nil {
				err = problem.Cause
			}
		}
		why = fmt.Sprintf("the request failed (%s); try again", describeFailure(err))
	}
	p.Message = fmt.Sprintf("cannot compute a plan for the group %q without the partition count of %s: %s", group, which, why)
	return p
}

// describeFailure formats an error without kgo's hints about TLS and SASL,
// which cannot apply after a successful request.
func describeFailure(err error) string {
	if _, ok := errors.AsType[*kgo.ErrFirstReadEOF](err); ok {
		return "the broker closed the connection"
	}
	return err.Error()
}

// topics adds the topics to g, and returns false if one cannot be read. A
// missing topic is accepted, because members can subscribe before it is
// created.
func (r *reader) topics(g *Group, names []string, answer inspect.Answer[[]inspect.Partition]) bool {
	byName := make(map[string]*assign.Topic, len(names))
	for _, row := range answer.Data {
		t := byName[row.Topic]
		if t == nil {
			t = &assign.Topic{Name: row.Topic}
			byName[row.Topic] = t
		}
		t.Partitions = max(t.Partitions, row.Partition+1)
		racks := replicaRacks(row)
		if racks == nil {
			continue
		}
		for int32(len(t.Racks)) < t.Partitions {
			t.Racks = append(t.Racks, []string{})
		}
		t.Racks[row.Partition] = racks
	}
	absent := make(map[string]bool)
	known := true
	for _, p := range answer.Errors {
		switch {
		case p.Code == inspect.CodeTopicNotFound:
			absent[p.Target] = true
			if n := ownedOf(g.Problem, p.Target); n > 0 {
				p.Message = fmt.Sprintf("the topic %q no longer exists or access to it is denied, although members own %d of its partitions; the plan omits them", p.Target, n)
			}
			r.warnings = append(r.warnings, p)
		case slices.Contains(names, p.Target) && byName[p.Target] == nil:
			absent[p.Target], known = true, false
			p.Message = fmt.Sprintf("cannot compute a plan for the group %q without the partition count of the topic %q: %s", g.Seen.Group, p.Target, p.Message)
			r.errors = append(r.errors, p)
		default:
			r.errors = append(r.errors, p)
		}
	}
	for _, name := range names {
		t := byName[name]
		switch {
		case t != nil:
			g.Problem.Topics = append(g.Problem.Topics, *t)
		case absent[name]:
			g.Problem.Topics = append(g.Problem.Topics, assign.Topic{Name: name})
		default:
			known = false
			r.errors = append(r.errors, inspect.Problem{
				Code: inspect.CodeRequestFailed, Target: name,
				Message: fmt.Sprintf("cannot compute a plan for the group %q without the partition count of the topic %q: the broker reported no partitions; try again", g.Seen.Group, name),
			})
		}
	}
	return known
}

// markRetryTopics sets the source of the group's retry topics, if they have the default names.
func markRetryTopics(topics []assign.Topic, group string) {
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
	}
	for i, name := range names {
		if source, isOwn := memberbytes.RetrySource(name, group, names); isOwn { // as a leader without RetrySuffix does
			topics[i].Source = source
		}
	}
}

// ownedOf counts the partitions of a topic that members own.
func ownedOf(g assign.Group, topic string) int {
	n := 0
	for i := range g.Members {
		for _, tp := range g.Members[i].Owned {
			if tp.Topic == topic {
				n += len(tp.Partitions)
			}
		}
	}
	return n
}

// replicaRacks returns the racks of a partition's replicas, leader first, or
// nil if none has a rack.
func replicaRacks(p inspect.Partition) []string {
	list := make([]string, 0, len(p.Replicas))
	some := false
	for i, broker := range p.Replicas {
		rack := ""
		if i < len(p.Racks) && p.Racks[i] != nil {
			rack, some = *p.Racks[i], true
		}
		if p.Leader != nil && broker == *p.Leader {
			list = slices.Insert(list, 0, rack)
		} else {
			list = append(list, rack)
		}
	}
	if !some {
		return nil
	}
	return list
}

func subscribed(g assign.Group) []string {
	var names []string
	for i := range g.Members {
		names = append(names, g.Members[i].Topics...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
