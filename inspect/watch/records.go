package watch

import (
	"maps"
	"slices"
	"time"
)

// Records processes records from __consumer_offsets, and returns the resulting events.
//
// The Differ reports a group's rebalances from polls until it can tell new records from old ones.
// To make it switch to records, pass it a read of the log to its end, a poll of the group, and a
// second read to the end. It switches if the second read has no record of the group. Repeat these
// steps after you skip records ([RecordsLook.Gaps]).
func (d *Differ) Records(poll RecordsLook) []Event {
	if poll.Answered.IsZero() {
		poll.Answered = poll.At
	}
	logged := map[int32]bool{}
	maps.Copy(logged, d.groups.logged)
	for _, p := range slices.Concat(poll.Begun, poll.Partitions) {
		logged[p] = true
	}
	for _, p := range poll.Gaps {
		delete(logged, p)
	}
	d.groups.logged = logged
	for _, state := range d.groups.known {
		if slices.ContainsFunc(poll.Gaps, state.hasLog) {
			state.skipRecords()
		}
	}
	touched := map[string]*GroupRecord{} // the last record of each group
	for i := range poll.Records {
		touched[poll.Records[i].Group] = &poll.Records[i]
	}
	events, caughtUp := d.release(poll, touched)
	for _, record := range poll.Records {
		if state, known := d.groups.known[record.Group]; known && !caughtUp[record.Group] && (state.followsLog || state.absent) {
			events = append(events, recordEvents(state, record, poll.Answered)...)
		}
	}
	for name, state := range d.groups.known {
		if !state.awaitsTombstone.After(poll.At) && slices.ContainsFunc(poll.Partitions, state.hasLog) {
			state.awaitsTombstone = time.Time{} // no tombstone will come: the group had no records
		}
		if touched[name] != nil {
			state.respondedAt = time.Time{} // the poll may predate the record
		}
		if state.seen.Type != typeClassic || state.respondedAt.IsZero() || state.respondedAt.After(poll.At) || !slices.ContainsFunc(poll.Partitions, state.isIn) {
			continue
		}
		state.respondedAt = time.Time{}
		state.followsLog = true
		if state.pending != nil {
			state.emptyReads++
		}
	}
	return events
}

// release reports the held groups whose partition was read to its end or has a
// gap. If a group has new records, the last one becomes its state and it is
// added to caughtUp, so that even a constantly rebalancing group is reported
// promptly. Other groups wait for another poll.
func (d *Differ) release(poll RecordsLook, touched map[string]*GroupRecord) (events []Event, caughtUp map[string]bool) {
	var fresh newGroups
	var at time.Time
	caughtUp = map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(d.groups.held)) {
		held := d.groups.held[name]
		partition := *held.group.OffsetsPartition
		lost := slices.Contains(poll.Gaps, partition)
		read := slices.Contains(poll.Partitions, partition) && !held.respondedAt.IsZero() && !held.respondedAt.After(poll.At)
		last := touched[name]
		hasNoRecord := last == nil && read
		switch {
		case lost || hasNoRecord:
		case last == nil:
			continue
		case last.Tombstone || last.Generation == 0:
			held.respondedAt = time.Time{} // the poll may predate the record, so wait for another
			continue
		default:
			previous := held.group
			held.group = groupOf(*last, previous.OffsetsPartition)
			held.at = poll.Answered
			held.group.ProtocolType = previous.ProtocolType
			caughtUp[name] = true
		}
		delete(d.groups.held, name)
		state := newGroupState(held.group, held.at)
		state.followsLog = !lost
		d.groups.known[name] = state
		fresh.add(held.group, held.appeared, held.at)
		if held.at.After(at) {
			at = held.at
		}
	}
	return fresh.events(at), caughtUp
}

// groupOf converts a record to a group.
func groupOf(record GroupRecord, partition *int32) Group {
	g := Group{
		Group: record.Group, Type: typeClassic, State: "Stable",
		Assignor: record.Protocol, Generation: &record.Generation, Leader: record.Leader, Elected: record.Elected, Members: record.Members,
		OffsetsPartition: partition,
	}
	if len(g.Members) == 0 {
		g.State = "Empty"
	}
	return g
}

// hasLog reports whether a partition holds the group's records, even if the
// group is absent.
func (s *groupState) hasLog(partition int32) bool {
	return s.seen.OffsetsPartition != nil && *s.seen.OffsetsPartition == partition
}

// skipRecords handles a gap in the group's log.
func (s *groupState) skipRecords() {
	if s.absent {
		s.reported = Group{}
	}
	s.usePolls()
}

// recordEvents compares a record with the group's reported state. It returns no
// events for a rewritten record, or for the initial record that precedes the
// first join.
func recordEvents(state *groupState, record GroupRecord, at time.Time) []Event {
	if record.Tombstone {
		// The group may have been converted rather than deleted, so keep its
		// members.
		state.reported.Generation, state.reported.Leader = nil, nil
		state.tombstoned = state.awaitsTombstone.IsZero() && !state.absent
		if !state.tombstoned {
			state.reported = Group{OffsetsPartition: state.reported.OffsetsPartition}
		}
		state.awaitsTombstone = time.Time{}
		return nil
	}
	if !state.awaitsTombstone.IsZero() {
		if record.Generation > 0 {
			return nil // an old record of a group already reported as deleted
		}
		state.awaitsTombstone = time.Time{}
	}
	before := state.reported
	if before.Generation != nil && record.Generation < *before.Generation {
		return nil
	}
	now := groupOf(record, state.seen.OffsetsPartition)
	var events []Event
	after := state.at
	if after.After(at) {
		after = time.Time{}
	}
	if state.tombstoned {
		// The group was deleted and recreated between two polls.
		events = append(events, vanished(state.seen, after, at), appeared(now, after, at))
		state.seen.State = now.State
		state.unsettledAt = time.Time{}
		before = Group{OffsetsPartition: before.OffsetsPartition}
	}
	state.tombstoned = false
	change := changeOf(before, now, SourceLog)
	same := change.keepsAssignment() && sameElected(before.Elected, now.Elected)
	if same && equal(change.From, change.To) && equal(change.FromLeader, change.ToLeader) {
		return events
	}
	// Polls may already have reported this state.
	isSettled := state.pending == nil && state.unsettledAt.IsZero()
	empty := len(now.Members) == 0 && (record.Generation == 0 || isSettled)
	if same && before.Generation == nil && (state.recordExpected || empty) {
		state.reported, state.recordExpected = now, false
		return events
	}
	if state.absent {
		events = append(events, appeared(now, after, at))
		*state = groupState{seen: now, at: at, settledAt: state.at, followsLog: true}
	}
	wasRebalancing := change.From == nil && !state.unsettledAt.IsZero()
	if !replacedOnly(change) || wasRebalancing {
		change.NotStable = notStableByRecord(state, record, at)
	}
	state.attributeToLoad(change, before, now)
	state.reported = now
	state.seen.Generation = now.Generation
	state.seen.Leader = now.Leader
	state.seen.State = now.State
	state.settledAt = at
	if state.pending == nil {
		// With a pending event, unsettledAt already belongs to the next rebalance.
		state.unsettledAt = time.Time{}
	}
	state.pending = nil
	state.emptyReads = 0
	state.recordExpected = false
	return append(events, Event{Kind: KindGeneration, At: at, After: after, Generation: change})
}

// replacedOnly reports whether a record only gives static members new IDs. The
// group stayed stable then, and the record has the old state timestamp. If the
// previous generation is unknown, it compares instance IDs.
func replacedOnly(change *GenerationChange) bool {
	if change.From != nil {
		return equal(change.From, change.To)
	}
	instances := map[string]bool{}
	for _, m := range change.Left {
		if m.Instance != nil {
			instances[*m.Instance] = true
		}
	}
	back := 0
	for _, m := range change.Joined {
		if m.Instance != nil && instances[*m.Instance] {
			back++
		}
	}
	return back > 0 && back == len(change.Joined) && back == len(change.Left)
}

// notStableByRecord bounds how long the group was unstable before a record. The
// lower bound is the longer of the record's sync phase and the polled period.
// They use different clocks, so only durations are compared.
func notStableByRecord(state *groupState, record GroupRecord, at time.Time) Span {
	var span Span
	if !record.Entered.IsZero() && record.Written.After(record.Entered) {
		span.AtLeast = Millis(record.Written.Sub(record.Entered))
	}
	if !state.unsettledAt.IsZero() {
		span.AtLeast = max(span.AtLeast, Millis(state.at.Sub(state.unsettledAt)))
	}
	from := state.settledAt
	if from.IsZero() {
		from = state.unsettledAt
	}
	span.AtMost = max(span.AtLeast, Millis(at.Sub(from)))
	return span
}

// coordinatorEvents returns an event for each group in a partition of
// __consumer_offsets whose leader changed.
func (d *Differ) coordinatorEvents(change *LeaderChange, after, at time.Time) []Event {
	var moved []string
	for name, state := range d.groups.known {
		if state.isIn(change.Partition) {
			moved = append(moved, name)
		}
	}
	slices.Sort(moved)
	var events []Event
	for _, name := range moved {
		events = append(events, Event{Kind: KindCoordinator, At: at, After: after, Coordinator: &CoordinatorChange{
			Group: name, Partition: change.Partition, From: change.From, To: change.To, Cause: change.Cause, Evidence: change.Evidence,
		}})
	}
	return events
}
