package classic

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/request"
)

// When a KIP-848 member joins a classic group, the broker converts it to server-side assignment. Its
// JoinGroup responses then name no leader, so kgo behaves as a follower. A member that was not elected
// therefore probes the group's type.

// ErrLeaderless is member.ErrLeaderless.
var ErrLeaderless = errors.New("the group has no leader: a KIP-848 member joined, so the broker assigns partitions")

var errConverted = fmt.Errorf("%w: the group changed its protocol while the partition was being revoked", lease.ErrLost)

const (
	// maxProbeWait bounds how long a request of ours delays kgo's group goroutine.
	maxProbeWait = 250 * time.Millisecond
	// maxDrops limits the consecutive rebalances in which dropLeftovers removes partitions, so that an
	// unresponsive coordinator cannot keep them unconsumed.
	maxDrops = 2
)

// conversion tracks switches between the two group protocols. The Group's lock guards it.
type conversion struct {
	probe int // the number of the newest probe; older results are discarded

	unled        bool                     // the group was server-side, and no kgo client has led or triggered a rebalance since
	otherClients bool                     // it has had a member since then that is not a member.Member
	joinedWith   []assign.TopicPartitions // the partitions owned at the last JoinGroup
	joinedIn     int32                    // the generation before that JoinGroup
	joins        int                      // counts JoinGroup requests, each of which ends a revocation
	drops        int                      // see maxDrops

	serverSide bool  // a probe has found the group server-side, and no client has assigned since
	assignedIn int32 // the generation of the last assignment

	// mayReadmit is like serverSide, but a probe also clears it if the group is classic before the member rejoins.
	mayReadmit bool
}

func (g *Group) wasServerSide() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.conversion.mayReadmit
}

// noteDowngrade tells the owner if s completes a rebalance that began under server-side assignment. The conversion
// back raises the generation by one, so a larger step shows that the member was already behind.
func (g *Group) noteDowngrade(s syncResult) {
	client, _ := g.attached()
	if g.cfg.Owner == nil || client == nil {
		return
	}
	_, generation := client.GroupMetadata()
	g.mu.Lock()
	wasServerSide := g.conversion.serverSide
	wasBehind := generation > g.conversion.assignedIn+1
	g.conversion.assignedIn = generation
	g.mu.Unlock()
	if !wasServerSide {
		return
	}

	isClassic := !s.Foreign || !g.events.ServerSide()
	if !isClassic && wasBehind { // a Java leader's assignment looks like the broker's
		isClassic = g.probesAsClassic()
	}
	if !isClassic {
		return
	}
	g.mu.Lock()
	g.conversion.serverSide = false
	g.conversion.mayReadmit = false
	g.mu.Unlock()
	if wasBehind {
		g.cfg.Owner.Downgraded()
	}
}

// probesAsClassic reports whether the coordinator confirms in time that the group is classic.
func (g *Group) probesAsClassic() bool {
	_, s := g.attached()
	ctx, cancel := context.WithTimeout(g.ctx, s.Session/3)
	defer cancel()
	_, serverSide, err := request.ProbeGroup(ctx, g.channel.Load().Coordinator(channel.Normal))
	return err == nil && !serverSide
}

func (g *Group) noteConversionLocked(s syncResult) {
	g.conversion.unled = g.conversion.unled && s.Foreign
	if !s.leftOver {
		g.conversion.drops = 0
		return
	}
	g.conversion.drops++
	g.triggerLocked(g.settings.Heartbeat, "the assignment may be left over from server-side assignment")
}

// watchRevocationLocked probes the group's type once per heartbeat interval while the member revokes the
// partitions that s takes from it, and reports them as lost if the type changes.
//
// A conversion in either direction keeps what members are assigned, not what they own
// (ConsumerGroup.fromClassicGroup, ClassicGroup.fromConsumerGroup). The next owner then does not wait.
func (g *Group) watchRevocationLocked(s syncResult, owned []assign.TopicPartitions) {
	had := g.conversion.joinedWith
	join := g.conversion.joins
	settings := g.settings
	if g.cfg.Owner == nil || g.client == nil || g.ctx.Err() != nil || !s.protocol.Cooperative || groupmeta.Subset(had, owned) {
		return
	}
	// The first probe after a conversion is still to come. But only a broker revokes without a new generation.
	_, generation := g.client.GroupMetadata()
	byBroker := s.Foreign && (generation == g.conversion.joinedIn || g.events.ServerSide())
	revoking := func() bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		return g.conversion.joins == join
	}
	g.background.Go(func() {
		for xtime.Sleep(g.ctx, settings.Heartbeat) && revoking() {
			ctx, cancel := context.WithTimeout(g.ctx, settings.Session/3)
			_, serverSide, err := request.ProbeGroup(ctx, g.channel.Load().Coordinator(channel.Normal))
			cancel()
			if err == nil && serverSide != byBroker && revoking() {
				g.cfg.Owner.CancelDrains(owned, errConverted)
				return
			}
		}
	})
}

// probeConversion probes the group's type in the background, and closes the channel after the first result.
//
// While the group is server-side, it probes again once per session timeout. The conversion back usually
// starts a rebalance. It does not if the last KIP-848 member is static and restarts with the classic
// protocol, or if the coordinator fails over just then. This member then triggers one, to elect a leader.
func (g *Group) probeConversion() <-chan struct{} {
	done := make(chan struct{})
	g.mu.Lock()
	defer g.mu.Unlock()
	client, s := g.client, g.settings
	if client == nil || g.ctx.Err() != nil {
		close(done)
		return done
	}
	g.conversion.probe++
	probe := g.conversion.probe
	g.background.Go(func() {
		serverSide := g.probeOnce(s, probe)
		close(done)
		for ; serverSide; serverSide = g.probeOnce(s, probe) {
			if !xtime.Sleep(g.ctx, s.Session) {
				return
			}
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.conversion.unled {
			g.triggerElectionLocked(probe, "the group returned to the classic protocol without a leader")
		}
	})
	return done
}

// probeOnce reports whether the group is server-side as far as is known, or false if a newer probe has started.
func (g *Group) probeOnce(s kgox.Settings, probe int) bool {
	ctx, cancel := context.WithTimeout(g.ctx, s.Session)
	defer cancel()
	_, is, err := request.ProbeGroup(ctx, g.channel.Load().Coordinator(channel.Normal))

	g.mu.Lock()
	was := g.events.ServerSide()
	stale := probe != g.conversion.probe
	if !stale && is {
		g.conversion.unled = true
		g.conversion.otherClients = false
		g.conversion.serverSide = true
		g.conversion.mayReadmit = true
	}
	isClassic := !stale && err == nil && !is
	if isClassic && g.membership.synced {
		g.conversion.mayReadmit = false
	}
	g.mu.Unlock()

	switch {
	case stale:
		return false
	case err != nil || is == was:
		return was
	case is:
		g.endTerm(ErrLeaderless)
		g.events.Emit(events.Event{Kind: events.Leaderless, Err: ErrLeaderless})
	default:
		g.events.Emit(events.Event{Kind: events.LeaderRestored, Reason: "the group returned to the classic protocol"})
	}
	return is
}

// triggerElectionLocked triggers a rebalance in a group without a leader, unless one has started since the probe.
func (g *Group) triggerElectionLocked(probe int, reason string) {
	if probe == g.conversion.probe && g.ctx.Err() == nil && g.events.Phase() == events.StateFollowing {
		g.conversion.unled = false
		g.triggerLocked(g.settings.Heartbeat, reason)
	}
}

// ensureLeader triggers a rebalance if a static member has restarted as a follower, but the group may
// have no leader. That happens in two cases:
//
//   - The member was the last to switch from KIP-848 to the classic protocol. The broker then wrote its
//     assignment, so foreign is true.
//   - The coordinator named the member's own former ID, because JoinGroup before version 9 (Kafka 3.2)
//     cannot tell a leader to skip the assignment (KIP-814).
func (g *Group) ensureLeader(foreign bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ctx.Err() != nil {
		return
	}
	s := g.settings
	probe := g.conversion.probe
	g.background.Go(func() {
		ctx, cancel := context.WithTimeout(g.ctx, s.Session)
		defer cancel()
		coordinator, serverSide, err := request.ProbeGroup(ctx, g.channel.Load().Coordinator(channel.Normal))
		if err != nil || serverSide {
			return
		}
		if !foreign && supportsSkipAssignment(ctx, g.channel.Load(), coordinator) {
			return
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		g.triggerElectionLocked(probe, "a static member restarted and may have been the leader")
	})
}

// supportsSkipAssignment reports whether both the client and the broker implement KIP-814.
func supportsSkipAssignment(ctx context.Context, ch *channel.Channel, broker channel.Broker) bool {
	const since = 9
	if versions := kgox.Value[*kversion.Versions](ch.Client(), kgo.MaxVersions); versions != nil {
		if highest, _ := versions.LookupMaxKeyVersion(int16(kmsg.JoinGroup)); highest < since {
			return false
		}
	}
	resp, err := ch.Send(ctx, channel.Normal, broker, kmsg.NewPtrApiVersionsRequest())
	if err != nil {
		return true
	}
	for _, key := range resp.Response.(*kmsg.ApiVersionsResponse).ApiKeys {
		if key.ApiKey == int16(kmsg.JoinGroup) {
			return key.MaxVersion >= since
		}
	}
	return true
}

// dropLeftovers removes the member's new partitions from an assignment that may be left over from
// server-side assignment, and reports whether it did.
//
// When the last KIP-848 member leaves, Kafka stores a stable classic group with the target assignment,
// and starts a rebalance only in memory (GroupMetadataManager.convertToClassicGroup). A coordinator that
// takes over before that ends returns partitions that other members may still own.
func (g *Group) dropLeftovers(assigned map[string][]int32) bool {
	g.mu.Lock()
	client := g.client
	s := g.settings
	had := g.conversion.joinedWith
	trusted := g.membership.trusted
	accept := g.cfg.Owner == nil || g.leading != nil || g.conversion.otherClients || g.conversion.drops >= maxDrops
	g.mu.Unlock()
	if client == nil || accept || groupmeta.Subset(groupmeta.List(assigned), had) {
		return false
	}
	if id, _ := client.GroupMetadata(); s.Instance != "" && id != trusted {
		return false // a restarted static member gets its own partitions back; see ensureLeader
	}
	ctx, cancel := context.WithTimeout(g.ctx, s.Session/3)
	defer cancel()
	if !g.mayBeLeftOver(ctx) {
		return false
	}
	for topic, partitions := range assigned {
		assigned[topic] = slices.DeleteFunc(partitions, func(n int32) bool { return !groupmeta.Contains(had, topic, n) })
		if len(assigned[topic]) == 0 {
			delete(assigned, topic)
		}
	}
	return true
}

// mayBeLeftOver returns false if the group is server-side, if another client may have led it, or if the
// coordinator rejects the requests.
func (g *Group) mayBeLeftOver(ctx context.Context) bool {
	var group *kmsg.DescribeGroupsResponseGroup
	_, serverSide, err := request.ProbeGroup(ctx, g.channel.Load().Coordinator(channel.Normal))
	if err == nil && !serverSide {
		group, err = request.DescribeGroup(ctx, g.channel.Load())
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case err != nil:
		return !request.IsRejected(err)
	case group == nil:
		g.conversion.unled = true
		return false
	case group.State != "Stable": // subscriptions are not described during a rebalance
		return g.conversion.unled
	}
	g.conversion.otherClients = slices.ContainsFunc(group.Members, func(m kmsg.DescribeGroupsResponseGroupMember) bool {
		return !groupmeta.IsGroupkitMember(m.ProtocolMetadata)
	})
	return !g.conversion.otherClients
}
