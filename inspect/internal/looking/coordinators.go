package looking

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/ask"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/inspect/watch"
)

// unplaced returns the named groups whose coordinator is not known, because no broker lists
// them and __consumer_offsets is not shown.
func (c *coordinatorWatch) unplaced() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.layout.offsets) > 0 || c.offsetsAbsent() {
		return nil
	}
	var names []string
	for name, group := range c.names {
		if !group.listed && group.found == nil {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// search asks this broker to describe groups whose coordinator is not known. All brokers refuse
// but the coordinator. FindCoordinator could create __consumer_offsets.
func (c *coordinatorWatch) search(ctx context.Context) {
	names := c.unplaced()
	if len(names) == 0 {
		c.settle(ctx, ofSearch)
		return
	}
	all := true
	ask.Batches(names, watchBatch, func(batch []string) { all = c.searchFor(ctx, batch) && all })
	if !all {
		return
	}
	c.settle(ctx, ofSearch)
	c.mu.Lock()
	c.searched[c.node] = true
	everywhere := !slices.ContainsFunc(c.layout.brokers, func(node int32) bool { return !c.searched[node] })
	c.mu.Unlock()
	if everywhere {
		for _, name := range c.unplaced() {
			c.failed(ctx, sight{part: partGroup + name}, time.Now(), ask.HiddenGroup(name, kerr.TopicAuthorizationFailed))
		}
	}
}

// searchFor asks for one batch, and returns false if the broker did not answer.
func (c *coordinatorWatch) searchFor(ctx context.Context, names []string) bool {
	resp, at, err := askInTurn[*kmsg.DescribeGroupsResponse](ctx, c.watcher, c.node, false, lookTimeout, ask.DescribeRequest(wire.TypeClassic, names))
	if err != nil {
		c.fail(ctx, ofSearch, at, problem.From(err, "", fmt.Sprintf("determine which groups broker %d coordinates", c.node), "DESCRIBE on each group"))
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range resp.Groups {
		group := c.names[resp.Groups[i].Group]
		if group != nil && ask.IsFromCoordinator(kerr.ErrorForCode(resp.Groups[i].ErrorCode)) {
			group.found = wire.Known(c.node)
		}
	}
	return true
}

// coordinates reports whether this broker is to be asked for a group. Without
// __consumer_offsets there are no groups, and any broker can say so. The caller holds the
// lock.
func (c *coordinatorWatch) coordinates(name string, group *watchedGroup) bool {
	return c.offsetsAbsent() || c.coordinatorOf(name, group) == c.node
}

// coordinatorOf returns the broker that coordinates a group, -1 if not known: the leader of
// its partition; or, if that one refuses the group, the broker that was found instead; or the
// one that listed it, if __consumer_offsets is hidden. The caller holds the lock.
func (w *watcher) coordinatorOf(name string, group *watchedGroup) int32 {
	switch {
	case group.found != nil && slices.Contains(w.layout.brokers, *group.found):
		return *group.found // one that is gone is asked nothing, and so cannot refuse
	case len(w.layout.offsets) > 0:
		_, leader := w.layout.place(name)
		return leader
	case group.listed:
		return group.lister
	}
	return -1
}

// mostRefusals is how often a broker may refuse a group, as happens while an election spreads,
// before it is asked who coordinates it.
const mostRefusals = 2

// refuse notes that this broker does not coordinate a group. Without __consumer_offsets all
// brokers say so, and then the group does not exist.
func (c *coordinatorWatch) refuse(name, groupType string, taken *watch.GroupsLook) {
	c.mu.Lock()
	absent := c.offsetsAbsent()
	if group := c.names[name]; group != nil && !absent {
		group.refused++
		group.found = nil
	}
	c.mu.Unlock()
	if absent {
		c.isNot(name, groupType, taken)
	}
}

// findRefused asks this broker who coordinates the groups that it keeps refusing although it
// leads their partition. It asks only if __consumer_offsets is visible, because
// FindCoordinator would create it.
func (c *coordinatorWatch) findRefused(ctx context.Context) {
	if layout, _ := c.layoutNow(); len(layout.offsets) == 0 {
		return
	}
	c.mu.Lock()
	var groups []string
	for name, group := range c.names {
		if group.refused >= mostRefusals && group.found == nil && c.coordinatorOf(name, group) == c.node && len(groups) < watchBatch {
			groups = append(groups, name)
		}
	}
	c.mu.Unlock()
	if len(groups) == 0 {
		c.settle(ctx, ofCoordinators)
		return
	}
	slices.Sort(groups)
	req := ask.CoordinatorsRequest(ask.OfGroups, groups)
	req.CoordinatorKey = groups[0] // what a broker before v4 (Kafka 3.0) reads; it answers for that one
	resp, at, err := askInTurn[*kmsg.FindCoordinatorResponse](ctx, c.watcher, c.node, false, lookTimeout, req)
	if err != nil {
		c.fail(ctx, ofCoordinators, at, problem.From(err, "", fmt.Sprintf("find the coordinators of groups that broker %d rejects", c.node), "DESCRIBE on each group"))
		return
	}
	c.settle(ctx, ofCoordinators)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, answer := range ask.CoordinatorsIn(resp, groups[0]) {
		if group := c.names[answer.Key]; group != nil && answer.ErrorCode == 0 && group.refused >= mostRefusals {
			group.found = wire.Known(answer.NodeID)
		}
	}
}
