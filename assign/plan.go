package assign

import (
	"cmp"
	"maps"
	"slices"
)

// A Plan assigns partitions to members.
type Plan struct {
	// Assignment holds the partitions of each member.
	Assignment Assignment `json:"assignment"`

	// Withheld lists partitions that stay unassigned in this rebalance, because
	// their current owner has to revoke them first. [Withhold] sets it; assignors
	// leave it empty.
	Withheld []Withheld `json:"withheld,omitempty"`

	// Unmet lists the constraints that could not be satisfied, with one entry
	// per partition. These partitions are still assigned, except those with
	// [ConstraintRequire]. The leader of package member logs the pins, rules and caps
	// that its final plans list for a minute, so an OnPlan that builds a new plan
	// should copy this field.
	Unmet []Unmet `json:"unmet,omitempty"`

	// Data holds application data to send to members with their assignments, by
	// member ID. Package member allows up to 2 KiB per member, and delivers the
	// data in Event.Data of EventAssigned.
	Data map[string][]byte `json:"data,omitempty"`

	// Partial allows the plan to leave partitions unassigned; see [Partial] and [Require].
	Partial bool `json:"partial,omitempty"`

	// Postponed is the number of partitions whose move is left to later plans.
	// [LimitMoves] and [Balanced.MaxMoves] set it.
	//
	// If it is positive, the leader of package member triggers another rebalance
	// one ReplanInterval after this plan's moves and warm-ups have ended. It stops
	// when a plan moves nothing, or when three in a row reach no lower number. With
	// weights, that count restarts after the best balanced plan so far.
	// AutoBalance and ReplanOnLoad continue their own rebalances at their own pace,
	// and member.Balancer cannot trigger any.
	//
	// If OnPlan returns a plan without Postponed, the leader keeps Postponed and
	// Split of the assignor's plan.
	Postponed int `json:"postponed,omitempty"`

	// Split reports that a postponed move leaves equal partition numbers of
	// co-partitioned topics on different members. [LimitMoves] sets it. The leader
	// then continues even for AutoBalance and ReplanOnLoad, and allows ten plans
	// without progress instead of three.
	Split bool `json:"split,omitempty"`
}

// An Assignment maps member IDs to partitions. Assignments returned by this
// package have an entry for every member, even if it has no partitions, and are
// sorted by topic name and partition. Other assignments may be in any order;
// [Assignment.Sort] sorts them.
type Assignment map[string][]TopicPartitions

// Withheld is a partition that cannot be assigned until its current owner
// revokes it.
type Withheld struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`

	// Member is the ID of the member that will receive the partition.
	Member string `json:"member"`

	// Owner is the current owner, or empty if unknown.
	Owner string `json:"owner,omitempty"`

	// Reason is a human-readable explanation.
	Reason string `json:"reason"`
}

// NewPlan returns a plan with an empty entry for every member of g.
func NewPlan(g Group) Plan {
	a := make(Assignment, len(g.Members))
	for i := range g.Members {
		a[g.Members[i].ID] = []TopicPartitions{}
	}
	return Plan{Assignment: a}
}

// Give assigns a partition to a member. It does not check that the member
// exists or that the partition is unassigned; [Validate] does.
func (p *Plan) Give(member, topic string, partition int32) {
	if p.Assignment == nil {
		p.Assignment = make(Assignment)
	}
	list := p.Assignment[member]
	for i := range list {
		if list[i].Topic == topic {
			list[i].Partitions = append(list[i].Partitions, partition)
			return
		}
	}
	p.Assignment[member] = append(list, TopicPartitions{topic, []int32{partition}})
}

// Move assigns a partition to a member, and removes it from all other members
// and from Withheld. The partition need not have been assigned before.
func (p *Plan) Move(topic string, partition int32, member string) {
	for id, list := range p.Assignment {
		has := func(tp TopicPartitions) bool {
			return tp.Topic == topic && slices.Contains(tp.Partitions, partition)
		}
		if !slices.ContainsFunc(list, has) {
			continue
		}
		// Copy, because the slices may alias the group or another plan.
		kept := make([]TopicPartitions, 0, len(list))
		for _, tp := range list {
			if has(tp) {
				tp.Partitions = slices.DeleteFunc(slices.Clone(tp.Partitions), func(q int32) bool { return q == partition })
			}
			if len(tp.Partitions) > 0 {
				kept = append(kept, tp)
			}
		}
		p.Assignment[id] = kept
	}
	p.Withheld = slices.DeleteFunc(slices.Clone(p.Withheld), func(w Withheld) bool {
		return w.Topic == topic && w.Partition == partition
	})
	if p.Assignment == nil {
		p.Assignment = make(Assignment)
	}
	p.Assignment[member] = cloneTopicPartitions(p.Assignment[member])
	p.Give(member, topic, partition)
	p.Assignment[member] = sortTopicPartitions(p.Assignment[member])
}

// Owner returns the member that the partition is assigned to, or false if it is
// unassigned. It searches the whole plan; use [Assignment.Owners] to look up
// many partitions.
func (p Plan) Owner(topic string, partition int32) (member string, ok bool) {
	for _, id := range p.Assignment.Members() {
		for _, tp := range p.Assignment[id] {
			if tp.Topic == topic && slices.Contains(tp.Partitions, partition) {
				return id, true
			}
		}
	}
	return "", false
}

// Clone returns a deep copy of p.
func (p Plan) Clone() Plan {
	p.Assignment = p.Assignment.Clone()
	p.Withheld = slices.Clone(p.Withheld)
	p.Unmet = slices.Clone(p.Unmet)
	p.Data = maps.Clone(p.Data)
	for id, data := range p.Data {
		p.Data[id] = slices.Clone(data)
	}
	return p
}

// Members returns the member IDs in a, sorted.
func (a Assignment) Members() []string { return slices.Sorted(maps.Keys(a)) }

// Owners returns a map from topic to partition to member ID. If a partition is
// assigned to several members, the lowest ID is returned.
func (a Assignment) Owners() map[string]map[int32]string {
	owners := make(map[string]map[int32]string)
	for _, id := range a.Members() {
		for _, tp := range a[id] {
			byPartition := owners[tp.Topic]
			if byPartition == nil {
				byPartition = make(map[int32]string, len(tp.Partitions))
				owners[tp.Topic] = byPartition
			}
			for _, p := range tp.Partitions {
				if _, taken := byPartition[p]; !taken {
					byPartition[p] = id
				}
			}
		}
	}
	return owners
}

// Count returns the number of partitions assigned to the member.
func (a Assignment) Count(member string) int {
	n := 0
	for _, tp := range a[member] {
		n += len(tp.Partitions)
	}
	return n
}

// Sort sorts a in place by topic name and partition. It merges entries for the
// same topic, and removes entries without partitions.
func (a Assignment) Sort() {
	for id, list := range a {
		a[id] = sortTopicPartitions(list)
	}
}

// Clone returns a deep copy of a.
func (a Assignment) Clone() Assignment {
	if a == nil {
		return nil
	}
	topics, partitions := 0, 0
	for _, list := range a {
		topics += len(list)
		for _, tp := range list {
			partitions += len(tp.Partitions)
		}
	}
	// All lists share one array of topics and one of partitions.
	headers, numbers := make([]TopicPartitions, 0, topics), make([]int32, 0, partitions)
	c := make(Assignment, len(a))
	for id, list := range a {
		if list == nil {
			c[id] = nil
			continue
		}
		first := len(headers)
		for _, tp := range list {
			if tp.Partitions != nil {
				from := len(numbers)
				numbers = append(numbers, tp.Partitions...)
				tp.Partitions = numbers[from:len(numbers):len(numbers)]
			}
			headers = append(headers, tp)
		}
		c[id] = headers[first:len(headers):len(headers)]
	}
	return c
}

// Equal reports whether a and b assign the same partitions to the same members.
// It ignores order, and members without partitions.
func (a Assignment) Equal(b Assignment) bool {
	x, y := a.Clone(), b.Clone()
	for _, c := range []Assignment{x, y} {
		c.Sort()
		maps.DeleteFunc(c, func(_ string, list []TopicPartitions) bool { return len(list) == 0 })
	}
	return maps.EqualFunc(x, y, func(l, r []TopicPartitions) bool {
		return slices.EqualFunc(l, r, func(l, r TopicPartitions) bool {
			return l.Topic == r.Topic && slices.Equal(l.Partitions, r.Partitions)
		})
	})
}

func cloneTopicPartitions(list []TopicPartitions) []TopicPartitions {
	c, total := slices.Clone(list), 0
	for _, tp := range c {
		total += len(tp.Partitions)
	}
	numbers := make([]int32, 0, total) // one array for all topics
	for i, tp := range c {
		if tp.Partitions != nil {
			from := len(numbers)
			numbers = append(numbers, tp.Partitions...)
			c[i].Partitions = slices.Clip(numbers[from:])
		}
	}
	return c
}

func sortTopicPartitions(list []TopicPartitions) []TopicPartitions {
	slices.SortStableFunc(list, func(l, r TopicPartitions) int { return cmp.Compare(l.Topic, r.Topic) })
	merged := list[:0]
	own := false // the last Partitions slice was allocated here, so appending is safe
	for _, tp := range list {
		if last := len(merged) - 1; last >= 0 && merged[last].Topic == tp.Topic {
			if !own {
				merged[last].Partitions = slices.Clip(merged[last].Partitions)
				own = len(tp.Partitions) > 0
			}
			merged[last].Partitions = append(merged[last].Partitions, tp.Partitions...)
			continue
		}
		merged = append(merged, tp)
		own = false
	}
	merged = slices.DeleteFunc(merged, func(tp TopicPartitions) bool { return len(tp.Partitions) == 0 })
	for i := range merged {
		slices.Sort(merged[i].Partitions)
	}
	return merged
}
