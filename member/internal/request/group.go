package request

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
)

// probeMemberID is a member ID that no group has.
const probeMemberID = "no-member:groupkit-asks-for-the-group-type"

// ProbeGroup returns the group's coordinator, and whether the group uses server-side assignment.
//
// OffsetFetch without partitions is the cheapest request that reveals this. A KIP-848 group rejects an
// unknown member ID, and a classic group ignores it (validateOffsetFetch in Kafka's ConsumerGroup and
// ClassicGroup). Brokers up to 3.6 have neither the field nor KIP-848. While the coordinator is loading
// the group, kgo retries.
func ProbeGroup(ctx context.Context, client *kgo.Client, group string) (coordinator int32, serverSide bool, err error) {
	req := MembershipProbe(group, probeMemberID, 0)
	req.Group, req.Topics = group, []kmsg.OffsetFetchRequestTopic{} // for versions before 8
	shards := client.RequestSharded(ctx, req)
	if len(shards) != 1 {
		return 0, false, fmt.Errorf("cannot determine the type of group %q: %d brokers responded", group, len(shards))
	}
	coordinator, err = shards[0].Meta.NodeID, shards[0].Err
	if err == nil {
		err = OffsetFetchError(shards[0].Resp)
		if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.StaleMemberEpoch) {
			return coordinator, true, nil
		}
	}
	if err != nil {
		err = fmt.Errorf("cannot determine the type of group %q: %w", group, err)
	}
	return coordinator, false, err
}

// MembershipProbe returns an OffsetFetch request without partitions. A KIP-848 group validates its
// member ID and epoch.
func MembershipProbe(group, member string, epoch int32) *kmsg.OffsetFetchRequest {
	g := kmsg.NewOffsetFetchRequestGroup()
	g.Group, g.MemberID, g.MemberEpoch = group, &member, epoch
	g.Topics = []kmsg.OffsetFetchRequestGroupTopic{} // nil would request all topics
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Groups = append(req.Groups, g)
	return req
}

// OffsetFetchError returns the group-level error of an OffsetFetch response of any version.
func OffsetFetchError(response kmsg.Response) error {
	resp := response.(*kmsg.OffsetFetchResponse)
	code := resp.ErrorCode
	for _, g := range resp.Groups {
		code = g.ErrorCode
	}
	return kerr.ErrorForCode(code)
}

// LoadedCoordinator returns the group's coordinator, once it has loaded the group. A coordinator that
// rejects the probe is not loading.
func LoadedCoordinator(ctx context.Context, client *kgo.Client, group string) (int32, error) {
	id, _, err := ProbeGroup(ctx, client, group)
	if IsFatal(err) {
		return id, nil
	}
	return id, err
}

// DescribeGroup describes a classic group.
func DescribeGroup(ctx context.Context, client *kgo.Client, group string) (*kmsg.DescribeGroupsResponseGroup, error) {
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = []string{group}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	if len(resp.Groups) != 1 {
		return nil, fmt.Errorf("the coordinator described %d groups instead of group %q alone", len(resp.Groups), group)
	}
	return &resp.Groups[0], kerr.ErrorForCode(resp.Groups[0].ErrorCode)
}

// Leave removes a member from a classic group. Unlike kgo, it also removes a static member.
func Leave(ctx context.Context, client *kgo.Client, s kgox.Settings, id string, reason *string) error {
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group, req.MemberID = s.Group, id
	member := kmsg.NewLeaveGroupRequestMember()
	member.MemberID, member.InstanceID, member.Reason = id, s.InstanceID(), reason
	req.Members = append(req.Members, member)
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	for _, left := range resp.Members {
		if err := kerr.ErrorForCode(left.ErrorCode); err != nil {
			return err
		}
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// LeaveConsumerGroup is Leave for KIP-848.
func LeaveConsumerGroup(ctx context.Context, client *kgo.Client, s kgox.Settings, id string) error {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch, req.InstanceID = s.Group, id, -1, s.InstanceID()
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}
