package assign

import "slices"

// Withhold converts a target assignment into the plan that is safe to send in
// the current rebalance of a cooperative group (KIP-429). If the target gives a
// partition to a new owner, Withhold lists the partition in [Plan.Withheld]
// instead of [Plan.Assignment]. The partition can be assigned once its current
// owner has revoked it and rejoined. The group has settled when Withheld is
// empty.
//
// If several members claim a partition, [Group.Ownership] decides which one
// owns it. A partition that stays with that owner is not withheld. Partitions
// that are not in g are left unchanged.
//
// Withhold does not modify target, but the result may share slices with it, so
// clone a slice before modifying it.
func Withhold(g Group, target Plan) Plan {
	ix := newIndex(g)
	return ix.withhold(target, ix.owned())
}

func (ix *index) withhold(target Plan, owners table) Plan {
	sent := target
	sent.Assignment = make(Assignment, len(target.Assignment))
	sent.Withheld = slices.Clone(target.Withheld)
	sent.Unmet = slices.Clone(target.Unmet)
	for _, id := range target.Assignment.Members() {
		m, isMember := ix.memberNumber[id]
		if !isMember {
			m = len(ix.members) // matches no owner
		}
		list := target.Assignment[id]
		kept := make([]TopicPartitions, 0, len(list))
		t, known := -1, false
		for _, tp := range list {
			t, known = ix.topic(tp.Topic, t)
			ownedByOther := func(p int32) bool {
				return known && p >= 0 && int(p) < len(owners[t]) && owners[t][p] != unassigned && owners[t][p] != int32(m)
			}
			if slices.ContainsFunc(tp.Partitions, ownedByOther) {
				var free []int32
				for _, p := range tp.Partitions {
					if !ownedByOther(p) {
						free = append(free, p)
						continue
					}
					owner := ix.members[owners[t][p]].ID
					sent.Withheld = append(sent.Withheld, Withheld{Topic: tp.Topic, Partition: p, Member: id, Owner: owner, Reason: owner + " may still hold it"})
				}
				tp.Partitions = free
			}
			if len(tp.Partitions) > 0 {
				kept = append(kept, tp)
			}
		}
		sent.Assignment[id] = kept
	}
	return sent
}
