package playground

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/predict"
)

// A group is the coordinator's view of a classic group, under the engine's lock. Members are
// identified by [memberKey].
type group struct {
	joined []string // in join order
	names  map[string]string
	joins  map[string]*kmsg.JoinGroupRequest
	round  round
}

// A round is one generation. When a leader is gone, kfake tells every member that it leads, and uses
// the assignment of the last one. So the proxy elects the leader, by Kafka's rule, and puts that
// leader's assignment into every member's SyncGroup request.
type round struct {
	generation int32
	protocol   string
	leader     string
	members    []string
	plan       []kmsg.SyncGroupRequestGroupAssignment
	planned    chan struct{} // closed once plan is set
}

// memberKey identifies a static member by its instance ID, because its member ID changes on restart.
func memberKey(id string, instance *string) string {
	if instance != nil {
		return "instance " + *instance
	}
	return id
}

func membersByKey(info *kfake.GroupInfo) map[string]kfake.GroupMember {
	members := map[string]kfake.GroupMember{}
	if info != nil {
		for _, m := range info.Members {
			members[memberKey(m.MemberID, m.InstanceID)] = m
		}
	}
	return members
}

// notCoordinator returns NOT_COORDINATOR for a membership request to the wrong broker, or nil.
func (e *Engine) notCoordinator(broker int32, request kmsg.Request) kmsg.Response {
	response := request.ResponseKind()
	var group string
	switch r := request.(type) {
	case *kmsg.JoinGroupRequest:
		group, response.(*kmsg.JoinGroupResponse).ErrorCode = r.Group, kerr.NotCoordinator.Code
	case *kmsg.SyncGroupRequest:
		group, response.(*kmsg.SyncGroupResponse).ErrorCode = r.Group, kerr.NotCoordinator.Code
	case *kmsg.HeartbeatRequest:
		group, response.(*kmsg.HeartbeatResponse).ErrorCode = r.Group, kerr.NotCoordinator.Code
	case *kmsg.LeaveGroupRequest:
		group, response.(*kmsg.LeaveGroupResponse).ErrorCode = r.Group, kerr.NotCoordinator.Code
	default:
		return nil
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.coordinatorLocked(group) == broker {
		return nil
	}
	return response
}

func (e *Engine) joinGroup(c call, request *kmsg.JoinGroupRequest) (kmsg.Response, error) {
	if request.MemberID == "" && request.Version < 4 {
		// Old clients join without a member ID, but the proxy needs one beforehand (KIP-394).
		first := *request
		first.Version = 4
		response, err := c.forward(&first)
		if err != nil {
			return nil, err
		}
		request.MemberID = response.(*kmsg.JoinGroupResponse).MemberID
	}
	e.noteJoin(request, c.clientID)
	response, err := c.forward(request)
	if err != nil {
		return nil, err
	}
	if joined := response.(*kmsg.JoinGroupResponse); joined.ErrorCode == 0 {
		e.nameLeader(request.Group, joined)
	}
	return response, nil
}

// noteJoin keeps a member's subscription, which only the leader receives.
func (e *Engine) noteJoin(request *kmsg.JoinGroupRequest, clientID string) {
	key := memberKey(request.MemberID, request.InstanceID)
	if key == "" {
		return // it gets a member ID first
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	g := e.coordinated[request.Group]
	if g == nil {
		g = &group{names: map[string]string{}, joins: map[string]*kmsg.JoinGroupRequest{}}
		e.coordinated[request.Group] = g
	}
	if !slices.Contains(g.joined, key) {
		g.joined = append(g.joined, key)
	}
	g.names[key], g.joins[key] = clientID, request
}

// subscription returns a member's metadata for the protocol of the current generation.
func (g *group) subscription(key string) []byte {
	for _, protocol := range g.joins[key].Protocols {
		if protocol.Name == g.round.protocol {
			return protocol.Metadata
		}
	}
	return nil
}

// nameLeader puts exactly one leader into kfake's response.
func (e *Engine) nameLeader(name string, response *kmsg.JoinGroupResponse) {
	members := membersByKey(e.fake.GroupInfo(name))
	e.mu.Lock()
	defer e.mu.Unlock()
	g := e.coordinated[name]
	if g == nil || len(members) == 0 {
		response.ErrorCode = kerr.CoordinatorNotAvailable.Code
		return
	}
	// A group that was deleted and created again can repeat a generation.
	if g.round.generation != response.Generation || !slices.ContainsFunc(g.round.members, func(key string) bool { return members[key].MemberID != "" }) {
		e.beginRoundLocked(name, g, response, members)
	}
	response.LeaderID, response.Members = members[g.round.leader].MemberID, nil
	if response.LeaderID != response.MemberID {
		return
	}
	for _, key := range g.round.members {
		member := kmsg.NewJoinGroupResponseMember()
		member.MemberID, member.InstanceID, member.ProtocolMetadata = members[key].MemberID, members[key].InstanceID, g.subscription(key)
		response.Members = append(response.Members, member)
	}
}

func (e *Engine) beginRoundLocked(name string, g *group, response *kmsg.JoinGroupResponse, members map[string]kfake.GroupMember) {
	before := g.round
	g.round = round{generation: response.Generation, planned: make(chan struct{})}
	if response.Protocol != nil {
		g.round.protocol = *response.Protocol
	}
	g.joined = slices.DeleteFunc(g.joined, func(key string) bool {
		_, present := members[key]
		if present {
			g.round.members = append(g.round.members, key)
		}
		gone := !present && slices.Contains(before.members, key)
		if gone {
			delete(g.joins, key)
		}
		return gone
	})
	if len(g.round.members) == 0 {
		return
	}
	g.round.leader = g.round.members[0]
	if c := e.companyLocked(name); c != nil {
		for _, p := range c.members {
			if !slices.ContainsFunc(g.round.members, func(key string) bool { return g.names[key] == p.name }) {
				p.has = nil // its partitions are reassigned
			}
		}
	}
	if before.leader == g.round.leader {
		e.touchLocked()
		return
	}
	e.sayLeaderLocked(name, g.names[g.round.leader], g.names[before.leader])
}

func (e *Engine) sayLeaderLocked(group, leader, former string) {
	if former == "" {
		e.sayLocked(AboutGroup, fmt.Sprintf("%s is the leader of %s, because it joined first.", leader, group))
		return
	}
	e.sayLocked(AboutGroup, fmt.Sprintf("%s replaces %s as the leader of %s, because the coordinator picks one of the remaining members.", leader, former, group))
}

// syncGroup waits for the leader's assignment, and forwards the request with it.
func (e *Engine) syncGroup(c call, request *kmsg.SyncGroupRequest) (kmsg.Response, error) {
	members := membersByKey(e.fake.GroupInfo(request.Group))
	e.mu.Lock()
	g := e.coordinated[request.Group]
	if g == nil || g.round.planned == nil || g.round.generation != request.Generation {
		e.mu.Unlock()
		return c.forward(request) // kfake rejects it
	}
	planned := g.round.planned
	leads := g.round.leader == memberKey(request.MemberID, request.InstanceID)
	first := leads && g.round.plan == nil
	if first {
		g.round.plan = append([]kmsg.SyncGroupRequestGroupAssignment{}, request.GroupAssignment...)
	}
	var record *kgo.Record
	if leads {
		record = g.metadataRecord(request.Group, members)
	}
	e.mu.Unlock()

	ctx, cancel := context.WithTimeout(context.Background(), memberSession)
	defer cancel()
	if leads { // as in Kafka, the record is written before any member gets its assignment
		if err := e.offsetsLog.ProduceSync(ctx, record).FirstErr(); err != nil {
			return nil, fmt.Errorf("write to %s: %w", predict.OffsetsTopic, err)
		}
	}
	if first {
		close(planned)
	}
	select {
	case <-planned:
		e.mu.Lock()
		if g.round.generation == request.Generation {
			request.GroupAssignment = g.round.plan
		}
		e.mu.Unlock()
	case <-ctx.Done(): // the leader is gone, which kfake detects
	case <-c.gone:
		return nil, errUnreachable
	}
	return c.forward(request)
}

// metadataRecord returns the record that a coordinator writes to __consumer_offsets when a rebalance
// completes. It is the only source of a group's leader and generation for the inspector.
func (g *group) metadataRecord(name string, members map[string]kfake.GroupMember) *kgo.Record {
	key := kmsg.NewGroupMetadataKey()
	key.Version, key.Group = 2, name
	value := kmsg.NewGroupMetadataValue()
	value.Version, value.Generation, value.CurrentStateTimestamp = 3, g.round.generation, time.Now().UnixMilli()
	value.ProtocolType, value.Protocol = g.joins[g.round.leader].ProtocolType, kmsg.StringPtr(g.round.protocol)
	value.Leader = kmsg.StringPtr(members[g.round.leader].MemberID)
	for _, k := range g.round.members {
		m := kmsg.NewGroupMetadataValueMember()
		m.MemberID, m.InstanceID, m.ClientID, m.ClientHost = members[k].MemberID, members[k].InstanceID, members[k].ClientID, clientHost
		m.SessionTimeoutMillis, m.RebalanceTimeoutMillis = g.joins[k].SessionTimeoutMillis, g.joins[k].RebalanceTimeoutMillis
		m.Subscription = g.subscription(k)
		for _, assigned := range g.round.plan {
			if assigned.MemberID == m.MemberID {
				m.Assignment = assigned.MemberAssignment
			}
		}
		value.Members = append(value.Members, m)
	}
	return &kgo.Record{
		Topic: predict.OffsetsTopic, Partition: inspect.OffsetsPartition(name, offsetsPartitions),
		Key: key.AppendTo(nil), Value: value.AppendTo(nil),
	}
}
