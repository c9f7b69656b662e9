package watch

import (
	"maps"
	"slices"
	"time"
)

// A poll of the coordinator and a read of the log show the same changes of a classic group, in no
// fixed order. To report each change once, a group takes its events from one source at a time: none
// while it is in groups.held, the log while groupState.followsLog is set, and otherwise polls.
//
//	source  input                                        next source
//	(held)  a generation's record, or a confirming read  log
//	(held)  a gap, or logDelay passes                    polls
//	polls   a confirming read                            log
//	log     a gap, a new type, or a late record          polls
//
// A confirming read begins after a poll's response, reaches the end of the partition, and has no
// record of the group. Every later record is therefore newer than that poll.
//
// Either source can show a deletion first. The states awaitsTombstone and tombstoned are fields of
// groupState, and a group exists if neither is set and it is not absent:
//
//	state            input                               result
//	exists           a poll finds no group               report it; awaitsTombstone
//	exists           a tombstone                         tombstoned
//	awaitsTombstone  a record of a generation above 0    ignore it, because it is older
//	awaitsTombstone  any other record, or the log's end  the deletion is complete
//	tombstoned       a poll finds no group               report it; the deletion is complete
//	tombstoned       a record                            report the deletion and a new group

// Records processes records from __consumer_offsets, and returns the resulting events.
//
// The Differ reports a group's rebalances from polls until it can tell new records from old ones.
// To make it switch to records, pass it a read of the log to its end, a poll of the group, and a
// second read to the end. It switches if the second read has no record of the group. Repeat these
// steps after you skip records ([RecordsLook.Gaps]).
func (d *Differ) Records(read RecordsLook) []Event {
	if read.Answered.IsZero() {
		read.Answered = read.At
	}
	d.trackPartitions(read)
	latest := map[string]*GroupRecord{} // by group
	for i := range read.Records {
		latest[read.Records[i].Group] = &read.Records[i]
	}
	events, caughtUp := d.release(read, latest)
	for _, record := range read.Records {
		state, known := d.groups.known[record.Group]
		usesRecords := known && (state.followsLog || state.absent)
		if usesRecords && !caughtUp[record.Group] {
			events = append(events, d.recordEvents(state, record, read.Answered)...)
		}
	}
	for name, state := range d.groups.known {
		if latest[name] != nil {
			state.respondedAt = time.Time{} // the poll may predate the record
		}
		if slices.ContainsFunc(read.Partitions, state.hasLog) {
			state.reachedLogEnd(read)
		}
	}
	return events
}

// trackPartitions updates which partitions are tailed. Groups in a partition with a gap return to polls.
func (d *Differ) trackPartitions(read RecordsLook) {
	logged := map[int32]bool{}
	maps.Copy(logged, d.groups.logged)
	for _, p := range slices.Concat(read.Begun, read.Partitions) {
		logged[p] = true
	}
	for _, p := range read.Gaps {
		delete(logged, p)
	}
	d.groups.logged = logged
	for _, state := range d.groups.known {
		if slices.ContainsFunc(read.Gaps, state.hasLog) {
			state.skipRecords()
		}
	}
}

// follows reports whether the read began after a poll's response. Zero means that there is no such poll.
func (r RecordsLook) follows(respondedAt time.Time) bool {
	return !respondedAt.IsZero() && !respondedAt.After(r.At)
}

// reachedLogEnd handles a read of the group's partition to its end.
func (s *groupState) reachedLogEnd(read RecordsLook) {
	if read.follows(s.awaitsTombstone) {
		s.awaitsTombstone = time.Time{} // no tombstone will come: the group had no records
	}
	isConfirming := !s.absent && s.seen.Type == typeClassic && read.follows(s.respondedAt)
	if !isConfirming {
		return
	}
	s.respondedAt = time.Time{}
	s.followsLog = true
	if s.pending != nil {
		s.emptyReads++
	}
}

// release reports the held groups whose partition was read to its end or has a
// gap. If a group has new records, the last one becomes its state and it is
// added to caughtUp, so that even a constantly rebalancing group is reported
// promptly. Other groups wait for another poll.
func (d *Differ) release(read RecordsLook, latest map[string]*GroupRecord) (events []Event, caughtUp map[string]bool) {
	var fresh newGroups
	var at time.Time
	caughtUp = map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(d.groups.held)) {
		held := d.groups.held[name]
		partition := *held.group.OffsetsPartition
		record := latest[name]
		hasGap := slices.Contains(read.Gaps, partition)
		isConfirming := record == nil && slices.Contains(read.Partitions, partition) && read.follows(held.respondedAt)
		switch {
		case hasGap, isConfirming: // report it as polled
		case record == nil:
			continue
		case record.Tombstone, record.Generation == 0:
			held.respondedAt = time.Time{} // the poll may predate the record, so wait for another
			continue
		default:
			polled := held.group
			held.group = groupOf(*record, polled.OffsetsPartition)
			held.group.ProtocolType = polled.ProtocolType
			held.at = read.Answered
			caughtUp[name] = true
		}
		delete(d.groups.held, name)
		state := newGroupState(held.group, held.at)
		state.followsLog = !hasGap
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
func (d *Differ) recordEvents(state *groupState, record GroupRecord, at time.Time) []Event {
	if record.Tombstone {
		state.applyTombstone()
		return nil
	}
	precedesDeletion := state.isAwaitingTombstone() && record.Generation > 0
	if precedesDeletion {
		return nil
	}
	state.awaitsTombstone = time.Time{}
	before := state.reported
	precedesReported := before.Generation != nil && record.Generation < *before.Generation
	if precedesReported {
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
		state.tombstoned = false
	}

	change := changeOf(before, now, SourceLog)
	keepsMembers := change.keepsAssignment() && sameElected(before.Elected, now.Elected)
	isRewritten := keepsMembers && equal(change.From, change.To) && equal(change.FromLeader, change.ToLeader)
	if isRewritten {
		return events
	}
	repeatsPoll := keepsMembers && before.Generation == nil && state.expects(record)
	if repeatsPoll {
		state.reported = now
		state.recordExpected = false
		return events
	}

	if state.absent {
		events = append(events, appeared(now, after, at))
		*state = groupState{seen: now, at: at, settledAt: state.at, followsLog: true}
	}
	wasRebalancing := change.From == nil && state.isUnsettled()
	if !replacedOnly(change) || wasRebalancing {
		change.NotStable = notStableByRecord(state, record, at)
	}
	state.attributeToLoad(change, before, now)
	d.countDepartures(before, now, at)
	state.completeGeneration(now, at)
	return append(events, Event{Kind: KindGeneration, At: at, After: after, Generation: change})
}

func (s *groupState) isAwaitingTombstone() bool { return !s.awaitsTombstone.IsZero() }

func (s *groupState) isUnsettled() bool { return !s.unsettledAt.IsZero() }

// applyTombstone completes a deletion that a poll has reported, or else marks the group as tombstoned.
func (s *groupState) applyTombstone() {
	isReported := s.absent || s.isAwaitingTombstone()
	s.tombstoned = !isReported
	s.awaitsTombstone = time.Time{}
	if isReported {
		s.reported = Group{OffsetsPartition: s.reported.OffsetsPartition}
		return
	}
	// The group may have been converted rather than deleted, so keep its members.
	s.reported.Generation, s.reported.Leader = nil, nil
}

// expects reports whether a record without changes can belong to the state that polls have reported,
// rather than to a new rebalance.
func (s *groupState) expects(record GroupRecord) bool {
	isSettled := s.pending == nil && !s.isUnsettled()
	staysEmpty := len(record.Members) == 0 && (record.Generation == 0 || isSettled)
	return s.recordExpected || staysEmpty
}

// completeGeneration makes a generation from the log the group's reported state.
func (s *groupState) completeGeneration(now Group, at time.Time) {
	s.reported = now
	s.seen.Generation = now.Generation
	s.seen.Leader = now.Leader
	s.seen.State = now.State
	s.settledAt = at
	if s.pending == nil {
		// With a pending event, unsettledAt already belongs to the next rebalance.
		s.unsettledAt = time.Time{}
	}
	s.pending = nil
	s.emptyReads = 0
	s.recordExpected = false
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
	if state.isUnsettled() {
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
