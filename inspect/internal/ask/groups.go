package ask

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
)

// GroupTypes returns the types of groups, in the order in which a group of unknown type is
// looked for. Most groups are classic.
func GroupTypes() []string {
	return []string{wire.TypeClassic, wire.TypeConsumer, wire.TypeShare, wire.TypeStreams}
}

// ListRequest asks a broker for the groups that it coordinates.
func ListRequest() kmsg.Request { return kmsg.NewPtrListGroupsRequest() }

// DescribeRequest asks to describe groups of one type.
func DescribeRequest(groupType string, groups []string) kmsg.Request {
	switch groupType {
	case wire.TypeConsumer:
		req := kmsg.NewPtrConsumerGroupDescribeRequest()
		req.Groups = groups
		return req
	case wire.TypeShare:
		req := kmsg.NewPtrShareGroupDescribeRequest()
		req.GroupIDs = groups
		return req
	case wire.TypeStreams:
		req := kmsg.NewPtrStreamsGroupDescribeRequest()
		req.Groups = groups
		return req
	}
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = groups
	return req
}

// Listing is what the brokers list. Each broker lists the groups that it coordinates.
type Listing struct {
	Groups   map[string]ListedGroup
	Answered int               // brokers
	Problems []problem.Problem // one for each broker that did not answer
}

// ListedGroup is what ListGroups returns for a group.
type ListedGroup struct {
	GroupType, State, ProtocolType string
	Coordinator                    int32
}

// Coordinators returns which broker listed each group. That broker is asked first.
func (l Listing) Coordinators(groups []string) map[string]int32 {
	at := make(map[string]int32, len(groups))
	for _, group := range groups {
		at[group] = l.Groups[group].Coordinator
	}
	return at
}

// Groups asks all brokers at the same time for the groups that they coordinate. If groups are
// wanted by name, it returns as soon as all of them are found, and does not wait for the other
// brokers.
func (cluster *Cluster) Groups(ctx context.Context, brokers []kmsg.MetadataResponseBroker, wanted []string) Listing {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		broker int32
		resp   *kmsg.ListGroupsResponse
		err    error
	}
	results := make(chan result, len(brokers))
	slots := make(chan struct{}, BrokersAtOnce)
	for _, broker := range brokers {
		go func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			resp, err := groupsOf(ctx, cluster, broker.NodeID)
			results <- result{broker.NodeID, resp, err}
		}()
	}

	all := Listing{Groups: map[string]ListedGroup{}}
	missing := make(map[string]bool, len(wanted))
	for _, group := range wanted {
		missing[group] = true
	}
	enough := false
	for range brokers {
		r := <-results
		switch {
		case enough: // what came of the requests that were canceled
		case r.err != nil:
			target := fmt.Sprintf("broker %d", r.broker)
			all.Problems = append(all.Problems, problem.From(r.err, target, "list the groups of "+target, "DESCRIBE on the cluster or on each group"))
		default:
			all.Answered++
			for _, g := range r.resp.Groups {
				// The coordinator that a group just left may still list it.
				// Either is as good: describing goes to whoever coordinates it
				// by then.
				all.Groups[g.Group] = ListedGroup{
					GroupType:    TypeOf(r.resp.Version, g.GroupType),
					State:        g.GroupState,
					ProtocolType: g.ProtocolType,
					Coordinator:  r.broker,
				}
				delete(missing, g.Group)
			}
			if len(wanted) > 0 && len(missing) == 0 {
				enough = true
				cancel()
			}
		}
	}
	slices.SortFunc(all.Problems, func(a, b problem.Problem) int { return strings.Compare(a.Target, b.Target) })
	return all
}

// groupsOf asks one broker for its groups, and again until ctx ends while it loads them.
func groupsOf(ctx context.Context, cluster *Cluster, node int32) (*kmsg.ListGroupsResponse, error) {
	var passing error
	for {
		resp, err := One[*kmsg.ListGroupsResponse](ctx, cluster, node, ListRequest())
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if passing != nil && errors.Is(err, context.DeadlineExceeded) {
			return nil, passing // says more than that the time is up
		}
		if !CoordinatorMoved(err) {
			return resp, err
		}
		passing = err
		if !Pause(ctx, coordinatorPause) {
			return nil, passing
		}
	}
}

// TypeOf returns the type of a listed group. Brokers send it since v5 of the answer (Kafka
// 3.8), in upper or lower case.
func TypeOf(version int16, groupType string) string {
	if version < 5 || groupType == "" {
		return wire.TypeClassic
	}
	return strings.ToLower(groupType)
}

// UndescribedGroup says why a group could not be described, and names the missing ACL.
// Coordinators describe a consumer, share or streams group only to users who may see all of
// its topics.
func UndescribedGroup(err error, group string) problem.Problem {
	acl := fmt.Sprintf("DESCRIBE on the group %q", group)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		acl = fmt.Sprintf("DESCRIBE on all topics of the group %q", group)
	}
	return problem.From(err, group, fmt.Sprintf("describe the group %q", group), acl)
}

// ListedOnly says that a group exists although its coordinator describes none of that name. Kafka
// 3.7 has consumer groups, early (group.coordinator.rebalance.protocols), which it lists without a
// type and cannot describe.
func ListedOnly(group string) problem.Problem {
	return problem.Problem{
		Code: problem.Unsupported, Target: group,
		Message: fmt.Sprintf("cannot describe the group %q: the brokers list it but do not describe it, as Kafka 3.7 does with consumer groups (KIP-848); Kafka 3.8 can describe them", group),
	}
}

// HiddenGroup says that a group may exist or not: no broker lists it, and __consumer_offsets
// is hidden.
func HiddenGroup(group string, cause error) problem.Problem {
	return problem.Problem{
		Code: problem.NotAuthorized, Target: group, Cause: cause,
		Message: fmt.Sprintf("cannot determine whether the group %q exists: no broker lists or describes it, and FindCoordinator could create %s, which is hidden; requires the ACL DESCRIBE on the group %q or on the topic %s",
			group, OffsetsTopicName, group, OffsetsTopicName),
	}
}
