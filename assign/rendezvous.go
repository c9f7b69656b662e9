package assign

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"math"
	"slices"
)

// Rendezvous is the "rendezvous" assignor. It uses rendezvous (highest random
// weight) hashing, weighted by capacity. Placement depends on the names of
// partitions and members and not on history, so every leader computes the same
// assignment. The zero value is ready to use.
//
// When a member leaves, its partitions are spread over the others. When a
// member joins, it takes a share from each. Static members are hashed by
// instance ID, so restarting one moves nothing.
//
// Hashing alone balances counts only approximately, so Bound caps each member's
// partition count. If the member with the highest hash for a partition is full,
// the member with the next highest hash gets the partition. Rendezvous ignores
// current ownership, weights and racks. A draining member gets no partitions,
// as long as the topic has another subscriber.
type Rendezvous struct {
	// ProtocolName overrides the protocol name "rendezvous".
	ProtocolName string

	// Bound caps a member's partition count, as a multiple of its fair share. The
	// fair share is proportional to the member's capacity, and the cap is rounded
	// up. A Bound of 1 makes counts as even as possible, and 1.25 allows 25% more
	// than the fair share. The smaller Bound is, the more partitions move when
	// membership changes. Zero means 1.25; other values below 1 are an error.
	//
	// If subscriptions differ, all subscribers of a topic may be at their cap. A
	// partition then goes to the subscriber with the highest hash anyway.
	Bound float64
}

// Name returns the protocol name.
func (r Rendezvous) Name() string { return cmp.Or(r.ProtocolName, "rendezvous") }

// Assign returns the target assignment for g. It returns an error if g fails
// [Group.Check] or Bound is out of range. Its running time is proportional to
// partitions × subscribers.
func (r Rendezvous) Assign(g Group) (Plan, error) {
	bound := r.Bound
	if bound == 0 {
		bound = 1.25
	}
	if !finite(bound) || bound < 1 {
		return Plan{}, fmt.Errorf("assignor %q has invalid Bound %v: use at least 1, or 0 for the default", r.Name(), bound)
	}
	if err := g.Check(); err != nil {
		return Plan{}, err
	}
	p := newProblem(g, &Balanced{})
	room := p.room(bound)
	seeds := make([]uint64, len(p.ix.members))
	for m, member := range p.ix.members {
		seeds[m] = hashName(cmp.Or(member.Instance, member.ID))
	}
	equal := p.equalCapacities()
	for i := range p.lanes {
		l := &p.lanes[i]
		topic := hashName(p.ix.topics[l.topics[0]].Name)
		for u := range p.placed[i] {
			eligible := p.kinds[l.kind(int32(u))].eligible
			to, full := int32(none), int32(none) // best member with room, and best overall
			var toScore, fullScore float64
			for _, m := range eligible {
				capacity := p.ix.members[m].EffectiveCapacity()
				score := score(topic, u, seeds[m], capacity, equal)
				if full == none || score > fullScore {
					full, fullScore = m, score
				}
				if room[m] > 0 && (to == none || score > toScore) {
					to, toScore = m, score
				}
			}
			if to == none {
				to = full
			}
			room[to]--
			p.placed[i][u] = to
		}
	}
	return p.plan(), nil
}

// room returns each member's partition limit under bound.
func (p *problem) room(bound float64) []int {
	partitions, capacity := 0, 0.0
	participates := make([]bool, len(p.ix.members))
	for k := range p.kinds {
		partitions += int(p.kinds[k].size)
		for _, m := range p.kinds[k].eligible {
			participates[m] = true
		}
	}
	largest := 0.0
	for m, member := range p.ix.members {
		if participates[m] {
			largest = max(largest, member.EffectiveCapacity())
		}
	}
	for m, member := range p.ix.members {
		if participates[m] {
			capacity += member.EffectiveCapacity() / largest
		}
	}
	room := make([]int, len(p.ix.members))
	for m, member := range p.ix.members {
		if participates[m] {
			share := float64(partitions) * (member.EffectiveCapacity() / largest) / capacity
			room[m] = int(math.Ceil(bound*share - 1e-9*share)) // keep rounding error from raising the limit
		}
	}
	return room
}

func hashName(name string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(name))
	return h.Sum64()
}

// equalCapacities reports whether all members, including ineligible ones, have the same capacity.
func (p *problem) equalCapacities() bool {
	return !slices.ContainsFunc(p.ix.members, func(m *Member) bool {
		return m.EffectiveCapacity() != p.ix.members[0].EffectiveCapacity()
	})
}

// score returns a member's rendezvous hash for a partition, weighted by capacity. With equal
// capacities it skips the logarithm, which is expensive and does not change the order.
func score(topic uint64, partition int, member uint64, capacity float64, equal bool) float64 {
	// The finalizer of MurmurHash3, so that similar inputs have very different scores.
	x := topic ^ member*0x9e3779b97f4a7c15 ^ uint64(partition)*0xbf58476d1ce4e5b9
	x ^= x >> 33
	x *= 0xff51afd7ed558ccd
	x ^= x >> 33
	x *= 0xc4ceb9fe1a85ec53
	x ^= x >> 33
	unit := (float64(x>>11) + 0.5) / (1 << 53) // strictly between 0 and 1
	if equal {
		return unit
	}
	return capacity / -math.Log(unit)
}
