package watch

import (
	"cmp"
	"slices"
	"time"
)

// groups is the state of all watched groups.
type groups struct {
	known map[string]*groupState
	// held are newly observed groups. They are reported once their log records
	// can be ordered relative to the poll.
	held map[string]*heldGroup
	// logged holds the partitions of __consumer_offsets that are being tailed.
	logged map[int32]bool
}

// groupState reconciles the polls and the log records of one group.
type groupState struct {
	// seen is the result of the last poll.
	seen   Group
	at     time.Time
	absent bool
	// reported is the group as of the last event or snapshot.
	reported Group
	// settledAt is when it was last observed stable. unsettledAt is the first
	// unstable observation after that, or zero.
	settledAt, unsettledAt time.Time
	// movingLoad means that a move by AutoBalance needs another rebalance.
	movingLoad bool

	// followsLog means that new records are known to be later than reported, so
	// events come from the log. Otherwise they come from polls.
	followsLog bool
	// respondedAt is when the last poll's response arrived. It is cleared by a
	// later read of the log, or by a record of the group.
	respondedAt time.Time
	// pending is a polled rebalance that the log has not shown yet. emptyReads
	// counts the complete log reads since then.
	pending    *Event
	emptyReads int
	// recordExpected means that reported came from polls, so a duplicate record
	// may follow.
	recordExpected bool
	// tombstoned means that the group's latest record is a tombstone.
	tombstoned bool
	// awaitsTombstone is when the group's deletion was reported, until the log
	// confirms it. Otherwise it is zero.
	awaitsTombstone time.Time
}

// heldGroup is a group that has not been reported yet.
type heldGroup struct {
	group Group
	// at is its last poll, and since its first.
	at, since time.Time
	// respondedAt is as in groupState.
	respondedAt time.Time
	appeared    bool
}

const (
	typeClassic = "classic"
	partLog     = "log"

	// logDelay is how long a polled change waits for a lagging log reader.
	logDelay = 12 * time.Second
	// maxEmptyReads is how many complete log reads may lack a record before the
	// polled change is reported instead. A coordinator shows an empty group
	// slightly before its record is readable, and other Kafka implementations may
	// write none.
	maxEmptyReads = 2
)

// Groups processes a poll of one coordinator's groups, and returns the resulting events.
func (d *Differ) Groups(poll GroupsLook) []Event {
	if poll.Answered.IsZero() {
		poll.Answered = poll.At
	}
	var fresh newGroups
	var events []Event
	isNew, forgotten := setOf(poll.Appeared), setOf(poll.Forgotten)
	sorted := slices.SortedFunc(slices.Values(poll.Groups), func(a, b Group) int { return cmp.Compare(a.Group, b.Group) })
	for _, now := range sorted {
		state, known := d.groups.known[now.Group]
		appeared := isNew[now.Group]
		switch {
		case known && state.at.After(poll.At):
		case known:
			events = append(events, d.groupEvents(state, now, poll)...)
		case d.hold(now, appeared, poll):
		default:
			delete(d.groups.held, now.Group)
			d.groups.known[now.Group] = newGroupState(now, poll.At)
			d.groups.known[now.Group].respondedAt = poll.Answered
			fresh.add(now, appeared, poll.At)
		}
	}
	for _, name := range slices.Sorted(slices.Values(poll.Absent)) {
		delete(d.groups.held, name)
		state, known := d.groups.known[name]
		switch {
		case !known && forgotten[name]:
			continue // it was listed, but never described
		case !known:
			d.groups.known[name] = &groupState{absent: true, at: poll.At}
			fresh.absent = append(fresh.absent, name)
		case state.at.After(poll.At), state.settledAt.After(poll.At):
		case !state.absent:
			events = append(events, vanished(state.seen, state.at, poll.At))
			gone := groupState{absent: true, at: poll.At, seen: Group{OffsetsPartition: state.seen.OffsetsPartition}}
			if state.followsLog && !state.tombstoned {
				gone.awaitsTombstone = poll.Answered
			}
			*state = gone
		default:
			state.at = poll.At
		}
		if state := d.groups.known[name]; state.absent {
			delete(d.lags, name)
			if forgotten[name] {
				d.forget(name)
			}
		}
	}
	return append(fresh.events(poll.At), events...)
}

func setOf(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}

// forget drops all state of a group, so that short-lived groups do not leak
// memory.
func (d *Differ) forget(name string) {
	delete(d.groups.known, name)
	delete(d.lags, name)
	delete(d.outages, keyOf("group "+name, nil))
}

// hold defers a newly observed group until the log has been read past the poll,
// and reports whether it did.
func (d *Differ) hold(now Group, appeared bool, poll GroupsLook) bool {
	if now.Type != typeClassic || !d.isLogged(now) || d.hasOutage(partLog, poll.Node) {
		return false
	}
	held := d.groups.held[now.Group]
	if held == nil {
		held = &heldGroup{since: poll.At}
		d.groups.held[now.Group] = held
	}
	if poll.At.Sub(held.since) >= logDelay {
		return false
	}
	held.group = now
	held.at = poll.At
	held.respondedAt = poll.Answered
	held.appeared = held.appeared || appeared
	return true
}

// newGroups collects the groups that are reported for the first time.
type newGroups struct {
	groups   []Group
	absent   []string
	appeared []Event
}

func (f *newGroups) add(now Group, isNew bool, at time.Time) {
	if isNew {
		f.appeared = append(f.appeared, appearedWith(now, time.Time{}, at))
	} else {
		f.groups = append(f.groups, now)
	}
}

func (f *newGroups) events(at time.Time) []Event {
	if len(f.groups)+len(f.absent) == 0 {
		return f.appeared
	}
	snapshot := &Snapshot{Groups: append([]Group{}, f.groups...), Absent: f.absent}
	return append([]Event{{Kind: KindSnapshot, At: at, Snapshot: snapshot}}, f.appeared...)
}

func newGroupState(now Group, at time.Time) *groupState {
	state := &groupState{seen: now, reported: now, at: at, settledAt: at}
	if !now.Settled() {
		state.settledAt = time.Time{}
		state.unsettledAt = at
	}
	return state
}

func appeared(now Group, after, at time.Time) Event {
	members := len(now.Members)
	return Event{Kind: KindGroup, At: at, After: after, Group: &GroupChange{
		Group: now.Group, To: &now.State, ToType: &now.Type, Members: &members,
	}}
}

// appearedWith is like appeared, but lists the members because no generation
// event will.
func appearedWith(now Group, after, at time.Time) Event {
	event := appeared(now, after, at)
	for _, m := range now.Members {
		event.Group.Joined = append(event.Group.Joined, m.MemberRef)
	}
	return event
}

func vanished(previous Group, after, at time.Time) Event {
	return Event{Kind: KindGroup, At: at, After: after, Group: &GroupChange{Group: previous.Group, From: &previous.State, FromType: &previous.Type}}
}

// wasRecreated reports whether a group with epochs was deleted and recreated.
// Its epoch can otherwise decrease only if the coordinator's log was truncated,
// in which case members remain.
func wasRecreated(before, now Group) bool {
	if before.Type != now.Type || before.Type == typeClassic || before.Generation == nil || now.Generation == nil || *now.Generation >= *before.Generation {
		return false
	}
	membersBefore := membersByID(before)
	return !slices.ContainsFunc(now.Members, func(m Member) bool { _, was := membersBefore[m.ID]; return was })
}

// groupEvents compares a polled group with its known state.
func (d *Differ) groupEvents(state *groupState, now Group, poll GroupsLook) []Event {
	at := poll.At
	if state.absent {
		after, awaitsTombstone := state.at, state.awaitsTombstone
		*state = *newGroupState(now, at)
		state.respondedAt = poll.Answered
		if now.Type == typeClassic && d.isLogged(now) {
			// The group was absent, so all of its records are new.
			state.reported = Group{}
			state.awaitsTombstone = awaitsTombstone
			state.followsLog = true
			return []Event{appeared(now, after, at)}
		}
		return []Event{appearedWith(now, after, at)}
	}
	if at.Before(state.settledAt) {
		return nil // the log is ahead of this poll
	}
	if wasRecreated(state.reported, now) {
		previous, after := state.seen, state.at
		if now.OffsetsPartition == nil {
			now.OffsetsPartition = previous.OffsetsPartition
		}
		*state = *newGroupState(now, at)
		return []Event{vanished(previous, after, at), appearedWith(now, after, at)}
	}
	before, after := state.seen, state.at
	if now.OffsetsPartition == nil {
		now.OffsetsPartition = before.OffsetsPartition
	}
	state.seen = now
	state.at = at
	state.respondedAt = poll.Answered
	var events []Event
	members := len(now.Members)
	if before.Type != now.Type {
		state.usePolls()
		events = append(events, Event{Kind: KindGroup, At: at, After: after, Group: &GroupChange{
			Group: now.Group, From: &before.State, To: &now.State, FromType: &before.Type, ToType: &now.Type, Members: &members,
		}})
	}
	if !now.Settled() {
		if state.unsettledAt.IsZero() {
			state.unsettledAt = at
			if before.Type == now.Type {
				events = append(events, Event{Kind: KindGroup, At: at, After: after, Group: &GroupChange{
					Group: now.Group, From: &before.State, To: &now.State, FromType: &before.Type, ToType: &now.Type, Members: &members,
				}})
			}
		}
		return events
	}
	if change := generationFromPolls(state, now, after, at); change != nil && state.pending == nil {
		state.pending = &Event{Kind: KindGeneration, At: at, After: after, Generation: change}
		state.emptyReads = 0
	}
	state.settledAt, state.unsettledAt = at, time.Time{}
	if !d.waitsForLog(state, poll) {
		if state.pending != nil {
			d.countDepartures(state.reported, now, at)
		}
		events = append(events, state.reportFromPolls()...)
	}
	return events
}

// waitsForLog reports whether polled changes should be left for the log to
// report.
func (d *Differ) waitsForLog(state *groupState, poll GroupsLook) bool {
	if !state.followsLog {
		return false
	}
	if state.pending == nil {
		return true
	}
	if late := poll.At.Sub(state.pending.At) >= logDelay; late || d.hasOutage(partLog, poll.Node) {
		state.usePolls()
		return false
	}
	return state.emptyReads < maxEmptyReads
}

// reportFromPolls accepts the polled state of a stable group, and returns any
// pending event.
func (s *groupState) reportFromPolls() []Event {
	event := s.pending
	if event != nil {
		s.recordExpected = true
		// Include the changes since the event became pending.
		moved := changeOf(s.reported, s.seen, SourcePoll)
		g := event.Generation
		g.Joined = moved.Joined
		g.Left = moved.Left
		g.Moved = moved.Moved
		g.Members = moved.Members
		g.Assignor = moved.Assignor
		g.ToElected = moved.ToElected
		g.Revoked = moved.Revoked
		s.attributeToLoad(g, s.reported, s.seen)
	}
	s.reported = s.seen
	s.pending = nil
	s.emptyReads = 0
	if event == nil {
		return nil
	}
	return []Event{*event}
}

// usePolls switches a group's events to polling, which has no classic
// generation or leader.
func (s *groupState) usePolls() {
	s.followsLog = false
	s.tombstoned = false
	s.awaitsTombstone = time.Time{}
	if s.reported.Type == typeClassic {
		s.reported.Generation, s.reported.Leader = nil, nil
	}
}

func (d *Differ) isLogged(g Group) bool {
	return g.OffsetsPartition != nil && d.groups.logged[*g.OffsetsPartition]
}

func (s *groupState) isIn(partition int32) bool {
	return !s.absent && s.seen.OffsetsPartition != nil && *s.seen.OffsetsPartition == partition
}
