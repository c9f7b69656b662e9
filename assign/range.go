package assign

import "slices"

// Range returns the "range" assignor. It splits each topic into contiguous
// ranges of partitions, one per subscriber. If the count does not divide
// evenly, the first members get one extra partition. Topics with the same
// subscribers and partition count are therefore co-partitioned.
//
// Range is rack-aware (KIP-881). Each member first gets partitions that have a
// replica in its rack, up to its even share. The remaining partitions are then
// split into ranges. Co-partitioned topics stay co-partitioned. A member
// without a rack is treated as local to every partition. Racks make no
// difference to a topic whose partitions all have replicas in all subscribers'
// racks.
//
// Range produces the same assignments as
// org.apache.kafka.clients.consumer.RangeAssignor in Kafka 4.4. It ignores
// current ownership, weights, capacities and draining.
func Range() Assignor { return builtin{assignorFunc{"range", assignRange}} }

func assignRange(g Group) (Plan, error) {
	if err := g.Check(); err != nil {
		return Plan{}, err
	}
	ix := newIndex(g)
	tb := ix.newTable()
	sets := coPartitioned(ix)
	// As in Java, if any topic needs rack awareness, all co-partitioned sets are matched by rack.
	useRacks := false
	for _, set := range sets {
		for _, t := range set {
			useRacks = useRacks || needsRacks(ix, t)
		}
	}
	for _, set := range sets {
		// All topics of a set get the same assignment.
		r := newRanges(ix, set)
		switch {
		case !useRacks:
		case len(set) > 1:
			r.matchTogether()
		case needsRacks(ix, set[0]):
			r.match()
		}
		r.cut()
		for _, t := range set {
			copy(tb[t], r.placed)
		}
	}
	return ix.plan(tb), nil
}

// coPartitioned groups the topics that have the same subscribers and partition count.
func coPartitioned(ix *index) [][]int {
	type signature struct {
		partitions  int32
		subscribers int
		first, last int32
	}
	var sets [][]int
	alike := make(map[signature][]int) // indexes in sets
	for t, topic := range ix.topics {
		list := ix.subscribers[t]
		key := signature{topic.Partitions, len(list), list[0], list[len(list)-1]}
		found := false
		for _, s := range alike[key] {
			if found = sameList(ix.subscribers[sets[s][0]], list); found {
				sets[s] = append(sets[s], t)
				break
			}
		}
		if !found {
			alike[key] = append(alike[key], len(sets))
			sets = append(sets, []int{t})
		}
	}
	return sets
}

// needsRacks reports whether rack awareness applies to a topic: some subscriber shares a rack with
// a replica, and some partition has no replica in one of the topic's racks.
func needsRacks(ix *index, topic int) bool {
	partitions := ix.topics[topic].Racks
	if len(partitions) == 0 {
		return false
	}
	all := make(map[string]bool)
	for p := range ix.topics[topic].Partitions {
		for _, rack := range racksOf(ix.topics[topic], p) {
			if rack != "" {
				all[rack] = true
			}
		}
	}
	shared := false
	for _, m := range ix.subscribers[topic] {
		shared = shared || all[ix.members[m].Rack]
	}
	if !shared {
		return false
	}
	for p := range ix.topics[topic].Partitions {
		for rack := range all {
			if !slices.Contains(racksOf(ix.topics[topic], p), rack) {
				return true
			}
		}
	}
	return false
}

// racksOf returns the racks of a partition's replicas, or nil if they are not known.
func racksOf(t *Topic, partition int32) []string {
	if int(partition) < len(t.Racks) {
		return t.Racks[partition]
	}
	return nil
}

// ranges assigns one set of co-partitioned topics.
type ranges struct {
	ix          *index
	topics      []int
	subscribers []int32
	placed      []int32 // partition → member
	counts      []int32 // subscriber index → partitions assigned
	each        int32   // minimum partitions per subscriber
	extra       int32   // subscribers that can still get one extra partition
}

func newRanges(ix *index, topics []int) *ranges {
	subscribers := ix.subscribers[topics[0]]
	size := ix.topics[topics[0]].Partitions
	r := &ranges{
		ix: ix, topics: topics, subscribers: subscribers,
		placed: make([]int32, size), counts: make([]int32, len(subscribers)),
		each: size / int32(len(subscribers)), extra: size % int32(len(subscribers)),
	}
	for p := range r.placed {
		r.placed[p] = unassigned
	}
	return r
}

// room returns how many more partitions the subscriber may get. Once it is 0, it stays 0.
func (r *ranges) room(subscriber int) int32 {
	limit := r.each
	if r.extra > 0 {
		limit++
	}
	return max(limit-r.counts[subscriber], 0)
}

func (r *ranges) give(partition int32, subscriber int) {
	r.placed[partition] = r.subscribers[subscriber]
	r.counts[subscriber]++
	if r.counts[subscriber] > r.each {
		r.extra--
	}
}

// rack returns the rack of a subscriber, or "" if it matches every partition.
func (r *ranges) rack(subscriber int) string { return r.ix.members[r.subscribers[subscriber]].Rack }

// matchTogether assigns each partition, in order, to the first subscriber with room whose rack
// holds a replica of that partition in every topic of the set.
func (r *ranges) matchTogether() {
	waiting := make(map[string][]int) // rack → subscribers that may have room, in order
	for i := range r.subscribers {
		waiting[r.rack(i)] = append(waiting[r.rack(i)], i)
	}
	if len(waiting[""]) == len(r.subscribers) {
		return
	}
	for p := range int32(len(r.placed)) {
		best := -1
		offer := func(rack string) {
			list := waiting[rack]
			for len(list) > 0 && r.room(list[0]) == 0 {
				list = list[1:]
			}
			waiting[rack] = list
			if len(list) > 0 && (best < 0 || list[0] < best) {
				best = list[0]
			}
		}
		offer("")
		for _, rack := range racksOf(r.ix.topics[r.topics[0]], p) {
			everywhere := rack != ""
			for _, t := range r.topics[1:] {
				everywhere = everywhere && slices.Contains(racksOf(r.ix.topics[t], p), rack)
			}
			if everywhere {
				offer(rack)
			}
		}
		if best >= 0 {
			r.give(p, best)
		}
	}
}

// match fills each subscriber, in order, with the first partitions that have a replica in its rack.
func (r *ranges) match() {
	topic := r.ix.topics[r.topics[0]]
	free := make(map[string][]int32) // rack → remaining candidates with a replica there
	for p := range topic.Partitions {
		racks := racksOf(topic, p)
		for i, rack := range racks {
			if rack != "" && !slices.Contains(racks[:i], rack) {
				free[rack] = append(free[rack], p)
			}
		}
		free[""] = append(free[""], p)
	}
	for i := range r.subscribers {
		rack := r.rack(i)
		r.take(i, free[rack], func(rest []int32) { free[rack] = rest })
	}
}

// cut fills each subscriber, in order, with the first unassigned partitions.
func (r *ranges) cut() {
	free := make([]int32, len(r.placed))
	for p := range free {
		free[p] = int32(p)
	}
	for i := range r.subscribers {
		r.take(i, free, func(rest []int32) { free = rest })
	}
}

// take assigns unassigned partitions from list until the subscriber is full, and calls leave with
// the rest of the list.
func (r *ranges) take(subscriber int, list []int32, leave func(rest []int32)) {
	for room := r.room(subscriber); room > 0 && len(list) > 0; list = list[1:] {
		if p := list[0]; r.placed[p] == unassigned {
			r.give(p, subscriber)
			room--
		}
	}
	leave(list)
}
