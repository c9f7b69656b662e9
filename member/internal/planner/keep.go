package planner

import (
	"cmp"
	"slices"

	"github.com/groupkit/groupkit/assign"
)

// keepTogether is assign.Keep for a group that may join topics. Only the assignor knows which topics are
// co-partitioned, so an unowned partition goes to the first of these subscribers:
//
//  1. The owner of the same partition number in a topic that looks co-partitioned; see alignedTopics.
//  2. The owner of an equally numbered partition that was on the same member in previous.
//  3. The one with the fewest partitions.
//
// proposed is the assignor's plan if OnPlan rejected it.
func keepTogether(g assign.Group, previous, proposed precedent) assign.Plan {
	topics := keptTopics(g)
	alignTopics(topics, previous, proposed)
	remaining := slices.Clone(topics)
	for n := 0; len(remaining) > 0; n++ {
		placeNumber(remaining, int32(n), previous.owners)
		remaining = slices.DeleteFunc(remaining, func(t *keptTopic) bool { return len(t.owners) == n+1 })
	}
	plan := assign.NewPlan(g)
	for _, t := range topics {
		for n, owner := range t.owners {
			plan.Give(owner.ID, t.name, int32(n))
		}
	}
	plan.Assignment.Sort()
	return plan
}

// A precedent is an earlier plan, which can prove that two topics are not joined. The zero value proves nothing.
type precedent struct {
	members map[string]*assign.Member
	owners  map[string]map[int32]string
}

func newPrecedent(g assign.Group, a assign.Assignment) precedent {
	return precedent{members: membersByID(g.Members), owners: a.Owners()}
}

// separates reports whether the plan split a partition number between members that subscribe to both topics.
func (p precedent) separates(a, b string) bool {
	for n, owner := range p.owners[a] {
		other := p.owners[b][n]
		if owner != other && p.subscribes(owner, b) && p.subscribes(other, a) {
			return true
		}
	}
	return false
}

func (p precedent) subscribes(id, topic string) bool {
	m := p.members[id]
	if m == nil {
		return false
	}
	_, found := slices.BinarySearch(m.Topics, topic)
	return found
}

// mayBeJoined reports whether topics with these partition counts can count as co-partitioned. Topics with one
// partition do not, or all of them would be tied to one member.
func mayBeJoined(partitions, others int) bool { return partitions == others && partitions > 1 }

// A keeper is a member with the number of partitions that it has so far.
type keeper struct {
	*assign.Member
	partitions int
}

type keptTopic struct {
	name        string
	subscribers []*keeper // in the order in which assign.Keep breaks ties
	owners      []*keeper // by partition; nil if unowned
	aligned     *alignedTopics
}

func (t *keptTopic) hasSubscriber(k *keeper) bool {
	_, found := slices.BinarySearch(k.Topics, t.name)
	return found
}

// keptTopics returns the topics that have partitions and subscribers. Those with the fewest subscribers
// come first, so that the others can follow them.
func keptTopics(g assign.Group) (topics []*keptTopic) {
	byName := make(map[string]*keptTopic, len(g.Topics))
	for _, t := range g.Topics {
		if t.Partitions > 0 {
			byName[t.Name] = &keptTopic{name: t.Name, owners: make([]*keeper, t.Partitions)}
			topics = append(topics, byName[t.Name])
		}
	}
	ownership := g.Ownership()
	for _, m := range slices.SortedFunc(slices.Values(g.Members), staticFirst) {
		k := &keeper{Member: &m}
		for _, name := range m.Topics {
			if t := byName[name]; t != nil {
				t.subscribers = append(t.subscribers, k)
			}
		}
		for _, owned := range ownership[m.ID] {
			if t := byName[owned.Topic]; t.hasSubscriber(k) {
				k.partitions += len(owned.Partitions)
				for _, n := range owned.Partitions {
					t.owners[n] = k
				}
			}
		}
	}
	slices.SortStableFunc(topics, func(a, b *keptTopic) int { return cmp.Compare(len(a.subscribers), len(b.subscribers)) })
	return slices.DeleteFunc(topics, func(t *keptTopic) bool { return len(t.subscribers) == 0 })
}

func staticFirst(a, b assign.Member) int {
	byInstance := cmp.Compare(a.Instance, b.Instance)
	if a.Instance == "" || b.Instance == "" {
		byInstance = -byInstance
	}
	return cmp.Or(byInstance, cmp.Compare(a.ID, b.ID))
}

// alignedTopics look co-partitioned: they may be joined, and no partition number is split between members,
// now or in a precedent.
type alignedTopics struct {
	first  *keptTopic
	owners []*keeper // by partition number, in any of the topics
}

func (a *alignedTopics) admits(t *keptTopic) bool {
	if !mayBeJoined(len(t.owners), len(a.owners)) {
		return false
	}
	for n, owner := range t.owners {
		other := a.owners[n]
		split := owner != nil && other != nil && owner != other
		// A deployment that adds a topic splits numbers until all members subscribe to it.
		if split && t.hasSubscriber(other) && a.first.hasSubscriber(owner) {
			return false
		}
	}
	return true
}

// alignTopics sets keptTopic.aligned.
func alignTopics(topics []*keptTopic, previous, proposed precedent) {
	var sets []*alignedTopics
	for _, t := range topics {
		at := slices.IndexFunc(sets, func(a *alignedTopics) bool {
			return a.admits(t) && !previous.separates(a.first.name, t.name) && !proposed.separates(a.first.name, t.name)
		})
		if at < 0 {
			at = len(sets)
			sets = append(sets, &alignedTopics{first: t, owners: make([]*keeper, len(t.owners))})
		}
		t.aligned = sets[at]
		for n, owner := range t.owners {
			t.aligned.owners[n] = cmp.Or(t.aligned.owners[n], owner)
		}
	}
}

// placeNumber gives partition n of each topic an owner.
func placeNumber(topics []*keptTopic, n int32, formerOwners map[string]map[int32]string) {
	byAlignment := make(map[*alignedTopics][]*keeper)
	byFormerOwner := make(map[string][]*keeper)
	record := func(t *keptTopic) {
		byAlignment[t.aligned] = append(byAlignment[t.aligned], t.owners[n])
		if former := formerOwners[t.name][n]; former != "" {
			byFormerOwner[former] = append(byFormerOwner[former], t.owners[n])
		}
	}
	choose := func(t *keptTopic) *keeper {
		for _, preferred := range [][]*keeper{byAlignment[t.aligned], byFormerOwner[formerOwners[t.name][n]]} {
			if at := slices.IndexFunc(preferred, t.hasSubscriber); at >= 0 {
				return preferred[at]
			}
		}
		return slices.MinFunc(t.subscribers, func(a, b *keeper) int { return cmp.Compare(a.partitions, b.partitions) })
	}
	for _, t := range topics {
		if t.owners[n] != nil {
			record(t)
		}
	}
	for _, t := range topics {
		if t.owners[n] == nil {
			t.owners[n] = choose(t)
			t.owners[n].partitions++
			record(t)
		}
	}
}
