package rpc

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
	"github.com/groupkit/groupkit/internal/xtime"
)

// GroupTypes returns the group types in the order in which to try them for a group of unknown type.
// Classic is first because it is the most common.
func GroupTypes() []string {
	return []string{wire.TypeClassic, wire.TypeConsumer, wire.TypeShare, wire.TypeStreams}
}

// RulesOutType reports whether the error of a describe request means that the group does not exist with
// that request's type. Kafka 3.9 advertises the APIs of disabled group types, and rejects each group.
func RulesOutType(err error) bool {
	return errors.Is(err, kerr.GroupIDNotFound) || errors.Is(err, kerr.UnsupportedVersion)
}

// ListRequest builds a ListGroups request.
func ListRequest() kmsg.Request { return kmsg.NewPtrListGroupsRequest() }

// DescribeRequest builds the describe request for a group type.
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

// Listing merges the ListGroups responses of several brokers.
type Listing struct {
	Groups    map[string]ListedGroup
	Responded int               // number of brokers that responded
	Problems  []problem.Problem // one per broker that failed
}

// ListedGroup is what ListGroups returns for a group.
type ListedGroup struct {
	GroupType, State, ProtocolType string
	Coordinator                    int32
}

// Coordinators maps each group to the broker that listed it, which saves a lookup.
func (l Listing) Coordinators(groups []string) map[string]int32 {
	at := make(map[string]int32, len(groups))
	for _, group := range groups {
		at[group] = l.Groups[group].Coordinator
	}
	return at
}

// Groups lists the groups of all brokers concurrently. If wanted is not empty, it cancels the
// remaining requests as soon as all those groups are found.
func (cluster *Cluster) Groups(ctx context.Context, brokers []kmsg.MetadataResponseBroker, wanted []string) Listing {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		broker int32
		resp   *kmsg.ListGroupsResponse
		err    error
	}
	results := make(chan result, len(brokers))
	slots := make(chan struct{}, MaxConcurrentBrokers)
	for _, broker := range brokers {
		go func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			resp, err := throughFailover(ctx, cluster, broker.NodeID, func(ctx context.Context) (*kmsg.ListGroupsResponse, error) {
				return groupsOf(ctx, cluster, broker.NodeID)
			})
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
		case enough: // drain the canceled requests
		case r.err != nil:
			target := fmt.Sprintf("broker %d", r.broker)
			all.Problems = append(all.Problems, problem.From(r.err, target, "list the groups of "+target, "DESCRIBE on the cluster or on each group"))
		default:
			all.Responded++
			for _, g := range r.resp.Groups {
				// A former coordinator may still list the group. That is harmless, because
				// describing retries on the current coordinator.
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

// groupsOf lists one broker's groups, retrying while the coordinator is loading.
func groupsOf(ctx context.Context, cluster *Cluster, node int32) (*kmsg.ListGroupsResponse, error) {
	var transient error
	for {
		resp, err := One[*kmsg.ListGroupsResponse](ctx, cluster, node, ListRequest())
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if transient != nil && errors.Is(err, context.DeadlineExceeded) {
			return nil, transient // more useful than a timeout
		}
		if !CoordinatorMoved(err) {
			return resp, err
		}
		transient = err
		if !xtime.Sleep(ctx, coordinatorPause) {
			return nil, transient
		}
	}
}

// TypeOf normalizes the type of a listed group. Brokers send it since ListGroups v5 (Kafka 3.8), in
// upper or lower case.
func TypeOf(version int16, groupType string) string {
	if version < 5 || groupType == "" {
		return wire.TypeClassic
	}
	return strings.ToLower(groupType)
}

// DescribeProblem returns the problem for a failed describe request. Consumer, share and streams
// groups also require DESCRIBE on all of their topics.
func DescribeProblem(err error, group string) problem.Problem {
	acl := fmt.Sprintf("DESCRIBE on the group %q", group)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		acl = fmt.Sprintf("DESCRIBE on all topics of the group %q", group)
	}
	return problem.From(err, group, fmt.Sprintf("describe the group %q", group), acl)
}

// ListedOnly returns the problem for a group that is listed but not described. Kafka 3.7 does that
// with its early-access consumer groups (group.coordinator.rebalance.protocols), which it lists
// without a type.
func ListedOnly(group string) problem.Problem {
	return problem.Problem{
		Code: problem.Unsupported, Target: group,
		Message: fmt.Sprintf("cannot describe the group %q: the brokers list it but do not describe it, as Kafka 3.7 does with consumer groups (KIP-848); Kafka 3.8 can describe them", group),
	}
}

// HiddenGroup returns the problem for a group whose existence is unknown, because no broker lists
// it and __consumer_offsets is hidden.
func HiddenGroup(group string, cause error) problem.Problem {
	return problem.Problem{
		Code: problem.NotAuthorized, Target: group, Cause: cause,
		Message: fmt.Sprintf("cannot determine whether the group %q exists: no broker lists or describes it, and FindCoordinator could create %s, which is hidden; requires the ACL DESCRIBE on the group %q or on the topic %s",
			group, OffsetsTopicName, group, OffsetsTopicName),
	}
}
