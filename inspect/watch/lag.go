package watch

import (
	"cmp"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/internal/progress"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// backlog tracks how long a partition's records have waited without a new commit. A partition in
// which no record is waiting has none.
type backlog struct {
	committed int64
	at        time.Time // of the last poll
	clock     progress.Clock
	// peers were the members at the last departure that the clock counted.
	peers map[string]Member
	// stall is the reported stall, or nil, and since is when it began.
	stall *LagChange
	since time.Time
}

// Offsets processes a poll of one group's offsets, and returns the resulting events.
//
// A partition is stalled once it has had waiting records but no new commit for [Config.StallAfter].
// Only time in which the partition has an owner counts. That time adds up across rebalances and
// owners. A record in a retry topic counts as waiting only once it is due.
//
// In a crash loop, the time without an owner counts too. A crash loop is three departures of the
// partition's owner at one committed offset, where each owner joined after the previous one left. It
// ends once no owner has come for twice the time that the last three departures spanned, and at least
// a minute.
//
// A stall ends when the committed offset changes or no record is waiting. It also ends if the
// partition has had no owner, or has not been polled, for ten minutes. While a stall lasts, it is
// reported again if a different open transaction starts to block the partition.
//
// A group's stalls are dropped without an event if a poll finds no group. They continue if the group
// is deleted and recreated between two polls. The events of that deletion and creation are adjacent,
// and have the same After and At.
func (d *Differ) Offsets(poll OffsetsLook) []Event {
	state, known := d.groups.known[poll.Group]
	if !known || state.absent {
		return nil
	}
	owned, _ := owners(state.reported)
	lags := d.lags[poll.Group]
	if lags == nil {
		lags = map[topicpart.ID]*backlog{}
		d.lags[poll.Group] = lags
	}
	var events []Event
	for _, o := range poll.Offsets {
		key := topicpart.Of(o.Topic, o.Partition)
		if lags[key] == nil {
			if !o.isWaiting() {
				continue
			}
			lags[key] = &backlog{committed: o.Committed}
		}
		previous := lags[key].at
		if change := lags[key].update(poll, o, owned[key] != "", d.config.StallAfter); change != nil {
			change.Owner = cmp.Or(memberRef(state.reported, owned[key]), change.Owner)
			events = append(events, Event{Kind: KindLag, At: poll.At, After: previous, Lag: change})
		}
		if !o.isWaiting() {
			delete(lags, key)
		}
	}
	return append(events, expire(lags, poll.At)...)
}

// countDepartures notes the backlogs whose owner left between two generations of a group. Members that
// shut down one after another count once, although each inherits the partition.
func (d *Differ) countDepartures(before, now Group, at time.Time) {
	lags := d.lags[now.Group]
	if len(lags) == 0 {
		return
	}
	owned, _ := owners(before)
	membersBefore, membersNow := membersByID(before), membersByID(now)
	for key, b := range lags {
		owner, wasOwned := owned[key]
		_, stays := membersNow[owner]
		_, isPeer := b.peers[owner]
		if wasOwned && !stays && !isPeer {
			b.clock.Depart(at)
			b.peers = membersBefore
		}
	}
}

func (o Offset) lag() int64 { return max(o.End-max(o.Committed, o.From, 0), 0) }

func (o Offset) isWaiting() bool { return o.lag() > 0 && !o.CaughtUp }

// update applies one poll, and returns the change to report, or nil.
func (b *backlog) update(poll OffsetsLook, o Offset, owned bool, stallAfter time.Duration) *LagChange {
	moved := o.Committed != b.committed
	waiting := o.isWaiting()
	b.committed, b.at = o.Committed, poll.At
	if moved || !waiting {
		b.clock = progress.Clock{}
		b.peers = nil
	}
	if waiting {
		b.clock.Observe(poll.At, owned)
	}
	stalled := b.clock.Stalled(o.Due, stallAfter)
	if stalled == (b.stall != nil) && (!stalled || sameTransaction(b.stall.Transaction, o.Transaction)) {
		return nil
	}
	change := &LagChange{
		Group: poll.Group, Topic: o.Topic, Partition: o.Partition, Stalled: stalled,
		Committed: o.Committed, End: o.End, Lag: o.lag(),
	}
	if stalled {
		b.stall, b.since = change, poll.At.Add(-b.clock.Waited(o.Due))
		change.Transaction = o.Transaction
	} else {
		change.Owner = b.stall.Owner
		change.Abandoned = waiting && !moved && !owned
		b.stall = nil
	}
	change.For = Millis(poll.At.Sub(b.since))
	return change
}

func sameTransaction(a, b *Transaction) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Offset == b.Offset
}

// expire forgets the partitions that polls no longer show, as after their topic or offset was
// deleted, and ends their stalls.
func expire(lags map[topicpart.ID]*backlog, now time.Time) []Event {
	var events []Event
	for key, b := range lags {
		if now.Sub(b.at) <= progress.Abandoned {
			continue
		}
		delete(lags, key)
		if previous := b.stall; previous != nil {
			events = append(events, Event{Kind: KindLag, At: now, After: b.at, Lag: &LagChange{
				Group: previous.Group, Topic: previous.Topic, Partition: previous.Partition, Abandoned: true,
				Committed: previous.Committed, End: previous.End, Lag: previous.Lag, For: Millis(b.at.Sub(b.since)), Owner: previous.Owner,
			}})
		}
	}
	slices.SortFunc(events, func(a, b Event) int {
		return cmp.Or(cmp.Compare(a.Lag.Topic, b.Lag.Topic), cmp.Compare(a.Lag.Partition, b.Lag.Partition))
	})
	return events
}

func memberRef(g Group, id string) *MemberRef {
	i := slices.IndexFunc(g.Members, func(m Member) bool { return m.ID == id })
	if i < 0 {
		return nil
	}
	return &g.Members[i].MemberRef
}
