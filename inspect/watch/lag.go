package watch

import (
	"maps"
	"slices"
	"time"
)

// lagExpiry is how long a partition may be missing from polls before it is
// forgotten, as when its topic or offset is deleted.
const lagExpiry = 10 * time.Minute

// lagState is a group's progress in one partition.
type lagState struct {
	committed int64
	lag       int64
	since     time.Time // when committed was first observed with lag
	at        time.Time
	stalled   bool
	owner     string
	event     *LagChange
}

// Offsets processes a poll of one group's offsets, and returns the resulting events. A partition
// stalls if, for [Config.StallAfter], it has lag, the same owner and the same committed offset
// while the group is not rebalancing. It resumes when the offset moves or the lag reaches zero. A
// partition never stalls without an owner, or while its next record is waiting in a retry topic.
func (d *Differ) Offsets(look OffsetsLook) []Event {
	var events []Event
	state, known := d.groups.known[look.Group]
	if !known || state.absent {
		return nil
	}
	owned, assignmentsKnown := owners(state.reported)
	settled := state.unsettledAt.IsZero()
	lags := d.lags[look.Group]
	if lags == nil {
		lags = map[partitionKey]*lagState{}
		d.lags[look.Group] = lags
	}
	for _, o := range look.Offsets {
		key := partitionKey{o.Topic, o.Partition}
		owner := owned[key]
		was, seen := lags[key]
		lag := o.End - max(0, o.Committed)
		moves := seen && was.committed != o.Committed
		switch {
		case !seen, moves, lag <= 0:
			if seen && was.stalled {
				events = append(events, lagEvent(look, o, lag, false, look.At.Sub(was.since), was.event.Owner, was.at))
			}
			lags[key] = &lagState{committed: o.Committed, lag: lag, since: look.At, at: look.At, owner: owner}
			continue
		case was.lag <= 0:
			was.since = look.At
		case !was.stalled && (!settled || !assignmentsKnown || owner == "" || owner != was.owner):
			// A stall requires one owner for the whole period.
			was.since, was.owner = look.At, owner
		case !was.stalled && look.At.Sub(later(was.since, o.Due)) >= d.config.StallAfter:
			was.since = later(was.since, o.Due)
			event := lagEvent(look, o, lag, true, look.At.Sub(was.since), memberRef(state.reported, owner), was.at)
			was.stalled, was.event = true, event.Lag
			events = append(events, event)
		}
		was.at, was.lag = look.At, lag
	}
	maps.DeleteFunc(lags, func(_ partitionKey, s *lagState) bool { return look.At.Sub(s.at) > lagExpiry })
	return events
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

func lagEvent(look OffsetsLook, o Offset, lag int64, stalled bool, lasted time.Duration, owner *MemberRef, after time.Time) Event {
	return Event{Kind: KindLag, At: look.At, After: after, Lag: &LagChange{
		Group: look.Group, Topic: o.Topic, Partition: o.Partition, Stalled: stalled,
		Committed: o.Committed, End: o.End, Lag: lag, For: Millis(lasted), Owner: owner,
	}}
}

func memberRef(g Group, id string) *MemberRef {
	i := slices.IndexFunc(g.Members, func(m Member) bool { return m.ID == id })
	if i < 0 {
		return nil
	}
	return &g.Members[i].MemberRef
}
