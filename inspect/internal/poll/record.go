package poll

import (
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/offsetslog"
	"github.com/groupkit/groupkit/inspect/watch"
)

// MembersBefore reconstructs the members that a KIP-848 group had before the first entry of a
// truncated history: those that are present now or left later, and whose join is not among the
// entries. It returns nil if now is nil or a classic group.
func MembersBefore(entries []offsetslog.Entry, now *watch.Group) map[string]watch.Member {
	if now == nil || now.Type == wire.TypeClassic {
		return nil
	}
	first := map[string]*offsetslog.Entry{}
	assigned := map[string]bool{}
	for i := range entries {
		e := &entries[i]
		isOtherKind := e.Kind != offsetslog.KindMember && e.Kind != offsetslog.KindTarget
		if e.Member == nil || isOtherKind {
			continue
		}
		if e.Kind == offsetslog.KindTarget {
			assigned[*e.Member] = true
		}
		if first[*e.Member] == nil {
			first[*e.Member] = e
		}
	}
	members := map[string]watch.Member{}
	for id, e := range first {
		// If a member's first entry is a target or a tombstone, it joined earlier.
		if e.Kind == offsetslog.KindTarget || e.Deleted {
			members[id] = watch.Member{MemberRef: watch.MemberRef{ID: id}}
		}
	}
	for _, m := range now.Members {
		if known := members[m.ID]; first[m.ID] != nil && known.ID == "" {
			continue // joined within the entries
		}
		if assigned[m.ID] {
			m.Assigned = nil
		}
		m.Owned, m.Epoch = nil, nil
		members[m.ID] = m
	}
	return members
}

// Generations returns one observation per classic generation or group epoch, with the members at
// that time. The restart of a static member repeats the generation or epoch.
//
// members is the membership before the first entry; if it is nil, epochs are omitted.
func Generations(entries []offsetslog.Entry, members map[string]watch.Member) []explain.Observation {
	var all []explain.Observation
	complete := members != nil
	if !complete {
		members = map[string]watch.Member{}
	}
	var epoch *watch.GroupRecord         // the latest epoch, whose targets may still follow
	removed := map[string]watch.Member{} // static members removed during that epoch, by instance ID
	add := func(at time.Time, record watch.GroupRecord) {
		record.Written = at
		all = append(all, explain.Observation{At: at, Source: explain.SourceLog, Record: &record})
		epoch = &record
		clear(removed)
	}
	for _, e := range entries {
		switch {
		case e.Unreadable != nil:
		case e.Kind == offsetslog.KindGeneration:
			add(e.Timestamp, watchedRecord(e))
			epoch = nil // classic groups have no epochs
		case e.Kind == offsetslog.KindMember && e.Deleted && e.Member != nil:
			if m := members[*e.Member]; m.Instance != nil {
				removed[*m.Instance] = m
			}
			delete(members, *e.Member)
		case e.Kind == offsetslog.KindMember && e.Details != nil:
			m := loggedMember(*e.Details, "")
			classic := e.Details.Classic
			m.Classic, m.Assigned = &classic, members[m.ID].Assigned
			members[m.ID] = m
			if m.Instance == nil || epoch == nil {
				continue
			}
			if previous, restarted := removed[*m.Instance]; restarted {
				add(e.Timestamp, afterRestart(epoch, previous, m.ID))
			}
			setClient(epoch, m.MemberRef) // a restarted member's first record has the former client
		case e.Kind == offsetslog.KindTarget && e.Member != nil && e.Assignment != nil:
			if m, known := members[*e.Member]; known {
				m.Assigned = e.Assignment.Assigned
				members[m.ID] = m
				// Targets follow their epoch's record: immediately before Kafka 4.3, and since then
				// after group.consumer.assignment.interval.ms (KIP-1263).
				if epoch != nil {
					setMember(epoch, m)
				}
			}
		case e.Kind == offsetslog.KindEpoch && e.Deleted:
			clear(members)
			complete = true
			add(e.Timestamp, watch.GroupRecord{Tombstone: true})
		case e.Kind == offsetslog.KindEpoch && e.Epoch != nil && complete:
			record := watch.GroupRecord{Generation: *e.Epoch}
			for _, id := range wire.SortedKeys(members) {
				record.Members = append(record.Members, members[id])
			}
			add(e.Timestamp, record)
		}
	}
	return all
}

// afterRestart returns a copy of epoch in which a static member has a new ID. It first adds the member
// to epoch if compaction has removed the record with which it joined.
func afterRestart(epoch *watch.GroupRecord, previous watch.Member, id string) watch.GroupRecord {
	i := slices.IndexFunc(epoch.Members, func(m watch.Member) bool { return m.ID == previous.ID })
	if i < 0 {
		i = len(epoch.Members)
		epoch.Members = append(epoch.Members, previous)
	}
	record := watch.GroupRecord{Generation: epoch.Generation, Members: slices.Clone(epoch.Members)}
	record.Members[i].ID = id
	return record
}

func setClient(record *watch.GroupRecord, ref watch.MemberRef) {
	for i := range record.Members {
		if record.Members[i].ID == ref.ID {
			record.Members[i].MemberRef = ref
		}
	}
}

func setMember(record *watch.GroupRecord, m watch.Member) {
	for i := range record.Members {
		if record.Members[i].ID == m.ID {
			record.Members[i] = m
		}
	}
}

// watchedRecord converts the record of a classic group.
func watchedRecord(e offsetslog.Entry) watch.GroupRecord {
	record := watch.GroupRecord{Written: e.Timestamp, Tombstone: e.Deleted}
	g := e.Generation
	if g == nil {
		return record
	}
	record.Generation = g.Generation
	record.Leader = g.Leader
	record.Elected = g.Elected
	record.Protocol = g.Assignor
	record.Reason = wire.OrEmpty(g.Reason)
	if g.Since != nil {
		record.Entered = *g.Since
	}
	for _, m := range g.Members {
		record.Members = append(record.Members, loggedMember(m, wire.OrEmpty(g.ProtocolType)))
	}
	return record
}

// loggedMember converts a member in a classic group's record.
func loggedMember(m offsetslog.Member, protocolType string) watch.Member {
	member := watch.Member{
		MemberRef: watch.MemberRef{ID: m.ID, Instance: m.Instance, ClientID: m.ClientID, Host: m.Host},
		Topics:    m.Topics, Assigned: m.Assigned, Resetting: m.Resetting,
		SessionTimeout: millis(m.SessionTimeout), RebalanceTimeout: millis(m.RebalanceTimeout),
		WarmUps: m.WarmUps, LoadRebalances: m.LoadRebalances,
	}
	if m.Topics == nil && protocolType == offsetslog.ProtocolConsumer {
		member.Unreadable = "its subscription cannot be decoded"
	}
	return member
}

func millis(n *int32) watch.Millis {
	if n == nil {
		return 0
	}
	return watch.Millis(time.Duration(*n) * time.Millisecond)
}
