package watch

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/groupkit/groupkit/internal/topicpart"
)

// topicState is the known state of one topic.
type topicState struct {
	// id is the topic ID in the first poll, and lastID in the latest. Either may be unknown.
	id, lastID [16]byte
	partitions []partitionState // sorted by number
	lastPoll   int              // the last poll that included it
}

// partitionState is a [Partition] in less than half the memory.
type partitionState struct {
	number        int32
	leader, epoch *int32
	replicas, isr []int32
	outOfSync     *outOfSync // nil if its fields are
}

// outOfSync has the fields that are nil in a healthy partition.
type outOfSync struct{ elr, lastKnownELR, offline []int32 }

func stateOf(p Partition) partitionState {
	s := partitionState{number: p.Partition, leader: p.Leader, epoch: p.LeaderEpoch, replicas: p.Replicas, isr: p.ISR}
	if p.ELR != nil || p.LastKnownELR != nil || p.Offline != nil {
		s.outOfSync = &outOfSync{p.ELR, p.LastKnownELR, p.Offline}
	}
	return s
}

// partition reverses stateOf.
func (s *partitionState) partition(topic string, id [16]byte) Partition {
	p := Partition{Topic: topic, TopicID: id, Partition: s.number, Leader: s.leader, LeaderEpoch: s.epoch, Replicas: s.replicas, ISR: s.isr}
	if o := s.outOfSync; o != nil {
		p.ELR = o.elr
		p.LastKnownELR = o.lastKnownELR
		p.Offline = o.offline
	}
	return p
}

// add adds partitions that are not known yet.
func (t *topicState) add(partitions []Partition) {
	t.partitions = slices.Grow(t.partitions, len(partitions))
	for _, p := range partitions {
		t.partitions = append(t.partitions, stateOf(p))
	}
	slices.SortFunc(t.partitions, func(a, b partitionState) int { return cmp.Compare(a.number, b.number) })
}

// find returns a known partition, or nil.
func (t *topicState) find(number int32) *partitionState {
	i, ok := slices.BinarySearchFunc(t.partitions, number, func(p partitionState, n int32) int { return cmp.Compare(p.number, n) })
	if !ok {
		return nil
	}
	return &t.partitions[i]
}

// isRecreated reports whether seen belongs to a new topic of the same name.
// Without topic IDs, it relies on the partition count, which never decreases.
// With them, a lower count is only stale metadata.
func (t *topicState) isRecreated(seen []Partition) bool {
	if none := [16]byte{}; t.id == none || seen[0].TopicID == none {
		return len(seen) < len(t.partitions)
	}
	return t.id != seen[0].TopicID
}

// Partitions processes a poll of brokers and partitions, and returns the resulting events. These
// include created and deleted topics, and elections in previously known partitions.
func (d *Differ) Partitions(poll PartitionsLook) []Event {
	first := d.topics == nil
	if first {
		d.topics = map[string]*topicState{}
	}
	wereLive := d.brokers
	previousAddresses := d.addresses
	at := d.partitionsAt
	d.brokers = slices.Sorted(slices.Values(poll.Brokers))
	d.addresses = maps.Clone(poll.Addresses)
	d.partitionsAt = poll.At
	d.partitionPolls++
	var events []Event
	if !first && !d.config.OnlyCoordinators {
		events = d.brokerEvents(wereLive, previousAddresses, at, poll.At)
	}
	sorted := sortedPartitions(poll.Partitions)
	for rest := sorted; len(rest) > 0; {
		n := slices.IndexFunc(rest, func(p Partition) bool { return p.Topic != rest[0].Topic })
		if n < 0 {
			n = len(rest)
		}
		events = append(events, d.topicEvents(rest[:n], first, wereLive, at, poll.At)...)
		rest = rest[n:]
	}
	if first {
		if !d.config.OnlyCoordinators {
			events = append(events, Event{Kind: KindSnapshot, At: poll.At, Snapshot: d.firstPartitions(sorted)})
		}
		return events
	}
	return append(events, d.deleted(poll.Unanswered, at, poll.At)...)
}

// SortPartitions sorts partitions by topic and number. Sorting them before you pass them to a
// [Differ] is optional, but saves the Differ from making a sorted copy.
func SortPartitions(all []Partition) { slices.SortStableFunc(all, byName) }

func byName(a, b Partition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// sortedPartitions sorts and deduplicates partitions, copying them only if
// necessary.
func sortedPartitions(all []Partition) []Partition {
	if !slices.IsSortedFunc(all, byName) {
		all = slices.Clone(all)
		SortPartitions(all)
	}
	for i := 1; i < len(all); i++ {
		if byName(all[i-1], all[i]) == 0 {
			return slices.CompactFunc(slices.Clone(all), func(a, b Partition) bool { return byName(a, b) == 0 })
		}
	}
	return all
}

func (d *Differ) firstPartitions(sorted []Partition) *Snapshot {
	shown := sorted
	if slices.ContainsFunc(sorted, func(p Partition) bool { return !d.watches(p.Topic) }) {
		shown = slices.DeleteFunc(slices.Clone(sorted), func(p Partition) bool { return !d.watches(p.Topic) })
	}
	snapshot := &Snapshot{Brokers: d.brokers, Partitions: shown}
	for _, topic := range slices.Sorted(slices.Values(d.config.Topics)) {
		if d.topics[topic] == nil {
			snapshot.AbsentTopics = append(snapshot.AbsentTopics, topic)
		}
	}
	return snapshot
}

// topicEvents compares a polled topic with its known state.
func (d *Differ) topicEvents(seen []Partition, first bool, wereLive []int32, after, at time.Time) []Event {
	name := seen[0].Topic
	state, known := d.topics[name]
	recreated := known && state.isRecreated(seen)
	if !known || recreated {
		var from *int
		if known {
			n := len(state.partitions)
			from = &n
			d.forgetTopic(name)
		}
		d.topics[name] = &topicState{id: seen[0].TopicID, lastID: seen[0].TopicID, lastPoll: d.partitionPolls}
		d.topics[name].add(seen)
		if first || !d.watches(name) {
			return nil
		}
		return []Event{topicEvent(name, from, len(seen), recreated, seen, after, at)}
	}
	wasID := state.lastID
	state.lastPoll, state.lastID = d.partitionPolls, seen[0].TopicID
	var events []Event
	var added []Partition
	for _, now := range seen {
		stored := state.find(now.Partition)
		if stored == nil {
			added = append(added, now)
			continue
		}
		before := stored.partition(name, wasID)
		switch {
		case isOlder(now, before):
			continue
		case now.ELR == nil && isSame(now, before):
			now.ELR, now.LastKnownELR = before.ELR, before.LastKnownELR
		}
		*stored = stateOf(now)
		events = append(events, d.partitionEvents(before, now, wereLive, after, at)...)
	}
	if len(added) == 0 {
		return events
	}
	from := len(state.partitions)
	state.add(added)
	if !d.watches(name) {
		return events
	}
	return append([]Event{topicEvent(name, &from, len(state.partitions), false, added, after, at)}, events...)
}

func topicEvent(name string, from *int, to int, recreated bool, added []Partition, after, at time.Time) Event {
	return Event{Kind: KindTopic, At: at, After: after, Topic: &TopicChange{
		Topic: name, From: from, To: &to, Anew: recreated, Partitions: slices.Clone(added),
	}}
}

// deleted forgets and reports the topics missing from the last poll, except
// the unanswered topics.
func (d *Differ) deleted(unanswered []string, after, at time.Time) []Event {
	var gone []string
	stay := setOf(unanswered)
	for name, state := range d.topics {
		if state.lastPoll != d.partitionPolls && !stay[name] {
			gone = append(gone, name)
		}
	}
	slices.Sort(gone)
	var events []Event
	for _, name := range gone {
		from := len(d.topics[name].partitions)
		d.forgetTopic(name)
		if d.watches(name) {
			events = append(events, Event{Kind: KindTopic, At: at, After: after, Topic: &TopicChange{Topic: name, From: &from, Partitions: []Partition{}}})
		}
	}
	return events
}

func (d *Differ) forgetTopic(topic string) {
	for _, p := range d.topics[topic].partitions {
		delete(d.lost, topicpart.Of(topic, p.number))
	}
	delete(d.topics, topic)
}

// isOlder reports whether now is stale. Brokers learn of an election at
// different times.
func isOlder(now, known Partition) bool {
	return now.LeaderEpoch != nil && known.LeaderEpoch != nil && *now.LeaderEpoch < *known.LeaderEpoch
}

func (d *Differ) watches(topic string) bool {
	return !d.config.OnlyCoordinators && (d.config.Topics == nil || d.named[topic])
}

func (d *Differ) brokerEvents(were []int32, previousAddresses map[int32]string, after, at time.Time) []Event {
	var events []Event
	emit := func(change BrokerChange) {
		events = append(events, Event{Kind: KindBroker, At: at, After: after, Broker: &change})
	}
	for _, node := range without(were, d.brokers) {
		emit(BrokerChange{Node: node, Address: previousAddresses[node]})
	}
	for _, node := range d.brokers {
		previous, current := previousAddresses[node], d.addresses[node]
		switch {
		case !slices.Contains(were, node):
			emit(BrokerChange{Node: node, Up: true, Address: current})
		case previous != "" && current != "" && previous != current:
			emit(BrokerChange{Node: node, Up: true, Address: current, WasAt: previous})
		}
	}
	return events
}

func (d *Differ) partitionEvents(before, now Partition, wereLive []int32, after, at time.Time) []Event {
	var events []Event
	held := election{before: before, after: now, wereLive: wereLive, areLive: d.brokers, gap: at.Sub(after)}
	held.lost = d.lastLeader(held)
	if change := leaderChange(held); change != nil {
		if d.watches(now.Topic) {
			events = append(events, Event{Kind: KindLeader, At: at, After: after, Leader: change})
		}
		if now.Topic == offsetsTopic && !equal(change.From, change.To) {
			events = append(events, d.coordinatorEvents(change, after, at)...)
		}
	}
	sameReplicas := slices.Equal(before.ISR, now.ISR) && slices.Equal(before.Replicas, now.Replicas)
	if !d.watches(now.Topic) || sameReplicas {
		return events
	}
	change := &ISRChange{
		Topic: now.Topic, Partition: now.Partition, Left: without(before.ISR, now.ISR), Joined: without(now.ISR, before.ISR),
		ISR: now.ISR, Replicas: now.Replicas,
	}
	if !slices.Equal(before.Replicas, now.Replicas) {
		change.WereReplicas = before.Replicas
	}
	if len(change.Left)+len(change.Joined)+len(change.WereReplicas) > 0 {
		events = append(events, Event{Kind: KindISR, At: at, After: after, ISR: change})
	}
	return events
}

// lastLeader tracks and returns the previous leader of a partition that is
// leaderless despite electable replicas.
func (d *Differ) lastLeader(e election) *lostLeader {
	key := topicpart.Of(e.after.Topic, e.after.Partition)
	if e.before.Leader != nil {
		if e.after.Leader == nil && len(e.electable()) > 0 {
			d.lost[key] = lostLeader{*e.before.Leader, e.before.LeaderEpoch}
		}
		return nil
	}
	lost, ok := d.lost[key]
	if !ok {
		return nil
	}
	if e.after.Leader != nil || len(e.electable()) == 0 {
		delete(d.lost, key) // no election is pending any more
	}
	return &lost
}

// wasElected reports whether a partition with an unchanged leader had an
// election, which takes at least two epochs. With ZooKeeper, and with KRaft
// below metadata.version 3.6, the epoch also increases for each follower that
// leaves the ISR (ReplicaStateMachine.doRemoveReplicasFromIsr,
// PartitionChangeBuilder.triggerLeaderEpochBumpForIsrShrinkIfNeeded).
func wasElected(before, now Partition) bool {
	rise := int(*now.LeaderEpoch - *before.LeaderEpoch)
	if before.Leader == nil || !slices.Equal(before.Replicas, now.Replicas) {
		return rise > 0
	}
	return rise > max(1, len(without(before.ISR, now.ISR)))
}

func leaderChange(e election) *LeaderChange {
	before, now := e.before, e.after
	switch {
	case before.LeaderEpoch != nil && now.LeaderEpoch != nil:
		if equal(before.Leader, now.Leader) && !wasElected(before, now) {
			return nil
		}
		e.unseen = max(0, *now.LeaderEpoch-*before.LeaderEpoch-1)
	case equal(before.Leader, now.Leader):
		return nil
	}
	change := &LeaderChange{
		Topic: now.Topic, Partition: now.Partition, Unseen: e.unseen,
		From: before.Leader, To: now.Leader, FromEpoch: before.LeaderEpoch, ToEpoch: now.LeaderEpoch,
	}
	change.Cause, change.Evidence = e.cause()
	return change
}
