package poll

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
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

// search finds the coordinator of unplaced groups with DescribeGroups, which only the coordinator
// accepts. FindCoordinator could create __consumer_offsets.
func (c *coordinatorWatch) search(ctx context.Context) {
	names := c.unplaced()
	if len(names) == 0 {
		c.clearFailure(ctx, kindSearch)
		return
	}
	all := true
	for batch := range slices.Chunk(names, watchBatch) {
		if !c.searchFor(ctx, batch) {
			all = false
		}
	}
	if !all {
		return
	}
	c.clearFailure(ctx, kindSearch)
	c.mu.Lock()
	c.searched[c.node] = true
	everywhere := !slices.ContainsFunc(c.layout.brokers, func(node int32) bool { return !c.searched[node] })
	c.mu.Unlock()
	if everywhere {
		for _, name := range c.unplaced() {
			c.failed(ctx, subject{part: partGroup + name}, time.Now(), rpc.HiddenGroup(name, kerr.TopicAuthorizationFailed))
		}
	}
}

// searchFor describes one batch, and returns false if the request failed.
func (c *coordinatorWatch) searchFor(ctx context.Context, names []string) bool {
	resp, at, err := sendLimited[*kmsg.DescribeGroupsResponse](ctx, c.watcher, c.node, false, pollTimeout, rpc.DescribeRequest(wire.TypeClassic, names))
	if err != nil {
		c.fail(ctx, kindSearch, at, problem.From(err, "", fmt.Sprintf("determine which groups broker %d coordinates", c.node), "DESCRIBE on each group"))
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range resp.Groups {
		group := c.names[resp.Groups[i].Group]
		if group != nil && rpc.IsFromCoordinator(kerr.ErrorForCode(resp.Groups[i].ErrorCode)) {
			group.found = wire.Known(c.node)
		}
	}
	return true
}

// coordinates reports whether to poll this broker for a group. Without __consumer_offsets there are
// no groups, and any broker can confirm that. The caller holds mu.
func (c *coordinatorWatch) coordinates(name string, group *watchedGroup) bool {
	return c.offsetsAbsent() || c.coordinatorOf(name, group) == c.node
}

// coordinatorOf returns a group's coordinator, or -1 if unknown. It prefers a coordinator that was
// looked up, then the leader of the group's partition, then the broker that listed the group. The
// caller holds mu.
func (w *watcher) coordinatorOf(name string, group *watchedGroup) int32 {
	switch {
	case group.found != nil && slices.Contains(w.layout.brokers, *group.found):
		return *group.found // must be live: a removed broker is not polled, so it never rejects
	case len(w.layout.offsets) > 0:
		_, leader := w.layout.place(name)
		return leader
	case group.listed:
		return group.lister
	}
	return -1
}

// maxRejections is the number of rejections after which a group's coordinator is looked up. A few
// are normal while a leader change propagates.
const maxRejections = 2

// reject records that this broker does not coordinate a group. Without __consumer_offsets every
// broker responds that way, and it means that the group does not exist.
func (c *coordinatorWatch) reject(name string, snapshot *watch.GroupsLook) {
	c.mu.Lock()
	absent := c.offsetsAbsent()
	if group := c.names[name]; group != nil && !absent {
		group.rejections++
		group.found = nil
	}
	c.mu.Unlock()
	if absent {
		c.ruleOutType(name, snapshot)
	}
}

// findRejected looks up the groups that this broker keeps rejecting although it leads their
// partition.
func (c *coordinatorWatch) findRejected(ctx context.Context) {
	if layout, _ := c.layoutNow(); !layout.mayFindCoordinator {
		return
	}
	c.mu.Lock()
	var groups []string
	for name, group := range c.names {
		if group.rejections >= maxRejections && group.found == nil && c.coordinatorOf(name, group) == c.node && len(groups) < watchBatch {
			groups = append(groups, name)
		}
	}
	c.mu.Unlock()
	if len(groups) == 0 {
		c.clearFailure(ctx, kindCoordinators)
		return
	}
	slices.Sort(groups)
	req := rpc.CoordinatorsRequest(rpc.GroupKind, groups)
	req.CoordinatorKey = groups[0] // before v4 (Kafka 3.0), brokers read only this key
	resp, at, err := sendLimited[*kmsg.FindCoordinatorResponse](ctx, c.watcher, c.node, false, pollTimeout, req)
	if err != nil {
		c.fail(ctx, kindCoordinators, at, problem.From(err, "", fmt.Sprintf("find the coordinators of groups that broker %d rejects", c.node), "DESCRIBE on each group"))
		return
	}
	c.clearFailure(ctx, kindCoordinators)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, result := range rpc.CoordinatorsIn(resp, groups[0]) {
		if group := c.names[result.Key]; group != nil && result.ErrorCode == 0 && group.rejections >= maxRejections {
			group.found = wire.Known(result.NodeID)
		}
	}
}

// offlineGroups returns a problem if watched groups may be in a partition of __consumer_offsets without
// a leader. No broker is polled for such groups, so no request fails.
func (w *watcher) offlineGroups(known layout, offsets *rpc.OffsetsTopic) []problem.Problem {
	if !w.opts.Groups || len(known.offsets) == 0 {
		return nil
	}
	if len(w.opts.GroupNames) == 0 {
		return rpc.OfflineProblems(offsets, "groups without a coordinator are not shown")
	}
	var names []string
	for _, name := range w.opts.GroupNames {
		if _, leader := known.place(name); leader < 0 {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return rpc.OfflineProblems(offsets, "there is no coordinator for "+problem.FewOf(names))
}

// offlineSeen reports the result of offlineGroups to the differ.
func offlineSeen(d *watch.Differ, offline []problem.Problem, at time.Time) []watch.Event {
	if len(offline) == 0 {
		return d.Saw(partGroups, nil, kindCoordinators, at)
	}
	p := offline[0]
	return d.Failed(watch.FailedLook{At: at, Part: partGroups, Of: kindCoordinators, Code: string(p.Code), Message: p.Message})
}
