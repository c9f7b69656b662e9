package emulator

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// sessionCheckInterval is well below the shortest session timeout that the cluster accepts.
const sessionCheckInterval = 200 * time.Millisecond

// watchSessions corrects kfake's handling of sessions until ctx is canceled. No response shows that
// kfake has evicted a group's last member, and it evicts members that Kafka would keep.
func (c *Cluster) watchSessions(ctx context.Context) {
	ticker := time.NewTicker(sessionCheckInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		c.groupsMu.Lock()
		names := slices.Sorted(maps.Keys(c.groups))
		c.groupsMu.Unlock()
		for _, name := range names {
			info := c.fake.GroupInfo(name)
			if info == nil {
				continue // it was deleted
			}
			c.extendSessions(ctx, info)
			if len(info.Members) == 0 && c.hasCoordinator(name) {
				c.reportEmpty(info)
			}
		}
	}
}

func (c *Cluster) hasCoordinator(group string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	coordinator := c.coordinatorLocked(group)
	_, stopped := c.stopped[coordinator]
	return coordinator != NoLeader && !stopped
}

// holdSession keeps a member from being evicted until release is called. It replaces the member's earlier
// hold, because kfake never responds to a request that the member has repeated on another connection.
func (c *Cluster) holdSession(memberID string, conn call) (release func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held[memberID] = conn
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.held[memberID] == conn {
			delete(c.held, memberID)
		}
	}
}

// extendSessions sends heartbeats for the members whose sessions cannot expire in Kafka: those that
// wait for a JoinGroup or SyncGroup response, and all members of a group without a coordinator.
func (c *Cluster) extendSessions(ctx context.Context, info *kfake.GroupInfo) {
	coordinated := c.hasCoordinator(info.Group)
	for _, member := range info.Members {
		c.mu.Lock()
		_, held := c.held[member.MemberID]
		c.mu.Unlock()
		if coordinated && !held {
			continue
		}
		heartbeat := kmsg.NewPtrHeartbeatRequest()
		heartbeat.Group, heartbeat.Generation = info.Group, info.Epoch
		heartbeat.MemberID, heartbeat.InstanceID = member.MemberID, member.InstanceID
		_, _ = heartbeat.RequestWith(ctx, c.direct) // the next check repeats it
	}
}

// reportEmpty begins the generation without members, unless it or a later one has begun.
func (c *Cluster) reportEmpty(info *kfake.GroupInfo) {
	c.groupsMu.Lock()
	defer c.groupsMu.Unlock()
	g := c.groups[info.Group]
	if g == nil || len(g.current.members) == 0 || g.current.generation >= info.Epoch {
		return
	}
	c.beginGenerationLocked(info.Group, g, &kmsg.JoinGroupResponse{Generation: info.Epoch}, nil)
	if c.config.OnGeneration != nil {
		c.config.OnGeneration(Generation{Group: info.Group, Number: info.Epoch})
	}
}
