package watch

import (
	"maps"
	"slices"
	"time"

	"github.com/groupkit/groupkit/internal/topicpart"
)

// generationFromPolls detects a rebalance between two polls of a stable group,
// or returns nil. A quick classic rebalance that changes nothing is visible
// only if members report their previous generation, or an election has a new
// result.
func generationFromPolls(state *groupState, now Group, after, at time.Time) *GenerationChange {
	before := state.reported
	change := changeOf(before, now, SourcePoll)
	notSettled := !state.unsettledAt.IsZero()
	advanced := !equal(change.From, change.To) && change.To != nil && change.From != nil
	rejoined := anyRejoined(before, now)
	voted := !sameElected(before.Elected, now.Elected)
	if !notSettled && !advanced && !rejoined && !voted && change.keepsAssignment() {
		return nil
	}
	if now.Type == typeClassic {
		change.From = nil
		change.To = nil
		change.FromLeader = nil
		change.ToLeader = nil
		change.Unseen = nil
		if a, b := joinedWith(before), joinedWith(now); a != nil && b != nil && *b > *a {
			unseen := *b - *a - 1
			change.Unseen = &unseen
		}
	}
	change.NotStable = notStable(state, after, at)
	return change
}

// notStable bounds, from polls, how long a now stable group was unstable.
func notStable(state *groupState, after, at time.Time) Span {
	if state.unsettledAt.IsZero() {
		return Span{AtMost: Millis(at.Sub(after))}
	}
	span := Span{AtLeast: Millis(max(0, after.Sub(state.unsettledAt)))}
	from := state.settledAt
	if from.IsZero() {
		from = state.unsettledAt // it was never observed stable
	}
	span.AtMost = Millis(at.Sub(from))
	return span
}

// changeOf compares two generations.
func changeOf(before, now Group, source Source) *GenerationChange {
	change := &GenerationChange{
		Group: now.Group, From: before.Generation, To: now.Generation,
		Joined: []MemberRef{}, Left: []MemberRef{}, Members: len(now.Members),
		FromLeader: before.Leader, ToLeader: now.Leader, FromElected: before.Elected, ToElected: now.Elected,
		Assignor: now.Assignor, Source: source,
	}
	if change.From != nil && change.To != nil {
		unseen := max(0, *change.To-*change.From-1)
		change.Unseen = &unseen
	}
	membersBefore, membersAfter := membersByID(before), membersByID(now)
	for _, id := range slices.Sorted(maps.Keys(membersAfter)) {
		if _, was := membersBefore[id]; !was {
			change.Joined = append(change.Joined, membersAfter[id].MemberRef)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(membersBefore)) {
		if _, is := membersAfter[id]; !is {
			change.Left = append(change.Left, membersBefore[id].MemberRef)
		}
	}
	change.Moved, change.Revoked = moved(before, now)
	return change
}

// keepsAssignment reports whether the members and, as far as known, their
// partitions are unchanged.
func (c *GenerationChange) keepsAssignment() bool {
	return len(c.Joined)+len(c.Left)+c.Revoked == 0 && (c.Moved == nil || *c.Moved == 0)
}

// attributeToLoad sets change.AutoBalance. The leader marks only the first
// rebalance of a move, so the state carries the mark through the warm-up and
// the revocation.
func (s *groupState) attributeToLoad(change *GenerationChange, before, now Group) {
	membersBefore := membersByID(before)
	triggered := slices.ContainsFunc(now.Members, func(m Member) bool {
		previous := membersBefore[m.ID] // without topics, its metadata and so its count are unknown
		return previous.Topics != nil && m.LoadRebalances > previous.LoadRebalances
	})
	warming := slices.ContainsFunc(now.Members, func(m Member) bool { return len(m.WarmUps) > 0 })
	change.AutoBalance = (triggered || s.movingLoad) && len(change.Joined)+len(change.Left) == 0
	s.movingLoad = change.AutoBalance && (warming || change.Revoked > 0)
}

func membersByID(g Group) map[string]Member {
	members := make(map[string]Member, len(g.Members))
	for _, m := range g.Members {
		members[m.ID] = m
	}
	return members
}

// moved counts the partitions that have a new owner, and those that were left
// without one. It returns nil and 0 if an assignment is unknown.
func moved(before, now Group) (assigned *int, revoked int) {
	ownersBefore, known := owners(before)
	ownersAfter, knownNow := owners(now)
	if !known || !knownNow {
		return nil, 0
	}
	count := 0
	for key, owner := range ownersAfter {
		if ownersBefore[key] != owner {
			count++
		}
	}
	for key := range ownersBefore {
		if _, owned := ownersAfter[key]; !owned {
			revoked++
		}
	}
	return &count, revoked
}

func owners(g Group) (map[topicpart.ID]string, bool) {
	all := map[topicpart.ID]string{}
	for _, m := range g.Members {
		if m.Assigned == nil {
			return nil, false
		}
		for _, topic := range m.Assigned {
			for _, p := range topic.Partitions {
				all[topicpart.Of(topic.Topic, p)] = m.ID
			}
		}
	}
	return all, true
}

// joinedWith returns the highest previous generation that members reported when
// joining, or nil.
func joinedWith(g Group) *int32 {
	var highest *int32
	for _, m := range g.Members {
		if m.JoinedWith != nil && (highest == nil || *m.JoinedWith > *highest) {
			highest = m.JoinedWith
		}
	}
	return highest
}

// anyRejoined reports whether an existing member has rejoined.
func anyRejoined(before, now Group) bool {
	membersBefore := membersByID(before)
	for _, m := range now.Members {
		if previous, stayed := membersBefore[m.ID]; stayed && previous.JoinedWith != nil && m.JoinedWith != nil && *previous.JoinedWith != *m.JoinedWith {
			return true
		}
	}
	return false
}
