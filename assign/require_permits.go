package assign

import "slices"

// Permits lets package member follow the rule where the leader places partitions itself. The wrapped assignor must be
// the result of Require. See assignors.Permitted.
func (a partial) Permits(g Group) func(member, topic string, partition int32) bool {
	b := asBalanced(a.Assignor)
	ix := newIndex(g)
	r := newRequirement(&problem{ix: ix}, g, &b)
	p := permits{ix: ix, coPartition: b.CoPartition}
	for t, topic := range ix.topics {
		l := lane{topics: []int{t}, size: topic.Partitions}
		p.accepted = append(p.accepted, r.accept(&l, upTo(l.size), ix.subscribers[t]))
	}
	p.sets = r.sets
	return p.allows
}

// permits holds what the rule of Require says about each partition and each of its subscribers.
type permits struct {
	ix          *index
	coPartition [][]string
	accepted    [][]int32 // topic → partition → index in sets
	sets        [][]int32 // members, ascending
}

func (p permits) allows(member, topic string, partition int32) bool {
	m, isMember := p.ix.memberNumber[member]
	t, isTopic := p.ix.topicNumber[topic]
	if !isMember || !isTopic || partition < 0 || int(partition) >= len(p.accepted[t]) {
		return false
	}
	for _, joined := range p.joinedWith(t, m) {
		if int(partition) >= len(p.accepted[joined]) {
			continue
		}
		if _, may := position(p.sets[p.accepted[joined][partition]], int32(m)); !may {
			return false
		}
	}
	return true
}

// joinedWith returns a topic, and those that would share its lane if the member were alone.
func (p permits) joinedWith(topic, member int) []int {
	joined := []int{topic}
	for i := 0; i < len(joined); i++ {
		for _, names := range p.coPartition {
			if !slices.Contains(names, p.ix.names[joined[i]]) {
				continue
			}
			for _, name := range names {
				t, known := p.ix.topicNumber[name]
				if known && p.ix.subscribes(member, t) && !slices.Contains(joined, t) {
					joined = append(joined, t)
				}
			}
		}
	}
	return joined
}
