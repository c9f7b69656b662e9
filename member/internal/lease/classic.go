package lease

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/request"
)

// Classic sends the heartbeats of the classic protocol.
type Classic struct {
	Route    channel.Route
	Settings kgox.Settings

	// Identity returns the current member ID and generation.
	Identity func() (member string, generation int32)

	// Interpret receives the result of each response and returns the result to use. It must turn nil
	// into RebalancingIn between JoinGroup and SyncGroup: the coordinator reports no error then, but
	// still evicts a member that does not sync in time.
	Interpret func(generation int32, result error) error
}

// Heartbeat sends a heartbeat for the given member ID, or shares an equal one in flight, and returns when it was sent.
// It is only for a valid lease.
func (c Classic) Heartbeat(ctx context.Context, member string) (sent time.Time, result error) {
	generation := c.generation()
	sent, result = c.send(ctx, member, func(ctx context.Context, req kmsg.Request) (channel.Response, error) {
		return c.Route.Renew(ctx, req.(*kmsg.HeartbeatRequest))
	})
	missedGeneration := errors.Is(result, kerr.IllegalGeneration) && c.generation() == generation
	if missedGeneration && !c.isRedpanda() {
		return c.guess(ctx, member, generation+1)
	}
	return sent, result
}

// guess sends a heartbeat in a generation that the member has not been told of. A member that misses a JoinGroup
// response learns no generation until the next rebalance ends, which can take longer than its session.
//
// The heartbeat counts only during that rebalance, and only for the session. In a stable group, or one with
// server-side assignment, the member's partitions may have moved without its knowledge.
func (c Classic) guess(ctx context.Context, member string, generation int32) (sent time.Time, result error) {
	resp, err := c.Route.Renew(ctx, NewHeartbeat(c.Settings, member, generation))
	if err != nil {
		return sent, err
	}
	result = heartbeatResult(errorCode(resp), generation)
	switch {
	case c.generation() == generation: // the JoinGroup response was only in flight
		return resp.Sent, c.Interpret(generation, result)
	case errors.Is(result, ErrLost):
		return resp.Sent, result
	case errors.Is(result, ErrRebalancing) && c.isClassicGroup(ctx):
		return resp.Sent, ErrRebalancing
	}
	return resp.Sent, kerr.IllegalGeneration
}

// isRedpanda reports whether a guess would prove nothing. Until the leader's SyncGroup, Redpanda responds with
// REBALANCE_IN_PROGRESS but does not renew the session.
func (c Classic) isRedpanda() bool {
	return strings.HasPrefix(kgox.ClusterID(c.Route.Channel.Client()), "redpanda.")
}

func (c Classic) isClassicGroup(ctx context.Context) bool {
	_, groupType, err := request.ProbeGroup(ctx, c.Route)
	return err == nil && groupType != request.ServerSide // old brokers have only classic groups
}

func (c Classic) generation() int32 {
	_, generation := c.Identity()
	return generation
}

// Confirm is Heartbeat for a member that may have been evicted. A coordinator that is loading the group
// accepts any heartbeat (Kafka's GroupCoordinatorService.heartbeat), so Confirm first waits for the load
// to finish. It sends the heartbeat to that same broker, which rejects it if the group has moved again.
func (c Classic) Confirm(ctx context.Context, member string) (sent time.Time, result error) {
	const attempts = 3
	for attempt := 1; ; attempt++ {
		// A coordinator that rejects the probe is not loading.
		loaded, _, err := request.ProbeGroup(ctx, c.Route)
		mayBeLoading := err != nil && !request.IsFatal(err)
		if loaded == (channel.Broker{}) || mayBeLoading {
			return sent, err
		}
		var to sender = func(ctx context.Context, req kmsg.Request) (channel.Response, error) {
			return c.Route.Channel.Send(ctx, c.Route.Priority, loaded, req)
		}
		if attempt < attempts { // a server that never checks generations must not block the member
			to = c.proving(to)
		}
		sent, result = c.send(ctx, member, to)
		if isConclusive(result) || attempt == attempts || ctx.Err() != nil {
			return sent, result
		}
	}
}

// ConfirmSynced is Confirm for a member whose SyncGroup has succeeded less than a rebalance timeout ago. Such
// a member cannot have missed a rebalance, so it need not wait for a load before its heartbeat.
func (c Classic) ConfirmSynced(ctx context.Context, member string) (sent time.Time, result error) {
	sent, result = c.send(ctx, member, c.proving(c.Route.Send))
	if isConclusive(result) || ctx.Err() != nil {
		return sent, result
	}
	return c.Confirm(ctx, member)
}

func isConclusive(result error) bool {
	code, responded := errors.AsType[*kerr.Error](result)
	fromCoordinator := responded && code != kerr.NotCoordinator && code != kerr.CoordinatorLoadInProgress
	return Accepted(result) || errors.Is(result, ErrLost) || fromCoordinator
}

type sender func(context.Context, kmsg.Request) (channel.Response, error)

func (c Classic) send(ctx context.Context, member string, to sender) (sent time.Time, result error) {
	id, generation := c.Identity()
	if id != member {
		return sent, ErrLost // the client has rejoined under another ID
	}
	resp, err := to(ctx, NewHeartbeat(c.Settings, id, generation))
	if err != nil {
		return sent, err
	}
	return resp.Sent, c.Interpret(generation, heartbeatResult(errorCode(resp), generation))
}

// NewHeartbeat returns the heartbeat request of a classic member.
func NewHeartbeat(s kgox.Settings, member string, generation int32) *kmsg.HeartbeatRequest {
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group = s.Group
	req.MemberID = member
	req.Generation = generation
	req.InstanceID = s.InstanceID()
	return req
}

func errorCode(resp channel.Response) int16 { return resp.Response.(*kmsg.HeartbeatResponse).ErrorCode }

// ProvesLoss reports whether the error of a classic heartbeat or commit shows that its member ID is not in the group.
func ProvesLoss(err error) bool {
	return errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.FencedInstanceID)
}

// heartbeatResult classifies the error code of a Heartbeat response.
func heartbeatResult(code int16, generation int32) error {
	err := kerr.ErrorForCode(code)
	switch {
	case errors.Is(err, kerr.RebalanceInProgress):
		return RebalancingIn(generation)
	case ProvesLoss(err):
		return fmt.Errorf("%w: %w", ErrLost, err)
	}
	// ILLEGAL_GENERATION proves nothing, because the JoinGroup response with the new generation may
	// be in flight. Coordinator errors come from a broker that is not the coordinator.
	return err
}

// proving sends each successful heartbeat again with a generation that no group has, because the
// broker may have begun to load the group just before the first. A loading coordinator accepts the
// second too. ILLEGAL_GENERATION comes only from one that has loaded the group and knows the member.
func (c Classic) proving(to sender) sender {
	return func(ctx context.Context, req kmsg.Request) (channel.Response, error) {
		resp, err := to(ctx, req)
		if err != nil || errorCode(resp) != 0 {
			return resp, err
		}
		stale := *req.(*kmsg.HeartbeatRequest)
		stale.Generation = math.MaxInt32
		proof, err := c.Route.Channel.Send(ctx, c.Route.Priority, resp.From, &stale)
		switch {
		case err != nil:
			return proof, err
		case errorCode(proof) == 0:
			return proof, kerr.CoordinatorLoadInProgress
		case errorCode(proof) == kerr.IllegalGeneration.Code:
			return resp, nil
		}
		return proof, nil
	}
}
