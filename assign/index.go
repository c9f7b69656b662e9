package assign

import (
	"cmp"
	"slices"
)

// An index numbers the members and topics of a Group in a canonical order, so that results do not
// depend on input order.
type index struct {
	members []*Member // in the order of compareMembers
	topics  []*Topic  // by name; only topics with a subscriber and partitions
	names   []string  // topic → name

	memberNumber map[string]int
	topicNumber  map[string]int

	subscribers [][]int32 // topic → numbers of its subscribers, ascending
}

func newIndex(g Group) *index {
	ix := &index{
		members:      make([]*Member, 0, len(g.Members)),
		topics:       make([]*Topic, 0, len(g.Topics)),
		memberNumber: make(map[string]int, len(g.Members)),
		topicNumber:  make(map[string]int, len(g.Topics)),
	}
	// Keep and Validate accept groups that fail Check, so tolerate duplicate member IDs and topic
	// names: the first occurrence wins.
	for i := range g.Members {
		m := &g.Members[i]
		if _, known := ix.memberNumber[m.ID]; !known {
			ix.memberNumber[m.ID] = 0
			ix.members = append(ix.members, m)
		}
	}
	slices.SortFunc(ix.members, compareMembers)
	for n, m := range ix.members {
		ix.memberNumber[m.ID] = n
	}

	subscribers := ix.subscribersByName()
	known := make(map[string]bool, len(g.Topics))
	for i := range g.Topics {
		t := &g.Topics[i]
		if known[t.Name] {
			continue
		}
		known[t.Name] = true
		if t.Partitions > 0 && len(subscribers[t.Name]) > 0 {
			ix.topics = append(ix.topics, t)
		}
	}
	slices.SortFunc(ix.topics, func(l, r *Topic) int { return cmp.Compare(l.Name, r.Name) })
	ix.names = make([]string, len(ix.topics))
	for n, t := range ix.topics {
		ix.names[n] = t.Name
		ix.topicNumber[t.Name] = n
		ix.subscribers = append(ix.subscribers, subscribers[t.Name])
	}
	return ix
}

// subscribersByName lists the subscribers of each topic. Consecutive members with equal
// subscriptions, the common case, are processed together so that their topics share one slice.
func (ix *index) subscribersByName() map[string][]int32 {
	type subscription struct {
		topics  []string
		members []int32
	}
	var subscriptions []subscription
	for n, m := range ix.members {
		last := len(subscriptions) - 1
		if last < 0 || !sameList(subscriptions[last].topics, m.Topics) {
			last++
			subscriptions = append(subscriptions, subscription{topics: m.Topics})
		}
		subscriptions[last].members = append(subscriptions[last].members, int32(n))
	}
	byName := make(map[string][]int32)
	for _, s := range subscriptions {
		for _, topic := range s.topics {
			list := byName[topic]
			switch {
			case list == nil:
				byName[topic] = s.members[:len(s.members):len(s.members)]
			case list[len(list)-1] != s.members[len(s.members)-1]: // a member may list a topic twice
				byName[topic] = append(list, s.members...)
			}
		}
	}
	return byName
}

// subscribes reports whether the member subscribes to the topic.
func (ix *index) subscribes(member, topic int) bool {
	_, found := position(ix.subscribers[topic], int32(member))
	return found
}

// topic returns a topic's number. after is the number of the previous topic in the caller's list,
// or -1. Lists are usually sorted, so trying the next number avoids a map lookup.
func (ix *index) topic(name string, after int) (number int, known bool) {
	if next := after + 1; next < len(ix.names) && ix.names[next] == name {
		return next, true
	}
	number, known = ix.topicNumber[name]
	return number, known
}

// unassigned marks a partition without a member.
const unassigned = -1

// A table is an assignment in index numbers: topic → partition → member, or unassigned.
type table [][]int32

func (ix *index) newTable() table {
	total := 0
	for _, topic := range ix.topics {
		total += int(topic.Partitions)
	}
	all := slices.Repeat([]int32{unassigned}, total)
	tb := make(table, len(ix.topics))
	for t, topic := range ix.topics {
		tb[t], all = all[:topic.Partitions:topic.Partitions], all[topic.Partitions:]
	}
	return tb
}

// place converts a plan to a table, skipping invalid entries (see [Validate]).
func (ix *index) place(plan Plan) table {
	placed := ix.newTable()
	give := func(member int, list ...TopicPartitions) {
		t, known := -1, false
		for i := range list {
			t, known = ix.topic(list[i].Topic, t)
			if !known || !ix.subscribes(member, t) {
				continue
			}
			for _, p := range list[i].Partitions {
				if p >= 0 && int(p) < len(placed[t]) && placed[t][p] == unassigned {
					placed[t][p] = int32(member)
				}
			}
		}
	}
	for m, member := range ix.members {
		give(m, plan.Assignment[member.ID]...)
	}
	for i := range plan.Withheld {
		w := &plan.Withheld[i]
		if m, isMember := ix.memberNumber[w.Member]; isMember {
			give(m, TopicPartitions{w.Topic, []int32{w.Partition}})
		}
	}
	return placed
}

// plan converts tb to a sorted Plan with an entry for every member.
func (ix *index) plan(tb table) Plan {
	// Counting first lets all lists share one array of partitions and one of topics.
	members := len(ix.members)
	counts, entries := make([]int32, members), make([]int32, members)
	partitions, topics := 0, 0
	for t := range tb {
		for _, m := range tb[t] {
			if m == unassigned {
				continue
			}
			if counts[m]++; counts[m] == 1 {
				entries[m]++
				topics++
			}
			partitions++
		}
		clear(counts)
	}
	numbers := make([]int32, partitions)
	headers := make([]TopicPartitions, topics)
	a := make(Assignment, members)
	first := make([]int32, members) // index in headers of the member's next topic
	at := int32(0)
	for m, member := range ix.members {
		a[member.ID] = headers[at : at+entries[m] : at+entries[m]]
		first[m] = at
		at += entries[m]
	}
	for t := range tb {
		for _, m := range tb[t] {
			if m != unassigned {
				counts[m]++
			}
		}
		for p, m := range tb[t] {
			if m == unassigned {
				continue
			}
			if n := counts[m]; n > 0 { // the member's first partition of the topic
				headers[first[m]] = TopicPartitions{ix.topics[t].Name, numbers[:0:n]}
				numbers = numbers[n:]
				first[m]++
				counts[m] = 0
			}
			last := &headers[first[m]-1]
			last.Partitions = append(last.Partitions, int32(p))
		}
	}
	return Plan{Assignment: a}
}

// sameList is slices.Equal with a fast path for aliased slices, the common case.
func sameList[E comparable](a, b []E) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0] || slices.Equal(a, b))
}
