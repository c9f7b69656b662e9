package explain

import (
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// Timeline is the history of a group's members, for visualization. [Replay] builds it. All times
// are in UTC and within the timeline's Span.
type Timeline struct {
	Span
	// Clients are the members in order of first appearance. A client that restarts with a new
	// member ID keeps its entry.
	Clients []Client
	// Rebalances are the observed completed rebalances, in order.
	Rebalances []Rebalance
	// Unowned are the periods in which partitions had no owner, in order and without overlap.
	Unowned []Unowned
	// Unseen are the periods without observations, in order and without overlap.
	Unseen []Span
}

// Span is the period from From to To.
type Span struct{ From, To time.Time }

// Client is a member of the group, or a client that tried to join.
type Client struct {
	// MemberRef identifies the client, with its latest member ID.
	watch.MemberRef
	// Verdicts are the verdicts about the client, as indices in [Diagnosis.Verdicts].
	Verdicts []int
	// Had lists the client's successive assignments, oldest first. Periods in which the client was
	// not a member have no entry.
	Had []Had
	// Events are sorted by start time.
	Events []ClientEvent
}

// Had is a period in which a member's assignment did not change.
type Had struct {
	Span
	// Member is the client's member ID in that period.
	Member string
	// Partitions are sorted. Empty if the member had none, and nil if unknown.
	Partitions []watch.TopicPartitions
}

// ClientEvent is something that a client did, or that happened to it.
type ClientEvent struct {
	// Span is the event's duration. Span.From equals Span.To if the event was instantaneous, or if
	// only its end is known.
	Span
	Kind EventKind
	// Error is the error that the client logged. It is set only for [ClientRefused].
	Error string
}

// EventKind is the kind of a [ClientEvent].
type EventKind string

const (
	// ClientJoined: the client joined as a new member.
	ClientJoined EventKind = "joined"
	// ClientLeft: the client left the group.
	ClientLeft EventKind = "left"
	// ClientWent: the client is gone, and it is unknown whether it left or timed out.
	ClientWent EventKind = "went"
	// ClientSilent: the client's session expired, because it crashed, paused or was disconnected.
	// The event's Span starts at the client's last known activity.
	ClientSilent EventKind = "silent"
	// ClientDropped: the client did not rejoin in time, and the rebalance completed without it.
	ClientDropped EventKind = "dropped"
	// ClientSlow: the client delayed a rebalance, for example by rejoining late.
	ClientSlow EventKind = "slow"
	// ClientRestarted: a static member restarted and rejoined.
	ClientRestarted EventKind = "restarted"
	// ClientRefused: the client logged that it was evicted or rejected.
	ClientRefused EventKind = "refused"
)

// Rebalance is a rebalance that completed.
type Rebalance struct {
	// Span runs from when the coordinator was first observed waiting for members until the
	// rebalance completed. Span.From equals Span.To if the wait was not observed.
	Span
	// Generation is the new generation, or the new group epoch if IsEpoch is true. It is nil if it
	// is not known.
	Generation *int32
	IsEpoch    bool
	// Members is the number of members after the rebalance.
	Members int
	// Unseen is the number of rebalances that were missed between the previous observed rebalance
	// and this one. It is derived from the skipped generation numbers.
	Unseen int
	// Verdict is the index in [Diagnosis.Verdicts] of the verdict that explains this rebalance. It
	// is nil for an ordinary rebalance, such as one in which a member joined.
	Verdict *int
}

// Unowned is a period in which partitions had no live owner.
type Unowned struct {
	Span
	// Partitions is the number of partitions without an owner, and Of is the group's total number
	// of partitions, as in "3 of 12".
	Partitions, Of int
}

// Replay is like [DiagnosePeriod], and also builds a [Timeline] of the period. It is a pure function.
func Replay(group string, observations []Observation, limits Limits, period Period) Diagnosis {
	h := newHistory(group, observations, limits, period)
	d, all := diagnose(h)
	d.Timeline = timelineBuilder{h}.timeline(all)
	return d
}

// timelineBuilder derives a [Timeline] from a history and its findings.
type timelineBuilder struct{ *history }

func (b timelineBuilder) timeline(all []*finding) *Timeline {
	t := &Timeline{Span: b.period.Span, Unseen: b.unseen}
	for _, r := range b.counted() {
		if r.at.Before(t.From) || r.at.After(t.To) {
			continue
		}
		entry := Rebalance{Span: t.clip(r.waitedOr(r.at), r.at), Generation: r.after.Generation, IsEpoch: r.after.Type != "classic", Members: len(r.after.Members), Unseen: r.unseen}
		if i := slices.Index(all, r.claimedBy); r.claimedBy != nil && i >= 0 && r.claimedBy.Cause != Fine && r.claimedBy.Cause != Empty {
			entry.Verdict = &i
		}
		t.Rebalances = append(t.Rebalances, entry)
	}
	states := b.states()
	memberships := b.memberships(states, t.To)
	t.Clients = b.clients(t, memberships, all)
	t.Unowned = b.unowned(t, states, memberships)
	return t
}
