package lease

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/request"
)

// Classic sends the heartbeats of the classic protocol. kgo sends them on the connection of its own
// heartbeats, which JoinGroup and SyncGroup do not block.
type Classic struct {
	Client   *kgo.Client
	Settings kgox.Settings

	// Identity returns the current member ID and generation.
	Identity func() (member string, generation int32)

	// Interpret receives the result of each response and returns the result to use. It must turn nil
	// into RebalancingIn between JoinGroup and SyncGroup: the coordinator reports no error then, but
	// still evicts a member that does not sync in time.
	Interpret func(generation int32, result error) error
}

// Heartbeat sends one heartbeat for the given member ID.
func (c Classic) Heartbeat(ctx context.Context, member string) error {
	return c.send(ctx, c.Client, member)
}

// Confirm is Heartbeat for a member that may have been evicted. A coordinator that is loading the group
// accepts any heartbeat (Kafka's GroupCoordinatorService.heartbeat), so Confirm first waits for the load
// to finish. It sends the heartbeat to that same broker, which rejects it if the group has moved again.
func (c Classic) Confirm(ctx context.Context, member string) error {
	const attempts = 3
	for attempt := 1; ; attempt++ {
		id, err := request.LoadedCoordinator(ctx, c.Client, c.Settings.Group)
		if err != nil {
			return err
		}
		var to kmsg.Requestor = c.Client.Broker(int(id))
		if attempt < attempts { // a server that never checks generations must not block the member
			to = confirming{to}
		}
		err = c.send(ctx, to, member)
		code, responded := errors.AsType[*kerr.Error](err)
		conclusive := Accepted(err) || errors.Is(err, ErrLost) || responded && code != kerr.NotCoordinator && code != kerr.CoordinatorLoadInProgress
		if conclusive || attempt == attempts || ctx.Err() != nil {
			return err
		}
	}
}

func (c Classic) send(ctx context.Context, to kmsg.Requestor, member string) error {
	id, generation := c.Identity()
	if id != member {
		return ErrLost // the client has rejoined under another ID
	}
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group, req.MemberID, req.Generation, req.InstanceID = c.Settings.Group, id, generation, c.Settings.InstanceID()
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return err
	}
	return c.Interpret(generation, heartbeatResult(resp.ErrorCode, generation))
}

// heartbeatResult classifies the error code of a Heartbeat response.
func heartbeatResult(code int16, generation int32) error {
	err := kerr.ErrorForCode(code)
	switch {
	case errors.Is(err, kerr.RebalanceInProgress):
		return RebalancingIn(generation)
	case errors.Is(err, kerr.UnknownMemberID), errors.Is(err, kerr.FencedInstanceID):
		return fmt.Errorf("%w: %w", ErrLost, err)
	}
	// ILLEGAL_GENERATION proves nothing, because the JoinGroup response with the new generation may
	// be in flight. Coordinator errors come from a broker that is not the coordinator.
	return err
}

// confirming sends each successful heartbeat again with a generation that no group has, because the
// broker may have begun to load the group just before the first. A loading coordinator accepts the
// second too. ILLEGAL_GENERATION comes only from one that has loaded the group and knows the member.
type confirming struct{ kmsg.Requestor }

// Request implements kmsg.Requestor for heartbeats.
func (c confirming) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp, err := c.Requestor.Request(ctx, req)
	if err != nil || resp.(*kmsg.HeartbeatResponse).ErrorCode != 0 {
		return resp, err
	}
	stale := *req.(*kmsg.HeartbeatRequest)
	stale.Generation = math.MaxInt32
	proof, err := stale.RequestWith(ctx, c.Requestor)
	switch {
	case err != nil:
		return nil, err
	case proof.ErrorCode == 0:
		return nil, kerr.CoordinatorLoadInProgress
	case proof.ErrorCode == kerr.IllegalGeneration.Code:
		return resp, nil
	}
	return proof, nil
}
