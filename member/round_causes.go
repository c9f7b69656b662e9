package member

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/groupkit/groupkit/assign"
)

// A CauseKind classifies the reason for a rebalance.
type CauseKind string

// The kinds of causes. Except for CauseFirst, CauseForced and CauseUnknown, the
// leader derives them by comparing the group with the last rebalance in which
// its plan was adopted.
const (
	// CauseFirst means that this is the leader's first rebalance, so it has
	// nothing to compare with.
	CauseFirst CauseKind = "first"
	// CauseJoined means that Cause.Member joined the group.
	CauseJoined CauseKind = "joined"
	// CauseLeft means that Cause.Member left or was evicted.
	CauseLeft CauseKind = "left"
	// CauseRestarted means that a static member, or a member with the Hold
	// label, rejoined with the ID Cause.Member.
	CauseRestarted CauseKind = "restarted"
	// CauseSubscription means that Cause.Member changed its subscription.
	CauseSubscription CauseKind = "subscription"
	// CauseTraits means that Cause.Member changed its capacity, caps
	// (MaxPartitions, MaxWeight), labels, rack or draining flag.
	CauseTraits CauseKind = "traits"
	// CauseTopic means that Cause.Topic was created or deleted, or its
	// partition count changed.
	CauseTopic CauseKind = "topic"
	// CauseRevoked marks the second step of a cooperative rebalance: members
	// revoked the partitions that the previous plan moves, and their new owners
	// now receive them.
	CauseRevoked CauseKind = "revoked"
	// CauseForced means that this member triggered the rebalance. Cause.Detail
	// gives the reason.
	CauseForced CauseKind = "forced"
	// CausePaused means that Cause.Member paused the group to change its
	// offsets, as groupctl does. No partitions are assigned until it leaves.
	CausePaused CauseKind = "paused"
	// CauseResumed means that a pause ended, and members get their partitions
	// back.
	CauseResumed CauseKind = "resumed"
	// CauseUnknown means that no other cause applies.
	CauseUnknown CauseKind = "unknown"
)

// A Cause is one reason for a rebalance. A rebalance can have several.
type Cause struct {
	Kind   CauseKind `json:"kind"`
	Member string    `json:"member,omitempty"`
	Topic  string    `json:"topic,omitempty"`
	Detail string    `json:"detail,omitempty"`
}

// String returns a short description of the cause.
func (c Cause) String() string {
	s := string(c.Kind)
	if subject := cmp.Or(c.Member, c.Topic); subject != "" {
		s += " " + subject
	}
	if c.Detail != "" {
		s += ": " + c.Detail
	}
	return s
}

// maxCausesInWords limits how many causes of a round events and logs name.
const maxCausesInWords = 8

func causesInWords(causes []Cause) string {
	var words []string
	for i, c := range causes {
		if i == maxCausesInWords {
			words = append(words, fmt.Sprintf("and %d more", len(causes)-i))
			break
		}
		words = append(words, c.String())
	}
	return strings.Join(words, "; ")
}

// findCauses returns why r happened, given the last adopted round, nil if there is none.
func (r *round) findCauses(before *round) []Cause {
	var causes []Cause
	for _, reason := range r.forced {
		causes = append(causes, Cause{Kind: CauseForced, Detail: reason})
	}
	if r.pause.on() {
		causes = append(causes, Cause{Kind: CausePaused, Member: r.pause.asking[0]})
	}
	if before == nil {
		return append(causes, Cause{Kind: CauseFirst})
	}
	causes = append(causes, r.memberCauses(before)...)
	causes = append(causes, topicCauses(before.group.Topics, r.group.Topics)...)
	if before.pause.on() && !r.pause.on() {
		causes = append(causes, Cause{Kind: CauseResumed})
	}
	if len(causes) == 0 {
		kind := CauseUnknown
		if len(before.sent.Withheld) > 0 {
			kind = CauseRevoked
		}
		causes = append(causes, Cause{Kind: kind})
	}
	return causes
}

func (r *round) memberCauses(before *round) (causes []Cause) {
	hold := r.hooks.cfg.Hold
	was := make(map[string]*assign.Member, len(before.group.Members))
	for i := range before.group.Members {
		m := &before.group.Members[i]
		if !before.isHeld(m.ID) {
			was[hold.identity(m)] = m
		}
	}
	var topics sameTopics
	unreadable := make(map[string]bool)
	for _, m := range before.isolated {
		unreadable[m.id] = true
	}
	for i := range r.group.Members {
		m := &r.group.Members[i]
		if r.isHeld(m.ID) {
			continue
		}
		identity := hold.identity(m)
		old, known := was[identity]
		delete(was, identity)
		switch {
		case !known && before.wasHeld(identity):
			causes = append(causes, Cause{Kind: CauseRestarted, Member: m.ID})
		case !known && !unreadable[m.ID]:
			causes = append(causes, Cause{Kind: CauseJoined, Member: m.ID})
		case !known:
		case old.ID != m.ID:
			causes = append(causes, Cause{Kind: CauseRestarted, Member: m.ID, Detail: "previously " + old.ID})
		}
		if !known {
			continue
		}
		if !topics.equal(old.Topics, m.Topics) {
			causes = append(causes, Cause{Kind: CauseSubscription, Member: m.ID})
		}
		if !sameTraits(old, m) {
			causes = append(causes, Cause{Kind: CauseTraits, Member: m.ID, Detail: traitsInWords(old, m)})
		}
	}
	for _, m := range r.isolated {
		if old, known := was["member "+m.id]; known {
			delete(was, "member "+old.ID)
		} else if !unreadable[m.id] {
			causes = append(causes, Cause{Kind: CauseJoined, Member: m.id, Detail: "unreadable metadata"})
		}
		delete(unreadable, m.id)
	}
	for _, id := range slices.Sorted(maps.Keys(unreadable)) {
		if !slices.ContainsFunc(r.group.Members, func(m assign.Member) bool { return m.ID == id }) {
			causes = append(causes, Cause{Kind: CauseLeft, Member: id})
		}
	}
	for _, identity := range slices.Sorted(maps.Keys(was)) {
		causes = append(causes, Cause{Kind: CauseLeft, Member: was[identity].ID})
	}
	return causes
}

// sameTopics compares lists of topics. Members that subscribe to the same most often share
// one list, and then the answer is that of the time before.
type sameTopics struct {
	a, b []string
	same bool
}

func (s *sameTopics) equal(a, b []string) bool {
	if !identical(a, s.a) || !identical(b, s.b) {
		s.a, s.b, s.same = a, b, slices.Equal(a, b)
	}
	return s.same
}

// sameList is slices.Equal, which most often sees one list twice.
func sameList[E comparable](a, b []E) bool { return identical(a, b) || slices.Equal(a, b) }

// identical reports whether both are one list in memory.
func identical[T any](a, b []T) bool {
	return len(a) > 0 && len(a) == len(b) && &a[0] == &b[0]
}

func sameTraits(a, b *assign.Member) bool {
	return a.Capacity == b.Capacity && a.MaxPartitions == b.MaxPartitions && a.MaxWeight == b.MaxWeight &&
		a.Draining == b.Draining && a.Rack == b.Rack && maps.Equal(a.Labels, b.Labels)
}

func traitsInWords(old, m *assign.Member) string {
	switch {
	case m.Draining && !old.Draining:
		return "started draining"
	case !m.Draining && old.Draining:
		return "stopped draining"
	case old.Capacity != m.Capacity:
		return fmt.Sprintf("capacity %v instead of %v", m.EffectiveCapacity(), old.EffectiveCapacity())
	case old.MaxPartitions != m.MaxPartitions:
		return "MaxPartitions " + inPlaceOf(m.MaxPartitions, old.MaxPartitions)
	case old.MaxWeight != m.MaxWeight:
		return "MaxWeight " + inPlaceOf(m.MaxWeight, old.MaxWeight)
	case old.Rack != m.Rack:
		return fmt.Sprintf("rack %q instead of %q", m.Rack, old.Rack)
	}
	return "labels"
}

// inPlaceOf describes the change of a ceiling, of which 0 is none.
func inPlaceOf[T int32 | float64](is, was T) string {
	word := func(ceiling T) string {
		if ceiling == 0 {
			return "none"
		}
		return fmt.Sprint(ceiling)
	}
	return word(is) + " instead of " + word(was)
}

// topicCauses compares topics, both sorted by name.
func topicCauses(before, topics []assign.Topic) (causes []Cause) {
	was := make(map[string]int32, len(before))
	for _, t := range before {
		was[t.Name] = t.Partitions
	}
	for _, t := range topics {
		// A topic that is subscribed to only now is no cause by itself.
		if old, known := was[t.Name]; known && old != t.Partitions {
			causes = append(causes, Cause{Kind: CauseTopic, Topic: t.Name, Detail: fmt.Sprintf("%d partitions instead of %d", t.Partitions, old)})
		}
	}
	return causes
}

// completes reports whether r only has to give out what the round before withheld, or to pause: the
// same members ask for the same topics, none of them owns what the plan has for
// another and that one has not, and topics have the partitions that they had. Then the
// plan stands, and so do the weights that it was made for; where replicas are does not
// count. To make it again would be to ask the user's code twice about one change,
// and whatever it decides otherwise the second time would move partitions again.
func (r *round) completes(before *round) bool {
	var topics sameTopics
	sentTheSame := func(a, b assign.Member) bool { return topics.equal(a.Topics, b.Topics) && sentTheSame(&a, &b) }
	if before == nil || r.anew || before.forThisRound || len(before.sent.Withheld) == 0 && !r.pause.on() || before.protocol.name() != r.protocol.name() ||
		!slices.EqualFunc(before.isolated, r.isolated, func(a, b isolated) bool { return a.id == b.id }) ||
		!slices.EqualFunc(before.group.Members, r.group.Members, sentTheSame) ||
		!slices.EqualFunc(before.group.Topics, r.group.Topics, func(a, b assign.Topic) bool {
			return a.Name == b.Name && a.Partitions == b.Partitions
		}) {
		return false
	}
	given := before.sent.Assignment
	if before.pause.on() {
		given = before.target.Assignment // which some may not have given up yet
	}
	if !slices.ContainsFunc(r.group.Members, func(m assign.Member) bool {
		return !identical(m.Owned, given[m.ID]) && !within(inOrder(m.Owned), inOrder(given[m.ID]))
	}) {
		return true // without a look at which claims hold
	}
	for id, owned := range r.group.Ownership() {
		if !within(owned, inOrder(given[id])) {
			return false // somebody kept, or got hold of, what was not given
		}
	}
	return true
}

// within reports whether all that is owned was given. Both are in order.
func within(owned, given []assign.TopicPartitions) bool {
	for _, tp := range owned {
		for len(given) > 0 && given[0].Topic < tp.Topic {
			given = given[1:]
		}
		if len(given) == 0 || given[0].Topic != tp.Topic {
			return false
		}
		rest := given[0].Partitions
		for _, p := range tp.Partitions {
			at, found := slices.BinarySearch(rest, p)
			if !found {
				return false
			}
			rest = rest[at+1:]
		}
	}
	return true
}

// inOrder returns the list in the order of assign.Assignment, in which all of package
// assign and most others are.
func inOrder(list []assign.TopicPartitions) []assign.TopicPartitions {
	for i := range list {
		if i > 0 && list[i-1].Topic >= list[i].Topic || !slices.IsSorted(list[i].Partitions) {
			one := assign.Assignment{"": list}.Clone()
			one.Sort()
			return one[""]
		}
	}
	return list
}

// sentTheSame reports whether a member sent the same in two rounds, but for
// its topics and what it owns.
func sentTheSame(a, b *assign.Member) bool {
	return a.ID == b.ID && a.Instance == b.Instance && sameTraits(a, b)
}
