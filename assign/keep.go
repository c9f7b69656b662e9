package assign

// Keep returns the plan with the fewest changes. Each partition stays with its
// owner as long as the owner subscribes to the topic. Each unowned partition
// goes to the subscriber with the fewest partitions. Ties go to static members,
// then to the lowest instance ID or member ID. Keep accepts any Group and
// cannot fail, which makes it a safe fallback.
func Keep(g Group) Plan {
	ix := newIndex(g)
	return ix.plan(ix.keep())
}

func (ix *index) keep() table {
	tb := ix.owned()
	counts := make([]int, len(ix.members))
	for t := range tb {
		for p, m := range tb[t] {
			switch {
			case m == unassigned:
			case !ix.subscribes(int(m), t):
				tb[t][p] = unassigned
			default:
				counts[m]++
			}
		}
	}
	for t := range tb {
		for p, m := range tb[t] {
			if m != unassigned {
				continue
			}
			fewest := ix.subscribers[t][0]
			for _, candidate := range ix.subscribers[t] {
				if counts[candidate] < counts[fewest] {
					fewest = candidate
				}
			}
			tb[t][p] = int32(fewest)
			counts[fewest]++
		}
	}
	return tb
}
