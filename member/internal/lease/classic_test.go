package lease

import (
	"context"
	"errors"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/member/internal/channel"
)

// hangUp stands for a connection that closes instead of a response.
var hangUp = &kerr.Error{Message: "connection closed"}

// scriptedClassic returns the source of static member "m" in generation 7. Its heartbeats get the given
// responses, of which the last repeats. Those in an impossible generation get the proofs instead.
// The coordinator rejects the first probe for a loaded group, as other broker implementations may.
func scriptedClassic(t *testing.T, responses, proofs []*kerr.Error) Classic {
	cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1))
	cluster.ControlKey(int16(kmsg.OffsetFetch), func(request kmsg.Request) (kmsg.Response, error, bool) {
		resp := request.ResponseKind().(*kmsg.OffsetFetchResponse)
		resp.Groups = []kmsg.OffsetFetchResponseGroup{{ErrorCode: kerr.InvalidRequest.Code}}
		return resp, nil, true
	})
	cluster.ControlKey(int16(kmsg.Heartbeat), func(request kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		req := request.(*kmsg.HeartbeatRequest)
		resp := request.ResponseKind().(*kmsg.HeartbeatResponse)
		script := &responses
		if req.Generation == math.MaxInt32 {
			script = &proofs
		}
		wrongGeneration := script == &responses && req.Generation != 7
		if req.Group != "g" || req.MemberID != "m" || req.InstanceID == nil || wrongGeneration || len(*script) == 0 {
			t.Errorf("got the heartbeat %+v, want only those of the script", req)
			return resp, nil, true
		}
		next := (*script)[0]
		if len(*script) > 1 {
			*script = (*script)[1:]
		}
		if next == hangUp {
			return nil, hangUp, true
		} else if next != nil {
			resp.ErrorCode = next.Code
		}
		return resp, nil, true
	})
	settings := kgox.Settings{Group: "g", Instance: "i", Session: 10 * time.Second}
	return Classic{
		Route: channel.For(cluster.NewClient(t, kgo.RequestRetries(0)), settings).Coordinator(channel.Urgent), Settings: settings,
		Identity:  func() (string, int32) { return "m", 7 },
		Interpret: func(_ int32, result error) error { return result },
	}
}

func TestConfirmTrustsOnlyACoordinatorThatHasLoadedTheGroup(t *testing.T) {
	type codes = []*kerr.Error
	ok := codes{nil}
	known := codes{kerr.IllegalGeneration}
	unknown := kerr.UnknownMemberID
	for name, c := range map[string]struct {
		responses, proofs codes
		want              error
	}{
		"member":                     {ok, known, nil},
		"rebalancing":                {codes{kerr.RebalanceInProgress, unknown}, nil, RebalancingIn(7)},
		"evicted":                    {codes{unknown, nil}, nil, ErrLost},
		"evicted before the proof":   {ok, codes{unknown}, ErrLost},
		"loading, then member":       {ok, codes{nil, kerr.IllegalGeneration}, nil},
		"loading, then evicted":      {codes{nil, unknown}, ok, ErrLost},
		"loads twice, then evicted":  {codes{nil, nil, unknown}, ok, ErrLost},
		"proof lost, then evicted":   {codes{nil, unknown}, codes{hangUp}, ErrLost},
		"response lost, then member": {codes{hangUp, nil}, known, nil},
		"moved, then member":         {codes{kerr.NotCoordinator, nil}, known, nil},
		"keeps moving":               {codes{kerr.NotCoordinator}, nil, kerr.NotCoordinator},
		"new generation in flight":   {codes{kerr.IllegalGeneration, nil}, nil, kerr.IllegalGeneration},
		"never checks generations":   {ok, ok, nil},
	} {
		for method, confirm := range map[string]func(Classic, context.Context, string) (time.Time, error){"Confirm": Classic.Confirm, "ConfirmSynced": Classic.ConfirmSynced} {
			t.Run(name+"/"+method, func(t *testing.T) {
				kafkatest.InVirtualTime(t, func(t *testing.T) {
					if _, err := confirm(scriptedClassic(t, c.responses, c.proofs), t.Context(), "m"); !errors.Is(err, c.want) {
						t.Errorf("got %v, want %v", err, c.want)
					}
				})
			})
		}
	}
}

func TestAHeartbeatCountsOnlyForItsMemberAndAsInterpreted(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		c := scriptedClassic(t, []*kerr.Error{nil}, nil)
		if _, err := c.Heartbeat(t.Context(), "previous"); !errors.Is(err, ErrLost) {
			t.Errorf("got %v for a previous member ID, want ErrLost", err)
		}
		c.Interpret = func(generation int32, _ error) error { return RebalancingIn(generation) }
		if _, err := c.Heartbeat(t.Context(), "m"); err != RebalancingIn(7) {
			t.Errorf("got %#v before the SyncGroup, want RebalancingIn(7)", err)
		}
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := c.Confirm(canceled, "m"); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v without a coordinator, want context.Canceled", err)
		}
	})
}

func TestHeartbeatTriesTheGenerationThatTheMemberMissed(t *testing.T) {
	illegal := kerr.IllegalGeneration
	rebalancing := kerr.RebalanceInProgress.Code
	unknown := kerr.UnknownMemberID.Code
	for name, c := range map[string]struct {
		group       int32 // the coordinator's generation; the member's is 7
		code        int16 // the response to a heartbeat in that generation
		probe       int16 // the response to the probe for the group's type
		learnsAfter int32 // the heartbeat after which the member knows that generation
		want        error
		wantSent    int32
		vendor      string // the prefix of the cluster ID
	}{
		"up to date":                  {group: 7, wantSent: 1},
		"in the next rebalance":       {group: 8, code: rebalancing, want: ErrRebalancing, wantSent: 2},
		"server-side assignment":      {group: 8, code: rebalancing, probe: unknown, want: illegal, wantSent: 2},
		"unknown group type":          {group: 8, code: rebalancing, probe: kerr.InvalidRequest.Code, want: illegal, wantSent: 2},
		"Redpanda":                    {group: 8, code: rebalancing, vendor: "redpanda.", want: illegal, wantSent: 1},
		"stable group":                {group: 8, want: illegal, wantSent: 2},
		"response before the repeat":  {group: 8, learnsAfter: 1, want: illegal, wantSent: 1},
		"response during the repeat":  {group: 8, learnsAfter: 2, wantSent: 2},
		"evicted before the repeat":   {group: 8, code: unknown, want: ErrLost, wantSent: 2},
		"two generations were missed": {group: 9, code: rebalancing, want: illegal, wantSent: 2},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				var known, sent atomic.Int32
				known.Store(7)
				cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.ClusterID(c.vendor+"test"))
				cluster.ControlKey(int16(kmsg.OffsetFetch), func(request kmsg.Request) (kmsg.Response, error, bool) {
					resp := request.ResponseKind().(*kmsg.OffsetFetchResponse)
					resp.Groups = []kmsg.OffsetFetchResponseGroup{{ErrorCode: c.probe}}
					return resp, nil, true
				})
				cluster.ControlKey(int16(kmsg.Heartbeat), func(request kmsg.Request) (kmsg.Response, error, bool) {
					cluster.KeepControl()
					if sent.Add(1) == c.learnsAfter {
						known.Store(c.group)
					}
					resp := request.ResponseKind().(*kmsg.HeartbeatResponse)
					resp.ErrorCode = illegal.Code
					if request.(*kmsg.HeartbeatRequest).Generation == c.group {
						resp.ErrorCode = c.code
					}
					return resp, nil, true
				})
				settings := kgox.Settings{Group: "g", Session: 10 * time.Second}
				client := cluster.NewClient(t)
				// Any request that kgo routes to the coordinator, such as JoinGroup, makes it learn the cluster ID.
				if _, err := client.Request(t.Context(), &kmsg.LeaveGroupRequest{Group: "g"}); err != nil {
					t.Fatal(err)
				}
				source := Classic{
					Route:     channel.For(client, settings).Coordinator(channel.Urgent),
					Settings:  settings,
					Identity:  func() (string, int32) { return "m", known.Load() },
					Interpret: func(_ int32, result error) error { return result },
				}

				_, err := source.Heartbeat(t.Context(), "m")
				if !errors.Is(err, c.want) || sent.Load() != c.wantSent {
					t.Errorf("got %v after %d heartbeats, want %v after %d", err, sent.Load(), c.want, c.wantSent)
				}
				if generation, ok := errors.AsType[RebalancingIn](err); ok {
					t.Errorf("got RebalancingIn(%d), want a result that does not restart the rebalance timeout", generation)
				}
			})
		})
	}
}

// The probe says only whether a heartbeat can be trusted, and nothing about the member.
func TestConfirmNeedsBothTheProbeAndTheHeartbeat(t *testing.T) {
	for name, c := range map[string]struct {
		probe, heartbeat scripted.Reply
		want             error
	}{
		"loaded, but evicted":   {heartbeat: scripted.Reply{Err: kerr.UnknownMemberID}, want: ErrLost},
		"accepted, but loading": {probe: scripted.Reply{Err: kerr.CoordinatorLoadInProgress}, want: channel.ErrUnavailable},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				coordinator := scripted.NewCoordinator(t)
				coordinator.Reply(kmsg.OffsetFetch, c.probe)
				coordinator.Reply(kmsg.Heartbeat, c.heartbeat)
				client := scripted.NewClient(t, coordinator.Options()...)
				settings := kgox.Settings{Group: "g", Session: 10 * time.Second}
				source := Classic{
					Route:     channel.For(client, settings).Coordinator(channel.Urgent),
					Settings:  settings,
					Identity:  func() (string, int32) { return "m", 0 },
					Interpret: func(_ int32, result error) error { return result },
				}
				ctx, cancel := context.WithTimeout(t.Context(), settings.Session)
				defer cancel()
				if _, err := source.Confirm(ctx, "m"); !errors.Is(err, c.want) {
					t.Errorf("got %v, want %v", err, c.want)
				}
			})
		})
	}
}
