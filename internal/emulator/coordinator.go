package emulator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// syncTimeout bounds how long a SyncGroup request waits for the leader's assignment.
const syncTimeout = 4 * time.Second

// Generation describes a new generation of a classic group.
type Generation struct {
	Group  string
	Number int32
	// Clients are the client IDs of the members in join order. The first is the leader. An empty
	// group has none.
	Clients []string
	// NewLeader is set if another member led the previous generation, or if there was none.
	NewLeader bool
}

// A group is the coordinator's view of a classic group, guarded by Cluster.groupsMu. Members are
// identified by [memberKey].
type group struct {
	joined  []string // in join order
	names   map[string]string
	joins   map[string]*kmsg.JoinGroupRequest
	current rebalance
}

// A rebalance is one generation. When a leader is gone, kfake tells every member that it leads, and uses
// the assignment of the last one. So the proxy elects the leader, by Kafka's rule, and puts that
// leader's assignment into every member's SyncGroup request.
type rebalance struct {
	generation int32
	protocol   string
	leader     string
	members    []string
	assignment []kmsg.SyncGroupRequestGroupAssignment
	synced     chan struct{} // closed once assignment is set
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
func (c *Cluster) notCoordinator(broker int32, request kmsg.Request) kmsg.Response {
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
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.coordinatorLocked(group) == broker {
		return nil
	}
	return response
}

func (c *Cluster) joinGroup(conn call, request *kmsg.JoinGroupRequest) (kmsg.Response, error) {
	if request.MemberID == "" && request.Version < 4 {
		// Old clients join without a member ID, but the proxy needs one beforehand (KIP-394).
		first := *request
		first.Version = 4
		response, err := conn.forward(&first)
		if err != nil {
			return nil, err
		}
		request.MemberID = response.(*kmsg.JoinGroupResponse).MemberID
	}
	release := c.holdSession(request.MemberID, conn)
	defer release()
	c.recordJoin(request, conn.clientID)
	response, err := conn.forward(request)
	if err != nil {
		return nil, err
	}
	if joined := response.(*kmsg.JoinGroupResponse); joined.ErrorCode == 0 {
		c.setLeader(request.Group, joined)
	}
	return response, nil
}

// recordJoin keeps a member's subscription, which only the leader receives.
func (c *Cluster) recordJoin(request *kmsg.JoinGroupRequest, clientID string) {
	key := memberKey(request.MemberID, request.InstanceID)
	if key == "" {
		return // it gets a member ID first
	}
	c.groupsMu.Lock()
	defer c.groupsMu.Unlock()
	g := c.groups[request.Group]
	if g == nil {
		g = &group{names: map[string]string{}, joins: map[string]*kmsg.JoinGroupRequest{}}
		c.groups[request.Group] = g
	}
	if !slices.Contains(g.joined, key) {
		g.joined = append(g.joined, key)
	}
	g.names[key], g.joins[key] = clientID, request
}

// subscription returns a member's metadata for the protocol of the current generation.
func (g *group) subscription(key string) []byte {
	for _, protocol := range g.joins[key].Protocols {
		if protocol.Name == g.current.protocol {
			return protocol.Metadata
		}
	}
	return nil
}

// setLeader puts exactly one leader into kfake's response.
func (c *Cluster) setLeader(name string, response *kmsg.JoinGroupResponse) {
	members := membersByKey(c.fake.GroupInfo(name))
	c.groupsMu.Lock()
	defer c.groupsMu.Unlock()
	g := c.groups[name]
	if g == nil || len(members) == 0 {
		response.ErrorCode = kerr.CoordinatorNotAvailable.Code
		return
	}
	// A group that was deleted and created again can repeat a generation.
	if g.current.generation != response.Generation || !slices.ContainsFunc(g.current.members, func(key string) bool { return members[key].MemberID != "" }) {
		c.beginGenerationLocked(name, g, response, members)
	}
	response.LeaderID, response.Members = members[g.current.leader].MemberID, nil
	if response.LeaderID != response.MemberID {
		return
	}
	for _, key := range g.current.members {
		member := kmsg.NewJoinGroupResponseMember()
		member.MemberID = members[key].MemberID
		member.InstanceID = members[key].InstanceID
		member.ProtocolMetadata = g.subscription(key)
		response.Members = append(response.Members, member)
	}
}

func (c *Cluster) beginGenerationLocked(name string, g *group, response *kmsg.JoinGroupResponse, members map[string]kfake.GroupMember) {
	before := g.current
	g.current = rebalance{generation: response.Generation, synced: make(chan struct{})}
	if response.Protocol != nil {
		g.current.protocol = *response.Protocol
	}
	g.joined = slices.DeleteFunc(g.joined, func(key string) bool {
		_, present := members[key]
		if present {
			g.current.members = append(g.current.members, key)
		}
		gone := !present && slices.Contains(before.members, key)
		if gone {
			delete(g.joins, key)
		}
		return gone
	})
	if len(g.current.members) == 0 {
		return
	}
	g.current.leader = g.current.members[0]
	if c.config.OnGeneration != nil {
		event := Generation{Group: name, Number: g.current.generation, NewLeader: before.leader != g.current.leader}
		for _, key := range g.current.members {
			event.Clients = append(event.Clients, g.names[key])
		}
		c.config.OnGeneration(event)
	}
}

// ResetGroup forgets the leader and the join order of a group that has no members.
func (c *Cluster) ResetGroup(name string) {
	c.groupsMu.Lock()
	defer c.groupsMu.Unlock()
	delete(c.groups, name)
}

// syncGroup waits for the leader's assignment, and forwards the request with it.
func (c *Cluster) syncGroup(conn call, request *kmsg.SyncGroupRequest) (kmsg.Response, error) {
	release := c.holdSession(request.MemberID, conn)
	defer release()
	members := membersByKey(c.fake.GroupInfo(request.Group))
	c.groupsMu.Lock()
	g := c.groups[request.Group]
	if g == nil || g.current.synced == nil || g.current.generation != request.Generation {
		c.groupsMu.Unlock()
		return conn.forward(request) // kfake rejects it
	}
	synced := g.current.synced
	leads := g.current.leader == memberKey(request.MemberID, request.InstanceID)
	first := leads && g.current.assignment == nil
	if first {
		g.current.assignment = append([]kmsg.SyncGroupRequestGroupAssignment{}, request.GroupAssignment...)
	}
	var record *kgo.Record
	if leads {
		record = g.metadataRecord(request.Group, c.config.OffsetsPartition(request.Group, offsetsPartitions), members)
	}
	c.groupsMu.Unlock()

	ctx, cancel := context.WithTimeout(context.Background(), syncTimeout)
	defer cancel()
	if leads { // as in Kafka, the record is written before any member gets its assignment
		if err := c.direct.ProduceSync(ctx, record).FirstErr(); err != nil {
			return nil, fmt.Errorf("write to %s: %w", offsetsTopic, err)
		}
	}
	if first {
		close(synced)
	}
	select {
	case <-synced:
		c.groupsMu.Lock()
		if g.current.generation == request.Generation {
			request.GroupAssignment = g.current.assignment
		}
		c.groupsMu.Unlock()
	case <-ctx.Done(): // the leader is gone, which kfake detects
	case <-conn.gone:
		return nil, ErrRefused
	}
	return conn.forward(request)
}

// metadataRecord returns the record that a coordinator writes to __consumer_offsets when a rebalance
// completes. It is the only source of a group's leader and generation for the inspector.
func (g *group) metadataRecord(name string, partition int32, members map[string]kfake.GroupMember) *kgo.Record {
	key := kmsg.NewGroupMetadataKey()
	key.Version, key.Group = 2, name
	value := kmsg.NewGroupMetadataValue()
	value.Version = 3
	value.Generation = g.current.generation
	value.CurrentStateTimestamp = time.Now().UnixMilli()
	value.ProtocolType, value.Protocol = g.joins[g.current.leader].ProtocolType, new(g.current.protocol)
	value.Leader = new(members[g.current.leader].MemberID)
	for _, k := range g.current.members {
		m := kmsg.NewGroupMetadataValueMember()
		m.MemberID = members[k].MemberID
		m.InstanceID = members[k].InstanceID
		m.ClientID = members[k].ClientID
		m.ClientHost = clientHost
		m.SessionTimeoutMillis, m.RebalanceTimeoutMillis = g.joins[k].SessionTimeoutMillis, g.joins[k].RebalanceTimeoutMillis
		m.Subscription = g.subscription(k)
		for _, assigned := range g.current.assignment {
			if assigned.MemberID == m.MemberID {
				m.Assignment = assigned.MemberAssignment
			}
		}
		value.Members = append(value.Members, m)
	}
	return &kgo.Record{
		Topic: offsetsTopic, Partition: partition,
		Key: key.AppendTo(nil), Value: value.AppendTo(nil),
	}
}
