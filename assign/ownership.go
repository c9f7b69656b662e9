package assign

// Ownership returns the owner of each partition at the start of the rebalance:
// the valid claims in Member.Owned.
//
// A claim is ignored if the partition does not exist, or if no member
// subscribes to its topic. If several members claim a partition, the claim with
// the latest generation wins (KIP-792). Ties go to static members, then to the
// lowest instance ID, then to the lowest member ID. A member that has
// unsubscribed from a topic still owns the partitions that it claims, until it
// revokes them.
//
// The result has an entry for every member, sorted as described for
// [Assignment].
func (g Group) Ownership() Assignment {
	ix := newIndex(g)
	return ix.plan(ix.owned()).Assignment
}

// owned resolves the members' claims; see [Group.Ownership].
func (ix *index) owned() table {
	tb := ix.newTable()
	for m, member := range ix.members {
		last := -1 // number of the previous topic
		for i := range member.Owned {
			tp := &member.Owned[i]
			t, known := ix.topic(tp.Topic, last)
			last = t
			if !known {
				continue
			}
			row := tb[t]
			for _, p := range tp.Partitions {
				if p < 0 || int(p) >= len(row) {
					continue
				}
				// Earlier members win ties, so only a later generation replaces the holder.
				if holder := row[p]; holder == unassigned || max(member.Generation, 0) > max(ix.members[holder].Generation, 0) {
					row[p] = int32(m)
				}
			}
		}
	}
	return tb
}
