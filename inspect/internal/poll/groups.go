package poll

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/xtime"
)

const (
	// listInterval is the interval between ListGroups requests.
	listInterval = 5 * time.Second
	// describeInterval is the slower describe interval while the log is tailed too.
	describeInterval = 1500 * time.Millisecond
	// watchBatch is the number of groups per request.
	watchBatch = 1000
)

// watchCoordinators runs a coordinatorWatch for each live broker.
func (w *watcher) watchCoordinators(ctx context.Context) {
	running := map[int32]context.CancelFunc{}
	for {
		known, moved := w.layoutNow()
		for _, node := range known.brokers {
			if running[node] != nil {
				continue
			}
			nodeCtx, cancel := context.WithCancel(ctx)
			running[node] = cancel
			c := coordinatorWatch{watcher: w, node: node}
			w.all.Go(func() { c.run(nodeCtx) })
		}
		for node, cancel := range running {
			if !slices.Contains(known.brokers, node) {
				cancel()
				delete(running, node)
			}
		}
		select {
		case <-moved:
		case <-ctx.Done():
			for _, cancel := range running {
				cancel()
			}
			return
		}
	}
}

// coordinatorWatch polls the groups of one broker.
type coordinatorWatch struct {
	*watcher
	node   int32
	listed time.Time
	log    logTail
	// failing has the kinds of poll whose last attempt failed.
	failing map[string]bool
}

// Kinds of group polls. Describe requests use the group type as their kind.
const (
	kindList         = "list"
	kindSearch       = "search"
	kindCoordinators = "coordinators"
)

// fail reports a failed poll of this broker's groups.
func (c *coordinatorWatch) fail(ctx context.Context, kind string, began time.Time, p problem.Problem) {
	c.failing[kind] = true
	c.failed(ctx, subject{partGroups, &c.node, kind}, began, p)
}

// clearFailure clears an earlier failure, because the poll succeeded or is no longer needed.
func (c *coordinatorWatch) clearFailure(ctx context.Context, kind string) {
	if c.failing[kind] {
		delete(c.failing, kind)
		c.succeeded(ctx, subject{partGroups, &c.node, kind}, time.Now(), noEvents)
	}
}

func (c *coordinatorWatch) run(ctx context.Context) {
	c.failing = map[string]bool{}
	c.log = logTail{watcher: c.watcher, node: c.node, failing: map[string]bool{}}
	var searched, described time.Time
	// The log shows changes as they happen, so groups are described less often while it is tailed.
	reliesOnLog := false
	for began := time.Now(); ; began = time.Now() {
		if !c.mustList() {
			c.clearFailure(ctx, kindList)
		} else if time.Since(c.listed) >= listInterval {
			c.list(ctx)
		}
		if time.Since(searched) >= listInterval {
			searched = time.Now()
			c.search(ctx)
		}
		c.log.begin(ctx)
		if !reliesOnLog || time.Since(described) >= describeInterval {
			described = time.Now()
			c.describeAll(ctx)
			c.findRejected(ctx)
		}
		// The differ reports a group only after its log has been read.
		hasRead := c.log.poll(ctx, reliesOnLog)
		reliesOnLog = hasRead && !c.isProbing()
		if !xtime.Sleep(ctx, time.Until(began.Add(pollInterval))) {
			return
		}
	}
}

// isProbing reports whether the type of any group on this broker is still being determined.
func (c *coordinatorWatch) isProbing() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, group := range c.names {
		if group.isProbing() && c.coordinates(name, group) {
			return true
		}
	}
	return false
}

// mustList reports whether ListGroups is needed: to discover groups, or because coordinators cannot
// be computed from __consumer_offsets.
func (c *coordinatorWatch) mustList() bool {
	known, _ := c.layoutNow()
	return len(c.opts.GroupNames) == 0 || len(known.offsets) == 0
}

func (c *coordinatorWatch) list(ctx context.Context) {
	resp, at, err := sendLimited[*kmsg.ListGroupsResponse](ctx, c.watcher, c.node, c.listed.IsZero(), pollTimeout, rpc.ListRequest())
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		if !errors.Is(err, kerr.CoordinatorLoadInProgress) && !errors.Is(err, kerr.CoordinatorNotAvailable) {
			c.fail(ctx, kindList, at, problem.From(err, "", fmt.Sprintf("list the groups of broker %d", c.node), "DESCRIBE on the cluster or on each group"))
		}
		return
	}
	c.clearFailure(ctx, kindList)
	c.processList(resp, at)
}

func (c *coordinatorWatch) processList(resp *kmsg.ListGroupsResponse, at time.Time) {
	first := c.listed.IsZero()
	c.listed = at
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lists[c.node] = len(resp.Groups)
	for _, g := range resp.Groups {
		group, known := c.names[g.Group]
		if !known {
			if len(c.opts.GroupNames) > 0 {
				continue
			}
			group = &watchedGroup{appeared: !first}
			c.names[g.Group] = group
		}
		group.lister, group.listed = c.node, true
		if t := rpc.TypeOf(resp.Version, g.GroupType); t != group.groupType && slices.Contains(rpc.GroupTypes(), t) {
			group.setType(t)
		}
	}
}

// groupsOf returns this broker's groups of the given type, and those of unknown type for which it
// is the next to try.
func (c *coordinatorWatch) groupsOf(groupType string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var groups []string
	for name, group := range c.names {
		if group.typeToDescribe() == groupType && c.coordinates(name, group) {
			groups = append(groups, name)
		}
	}
	slices.Sort(groups)
	return groups
}

// describeAll polls this broker's groups. It takes the types in a probe's order, so one call can complete a probe.
func (c *coordinatorWatch) describeAll(ctx context.Context) {
	for _, groupType := range rpc.GroupTypes() {
		failed := false
		for batch := range slices.Chunk(c.groupsOf(groupType), watchBatch) {
			if !c.describe(ctx, groupType, batch) {
				failed = true
			}
		}
		if !failed {
			c.clearFailure(ctx, groupType)
		}
	}
}

// describe polls groups as the given type, and returns false if the request failed.
func (c *coordinatorWatch) describe(ctx context.Context, groupType string, groups []string) bool {
	req := rpc.DescribeRequest(groupType, groups)
	resp, at, err := sendLimited[kmsg.Response](ctx, c.watcher, c.node, true, pollTimeout, req)
	if err != nil {
		err = c.checkUnsupported(ctx, c.node, req.Key(), err)
	}
	lacksType := errors.Is(err, kerr.UnsupportedVersion)
	if err != nil && !lacksType {
		c.fail(ctx, groupType, at, problem.From(err, "", fmt.Sprintf("describe the groups of broker %d", c.node), "DESCRIBE on each group"))
		return false
	}
	snapshot := watch.GroupsLook{At: at, Answered: time.Now(), Node: c.node}
	if lacksType {
		for _, name := range groups {
			c.ruleOutType(name, &snapshot)
		}
	} else {
		for _, d := range c.Descriptions(resp) {
			switch {
			case d.Err == nil:
				c.confirmType(d.Name, groupType, &snapshot, d.Group)
			case rpc.RulesOutType(d.Err):
				c.ruleOutType(d.Name, &snapshot)
			case rpc.CoordinatorMoved(d.Err):
				c.reject(d.Name, &snapshot)
			default:
				p := rpc.DescribeProblem(d.Err, d.Name)
				c.hide(d.Name, p.Code == problem.NotAuthorized)
				c.failed(ctx, subject{part: partGroup + d.Name}, at, p)
			}
		}
	}
	c.send(ctx, func(d *watch.Differ) []watch.Event {
		var events []watch.Event
		for _, g := range snapshot.Groups {
			events = append(events, d.Saw(partGroup+g.Group, nil, "", at)...)
		}
		for _, name := range snapshot.Absent {
			events = append(events, d.Saw(partGroup+name, nil, "", at)...)
		}
		return append(events, d.Groups(snapshot)...)
	})
	return true
}

// hide records whether DESCRIBE on a group is denied.
func (c *coordinatorWatch) hide(name string, hidden bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if group := c.names[name]; group != nil {
		group.hidden = hidden
	}
}

// confirmType records a group that was described successfully as groupType.
func (c *coordinatorWatch) confirmType(name, groupType string, snapshot *watch.GroupsLook, group watch.Group) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.names[name]
	if known == nil {
		return // not requested
	}
	known.setType(groupType)
	known.rejections = 0
	known.hidden = false
	known.topics = topicsOfMembers(group.Members)
	if group.Settled() {
		known.setAssigned(group.Members)
	}
	if len(c.layout.offsets) > 0 {
		partition, _ := c.layout.place(name)
		group.OffsetsPartition = &partition
	}
	snapshot.Groups = append(snapshot.Groups, group)
	if known.appeared {
		snapshot.Appeared = append(snapshot.Appeared, name)
	}
}

// ruleOutType rules out a type for a group. Once all types are ruled out, the group is absent.
func (c *coordinatorWatch) ruleOutType(name string, snapshot *watch.GroupsLook) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.names[name]
	if known == nil {
		return
	}
	known.hidden = false
	if known.groupType != "" {
		known.setType("") // deleted or converted
		return
	}
	allRuledOut := known.probe.ruleOut()
	if !allRuledOut {
		return
	}
	snapshot.Absent = append(snapshot.Absent, name)
	if !known.named {
		delete(c.names, name)
		snapshot.Forgotten = append(snapshot.Forgotten, name)
	}
}

// topicsOfMembers returns the members' subscribed and assigned topics, unsorted.
func topicsOfMembers(members []watch.Member) []string {
	seen := map[string]bool{}
	for i, m := range members {
		if i == 0 || !slices.Equal(m.Topics, members[i-1].Topics) { // subscriptions are usually identical
			for _, topic := range m.Topics {
				seen[topic] = true
			}
		}
		for _, assigned := range m.Assigned {
			seen[assigned.Topic] = true
		}
	}
	return slices.Collect(maps.Keys(seen))
}

// Assigned returns the partitions that are assigned to any of the members.
func Assigned(members []watch.Member) rpc.PartitionSet {
	var assigned []rpc.PartitionID
	for i := range members {
		for _, tp := range members[i].Assigned {
			assigned = slices.Grow(assigned, len(tp.Partitions))
			for _, p := range tp.Partitions {
				assigned = append(assigned, rpc.PartitionID{Topic: tp.Topic, Partition: p})
			}
		}
	}
	return rpc.NewPartitionSet(assigned)
}
