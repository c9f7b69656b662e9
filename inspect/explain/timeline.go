package explain

import (
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// Timeline is what became of a group's members over time, for a drawing. [Replay] makes it.
// All times are UTC, and lie between From and To.
type Timeline struct {
	Span
	// Clients are the members over all their stays, in order of appearance. A client that was
	// restarted and has another member ID is still the same one.
	Clients []Client
	// Rebalances are those that were seen to complete, in order.
	Rebalances []Rebalance
	// Unowned are the times in which partitions had no owner, in order. They do not overlap.
	Unowned []Unowned
	// Unseen are the times of which nothing is known, in order. They do not overlap.
	Unseen []Span
}

// Span is a time from From to To.
type Span struct{ From, To time.Time }

// Client is one member of the group, or one that tried to become a member.
type Client struct {
	// MemberRef has the client's names, and the last ID that it had.
	watch.MemberRef
	// Verdicts are the verdicts about the client, as indices in [Diagnosis.Verdicts].
	Verdicts []int
	// Had is which partitions it had, in order. There is nothing for times in which it was not
	// in the group.
	Had []Had
	// Events are in order of their beginning.
	Events []ClientEvent
}

// Had is a time in which a member had the same partitions.
type Had struct {
	Span
	// Member is the ID that the client had.
	Member string
	// Partitions are sorted. They are empty if it had none, and nil if that is not known.
	Partitions []watch.TopicPartitions
}

// ClientEvent is something that a client did, or that happened to it.
type ClientEvent struct {
	// Span is the time that it took. From and To are equal if it was a moment, or if only its
	// end is known.
	Span
	Kind EventKind
	// Error is what the client logged, for [ClientRefused].
	Error string
}

// EventKind is the kind of a [ClientEvent].
type EventKind string

const (
	// ClientJoined: it is a new member.
	ClientJoined EventKind = "joined"
	// ClientLeft: it left the group.
	ClientLeft EventKind = "left"
	// ClientWent: it went away. Whether it left or was silent is not known.
	ClientWent EventKind = "went"
	// ClientSilent: the coordinator heard nothing from it for its session timeout, and then
	// removed it. It crashed, was paused or was cut off. The event begins when it was last
	// heard from, as far as that is known.
	ClientSilent EventKind = "silent"
	// ClientDropped: it did not join a rebalance in time, and the group went on without it.
	ClientDropped EventKind = "dropped"
	// ClientSlow: the group waited for it.
	ClientSlow EventKind = "slow"
	// ClientRestarted: a static member took its place again.
	ClientRestarted EventKind = "restarted"
	// ClientRefused: it logged that it was out of the group, or not let in.
	ClientRefused EventKind = "refused"
)

// Rebalance is a rebalance that completed.
type Rebalance struct {
	// Span ends when the rebalance completed. It begins when the coordinator was seen to wait
	// for members. If that was not seen, From and To are equal.
	Span
	// Generation is the new generation, or the new epoch if IsEpoch. It is nil if it is not
	// known.
	Generation *int32
	IsEpoch    bool
	// Members is how many members the group had then.
	Members int
	// Unseen is how many rebalances since the one before are known only by the numbers of the
	// generations.
	Unseen int
	// Verdict is the verdict that accounts for it, as an index in [Diagnosis.Verdicts], or nil
	// for an ordinary rebalance.
	Verdict *int
}

// Unowned is a time in which partitions had no owner that was alive.
type Unowned struct {
	Span
	// Partitions is how many had none. Of is how many the group had to give out.
	Partitions, Of int
}

// Period is the time for which [Replay] is asked.
type Period struct {
	// Span is that time. A zero From stands for the first observation, and a zero To for the
	// last one.
	Span
	// Seen are the times of which every rebalance is known. Nil stands for all of the time
	// between the first and the last observation.
	Seen []Span
}

// Replay is [Diagnose] with a [Timeline] of a period. It is pure as well.
func Replay(group string, observations []Observation, limits Limits, period Period) Diagnosis {
	h := newHistory(group, observations, limits)
	d, all := h.diagnose()
	d.Timeline = h.timeline(all, period)
	return d
}

func (h *history) timeline(all []*finding, period Period) *Timeline {
	t := &Timeline{Span: period.Span}
	if n := len(h.all); n > 0 {
		if t.From.IsZero() {
			t.From = h.all[0].At
		}
		if t.To.IsZero() {
			t.To = h.all[n-1].At
		}
		if period.Seen == nil {
			period.Seen = []Span{{h.all[0].At, h.all[n-1].At}}
		}
	}
	t.From, t.To = t.From.UTC(), t.To.UTC()
	for _, r := range h.rounds {
		if r.at.Before(t.From) || r.at.After(t.To) {
			continue
		}
		one := Rebalance{Span: t.clip(r.waitedOr(r.at), r.at), Generation: r.after.Generation, IsEpoch: r.after.Type != "classic", Members: len(r.after.Members), Unseen: r.unseen}
		if i := slices.Index(all, r.by); r.by != nil && i >= 0 && r.by.Cause != Fine && r.by.Cause != Empty {
			one.Verdict = &i
		}
		t.Rebalances = append(t.Rebalances, one)
	}
	states := h.states()
	stays := h.stays(states, t.To)
	t.Clients = h.clients(t, stays, all)
	t.Unowned = h.unowned(t, states, stays)
	t.Unseen = h.unseen(t, period.Seen)
	return t
}

// clip returns the part of a time that the timeline has.
func (t *Timeline) clip(from, to time.Time) Span {
	within := func(at time.Time) time.Time {
		if at.Before(t.From) {
			return t.From
		}
		if at.After(t.To) {
			return t.To
		}
		return at.UTC()
	}
	return Span{within(from), within(to)}
}

// leastUnseen is the shortest time that counts as not seen: looks are apart, too.
const leastUnseen = 2 * betweenLooks

// unseen returns the times that are not seen, and those between two generations of which others
// between them are lost. Members' logs show each generation that they have.
func (h *history) unseen(t *Timeline, seen []Span) []Span {
	var lost []Span
	first := slices.IndexFunc(h.all, func(o Observation) bool { return o.Record != nil })
	if first >= 0 && (h.all[first].Record.Tombstone || h.all[first].Record.Generation > 1) {
		lost = append(lost, Span{t.From, h.all[first].At}) // the log is compacted
	}
	for _, r := range h.rounds {
		switch {
		case r.beforeAt.IsZero():
		case r.unseen > 0:
			lost = append(lost, Span{r.beforeAt, r.at})
		case r.source == SourceMember:
			seen = append(seen[:len(seen):len(seen)], Span{r.beforeAt, r.at})
		}
	}
	until := t.From
	for _, s := range union(seen) {
		lost = append(lost, Span{until, s.From})
		until = s.To
	}
	lost = append(lost, Span{until, t.To})
	for i := range lost {
		lost[i] = t.clip(lost[i].From, lost[i].To)
	}
	return union(slices.DeleteFunc(lost, func(s Span) bool { return s.To.Sub(s.From) < leastUnseen }))
}

// union merges times that overlap.
func union(spans []Span) []Span {
	var merged []Span
	for _, s := range slices.SortedFunc(slices.Values(spans), func(a, b Span) int { return a.From.Compare(b.From) }) {
		if n := len(merged); n > 0 && !s.From.After(merged[n-1].To) {
			if s.To.After(merged[n-1].To) {
				merged[n-1].To = s.To
			}
			continue
		}
		merged = append(merged, s)
	}
	return merged
}
