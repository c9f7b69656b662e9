package looking

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/ask"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/inspect/watch"
)

const (
	// listEvery is how often coordinators are asked for the list of their groups.
	listEvery = 5 * time.Second
	// describeEvery is the time between two looks at groups whose log is read as well.
	describeEvery = 1500 * time.Millisecond
	// watchBatch is how many groups go into one request.
	watchBatch = 1000
)

// watchedGroup is what has to be known of a group to look at it.
type watchedGroup struct {
	// named is whether the caller named the group, so that it is looked for even if no broker
	// lists it.
	named bool
	// lister is the broker that last listed the group, if any did. It stands in for the
	// coordinator if __consumer_offsets is hidden.
	lister int32
	listed bool
	// groupType is empty while it is not known. Then tried counts the types that the group
	// turned out not to have.
	groupType string
	tried     int
	// refused is how often the leader of the group's partition said that it is not the
	// coordinator, and found is who the brokers then named. Servers that are not Kafka may
	// place groups differently.
	refused int
	found   *int32
	// appeared is whether the group was missing from an earlier list of its coordinator.
	appeared bool
	// hidden is whether the group may not be described. That does not pass soon.
	hidden bool
	// topics are those that members subscribed to or were assigned at the last look.
	topics []string
}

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

// coordinatorWatch looks at the groups that one broker coordinates.
type coordinatorWatch struct {
	*watcher
	node   int32
	listed time.Time
	log    logTail
	// failing are the looks at groups that failed last.
	failing map[string]bool
}

// The looks at which groups there are, and at who coordinates those that are refused. The
// others are named for the type.
const (
	ofList         = "list"
	ofSearch       = "search"
	ofCoordinators = "coordinators"
)

// fail reports that a look at the groups of this broker failed.
func (c *coordinatorWatch) fail(ctx context.Context, of string, began time.Time, p problem.Problem) {
	c.failing[of] = true
	c.failed(ctx, sight{partGroups, &c.node, of}, began, p)
}

// settle reports that a look which failed has succeeded, or is no longer needed.
func (c *coordinatorWatch) settle(ctx context.Context, of string) {
	if c.failing[of] {
		delete(c.failing, of)
		c.saw(ctx, sight{partGroups, &c.node, of}, time.Now(), nothingMore)
	}
}

func (c *coordinatorWatch) run(ctx context.Context) {
	c.failing = map[string]bool{}
	c.log = logTail{watcher: c.watcher, node: c.node, failing: map[string]bool{}}
	var searched, described time.Time
	every := time.Duration(0)
	for began := time.Now(); ; began = time.Now() {
		if !c.mustList() {
			c.settle(ctx, ofList)
		} else if time.Since(c.listed) >= listEvery {
			c.list(ctx)
		}
		if time.Since(searched) >= listEvery {
			searched = time.Now()
			c.search(ctx)
		}
		c.log.begin(ctx)
		if time.Since(described) >= every {
			described = time.Now()
			for _, groupType := range ask.GroupTypes() {
				all := true
				ask.Batches(c.groupsOf(groupType), watchBatch, func(batch []string) { all = c.describe(ctx, groupType, batch) && all })
				if all {
					c.settle(ctx, groupType)
				}
			}
			c.findRefused(ctx)
		}
		// A group is first reported after the log was read.
		read := c.log.look(ctx, every > 0)
		if every = 0; read && !c.isLooking() {
			every = describeEvery
		}
		if !ask.Pause(ctx, time.Until(began.Add(lookEvery))) {
			return
		}
	}
}

// isLooking reports whether the type of some group of this broker is still being looked for.
func (c *coordinatorWatch) isLooking() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, group := range c.names {
		if group.groupType == "" && !group.hidden && group.tried < len(ask.GroupTypes()) && c.coordinates(name, group) {
			return true
		}
	}
	return false
}

// mustList reports whether lists are needed: to find all groups, or because coordinators
// cannot be computed.
func (c *coordinatorWatch) mustList() bool {
	known, _ := c.layoutNow()
	return len(c.what.GroupNames) == 0 || len(known.offsets) == 0
}

func (c *coordinatorWatch) list(ctx context.Context) {
	resp, at, err := askInTurn[*kmsg.ListGroupsResponse](ctx, c.watcher, c.node, c.listed.IsZero(), lookTimeout, ask.ListRequest())
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		if !errors.Is(err, kerr.CoordinatorLoadInProgress) && !errors.Is(err, kerr.CoordinatorNotAvailable) {
			c.fail(ctx, ofList, at, problem.From(err, "", fmt.Sprintf("list the groups of broker %d", c.node), "DESCRIBE on the cluster or on each group"))
		}
		return
	}
	c.settle(ctx, ofList)
	c.takeList(resp, at)
}

func (c *coordinatorWatch) takeList(resp *kmsg.ListGroupsResponse, at time.Time) {
	first := c.listed.IsZero()
	c.listed = at
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lists[c.node] = len(resp.Groups)
	for _, g := range resp.Groups {
		group, known := c.names[g.Group]
		if !known {
			if len(c.what.GroupNames) > 0 {
				continue
			}
			group = &watchedGroup{appeared: !first}
			c.names[g.Group] = group
		}
		group.lister, group.listed = c.node, true
		if t := ask.TypeOf(resp.Version, g.GroupType); t != group.groupType && slices.Contains(ask.GroupTypes(), t) {
			group.groupType, group.tried = t, 0
		}
	}
}

// groupsOf returns the groups to describe as one type at this broker: those of that type, and
// those of unknown type that are to be tried as it next.
func (c *coordinatorWatch) groupsOf(groupType string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var groups []string
	for name, group := range c.names {
		wanted := group.groupType
		if wanted == "" {
			wanted = ask.GroupTypes()[group.tried%len(ask.GroupTypes())]
		}
		if wanted == groupType && c.coordinates(name, group) {
			groups = append(groups, name)
		}
	}
	slices.Sort(groups)
	return groups
}

// describe looks at groups as one type. It returns false if the broker did not answer.
func (c *coordinatorWatch) describe(ctx context.Context, groupType string, groups []string) bool {
	req := ask.DescribeRequest(groupType, groups)
	resp, at, err := askInTurn[kmsg.Response](ctx, c.watcher, c.node, true, lookTimeout, req)
	if err != nil {
		err = c.lacks(ctx, c.node, req.Key(), err)
		if !errors.Is(err, kerr.UnsupportedVersion) {
			c.fail(ctx, groupType, at, problem.From(err, "", fmt.Sprintf("describe the groups of broker %d", c.node), "DESCRIBE on each group"))
			return false
		}
	}
	taken := watch.GroupsLook{At: at, Answered: time.Now(), Node: c.node}
	answered := map[string]bool{}
	if err == nil {
		for _, d := range c.Descriptions(resp) {
			answered[d.Name] = true
			switch {
			case d.Err == nil:
				c.isOf(d.Name, groupType, &taken, d.Group)
			case errors.Is(d.Err, kerr.GroupIDNotFound), errors.Is(d.Err, kerr.UnsupportedVersion):
				// Kafka 3.9 lists the requests of types that are switched off, and
				// refuses them for each group.
				c.isNot(d.Name, groupType, &taken)
			case ask.CoordinatorMoved(d.Err):
				c.refuse(d.Name, groupType, &taken)
			default:
				p := ask.UndescribedGroup(d.Err, d.Name)
				c.hide(d.Name, p.Code == problem.NotAuthorized)
				c.failed(ctx, sight{part: partGroup + d.Name}, at, p)
			}
		}
	}
	for _, name := range groups {
		if err != nil && !answered[name] {
			c.isNot(name, groupType, &taken) // the broker has no groups of that type
		}
	}
	c.send(ctx, func(d *watch.Differ) []watch.Event {
		var events []watch.Event
		for _, g := range taken.Groups {
			events = append(events, d.Saw(partGroup+g.Group, nil, "", at)...)
		}
		for _, name := range taken.Absent {
			events = append(events, d.Saw(partGroup+name, nil, "", at)...)
		}
		return append(events, d.Groups(taken)...)
	})
	return true
}

// hide notes whether a group may not be described.
func (c *coordinatorWatch) hide(name string, hidden bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if group := c.names[name]; group != nil {
		group.hidden = hidden
	}
}

// isOf takes a group that has the type that was tried.
func (c *coordinatorWatch) isOf(name, groupType string, taken *watch.GroupsLook, group watch.Group) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.names[name]
	if known == nil {
		return // not asked for
	}
	known.groupType, known.tried, known.refused, known.hidden = groupType, 0, 0, false
	known.topics = topicsOfMembers(group.Members)
	if len(c.layout.offsets) > 0 {
		partition, _ := c.layout.place(name)
		group.OffsetsPartition = &partition
	}
	taken.Groups = append(taken.Groups, group)
	if known.appeared {
		taken.Appeared = append(taken.Appeared, name)
	}
}

// isNot notes that a group does not have the type that was tried. If it has none of the types,
// it is absent.
func (c *coordinatorWatch) isNot(name, groupType string, taken *watch.GroupsLook) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.names[name]
	if known == nil {
		return
	}
	known.hidden = false
	if known.groupType != "" {
		known.groupType, known.tried = "", 0
		return
	}
	if known.tried++; known.tried%len(ask.GroupTypes()) != 0 {
		return
	}
	taken.Absent = append(taken.Absent, name)
	if !known.named {
		delete(c.names, name)
		taken.Forgotten = append(taken.Forgotten, name)
	}
}

// topicsOfMembers returns the topics that members subscribe to or are assigned, in no order.
func topicsOfMembers(members []watch.Member) []string {
	seen := map[string]bool{}
	for i, m := range members {
		if i == 0 || !slices.Equal(m.Topics, members[i-1].Topics) { // most are alike
			for _, topic := range m.Topics {
				seen[topic] = true
			}
		}
		for _, of := range m.Assigned {
			seen[of.Topic] = true
		}
	}
	return slices.Collect(maps.Keys(seen))
}
