package assigntest

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/assign/internal/randomgroup"
)

// A history is a random group that changes between rebalances.
type history struct {
	config *config
	random *rand.Rand

	group  assign.Group
	joined int
}

// start picks the first group, and reports whether it found one that the options accept.
func (h *history) start() bool {
	for range attempts {
		g := randomgroup.New(h.random).Clone() // its members share slices
		for _, t := range g.Topics {
			for p, weight := range t.Weights {
				t.Weights[p] = moderate(weight)
			}
		}
		if h.config.topics != nil {
			replaceTopics(&g, h.config.topics)
			h.addRacksAndWeights(g.Topics)
		}
		for i := range g.Members {
			h.prepare(&g.Members[i], g.Topics)
		}
		h.group = withLeader(withSubscribedTopics(g))
		if h.config.accepts(h.group) {
			return true
		}
	}
	return false
}

// advance applies the plan, and then a random change unless the options rule out its result.
func (h *history) advance(plan assign.Plan) {
	g := randomgroup.Owning(h.group, plan)
	h.change(&g)
	g = withLeader(withSubscribedTopics(g))
	if !h.config.accepts(g) {
		g = randomgroup.Owning(h.group, plan)
	}
	if h.config.accepts(g) {
		h.group = g
	}
}

func (h *history) change(g *assign.Group) {
	at := h.random.IntN(len(g.Members))
	m := &g.Members[at]
	switch h.random.IntN(7) {
	case 0:
		h.joined++
		// The ID may sort anywhere among the others.
		id := fmt.Sprintf("m%02d-%d", h.random.IntN(len(g.Members)), h.joined)
		joiner := assign.Member{ID: id, Topics: slices.Clone(m.Topics)}
		h.prepare(&joiner, g.Topics)
		g.Members = append(g.Members, joiner)
	case 1:
		g.Members = slices.Delete(g.Members, at, at+1)
	case 2: // the member missed the last rebalance
		m.Owned = h.group.Members[at].Owned
		m.Generation = h.group.Members[at].Generation
	case 3:
		m.Draining = !m.Draining
	case 4:
		m.Refused = m.Owned[:min(len(m.Owned), 1)]
	case 5:
		if !h.config.equalSubscriptions {
			m.Topics = slices.DeleteFunc(names(g.Topics), func(string) bool { return randomgroup.Chance(h.random, 3) })
		}
	case 6:
		added := 1 + h.random.Int32N(4)
		for i := range g.Topics {
			if h.config.topics != nil || randomgroup.Chance(h.random, 2) {
				g.Topics[i].Partitions += added
			}
		}
	}
}

// addRacksAndWeights fills in the fields that the user left nil, each in half of the groups.
func (h *history) addRacksAndWeights(topics []assign.Topic) {
	hasRacks := randomgroup.Chance(h.random, 2)
	hasWeights := randomgroup.Chance(h.random, 2)
	weight := randomgroup.Distribution(h.random)
	for i := range topics {
		t := &topics[i]
		if hasRacks && t.Racks == nil {
			for range h.listLength(t.Partitions) {
				t.Racks = append(t.Racks, randomgroup.ReplicaRacks(h.random))
			}
		}
		if hasWeights && t.Weights == nil {
			for range h.listLength(t.Partitions) {
				t.Weights = append(t.Weights, moderate(weight()))
			}
		}
	}
}

// listLength returns the length of a list that is indexed by partition, and may be incomplete.
func (h *history) listLength(partitions int32) int32 {
	if randomgroup.Chance(h.random, 2) {
		return partitions
	}
	return h.random.Int32N(partitions + 1)
}

// prepare applies the options to a new member.
func (h *history) prepare(m *assign.Member, topics []assign.Topic) {
	if h.config.equalSubscriptions {
		m.Topics = names(topics)
	}
	slices.Sort(m.Topics)
	m.Topics = slices.Compact(m.Topics)
	m.Capacity = moderate(m.Capacity)
	m.MaxWeight = moderate(m.MaxWeight)
	m.Labels = map[string]string{}
	for _, l := range h.config.labels {
		if value := l.values[h.random.IntN(len(l.values))]; value != "" {
			m.Labels[l.key] = value
		}
	}
	for _, edit := range h.config.edits {
		edit(h.random, m)
	}
	if len(m.Labels) == 0 {
		m.Labels = nil
	}
}

// moderate limits the generator's extreme numbers to multiples of 1/8 up to 1,000, whose sums are exact.
func moderate(v float64) float64 { return math.Ceil(min(v, 1000)*8) / 8 }

// replaceTopics gives g the topics, and renames its subscriptions and claims to match.
func replaceTopics(g *assign.Group, topics []assign.Topic) {
	renamed := map[string]string{}
	rename := func(name string) string {
		if renamed[name] == "" {
			next := topics[len(renamed)%len(topics)]
			renamed[name] = next.Name
		}
		return renamed[name]
	}
	for i := range g.Members {
		m := &g.Members[i]
		if slices.Equal(m.Topics, names(g.Topics)) {
			m.Topics = names(topics)
		} else {
			for j, name := range m.Topics {
				m.Topics[j] = rename(name)
			}
		}
		for j, claim := range m.Owned {
			m.Owned[j].Topic = rename(claim.Topic)
		}
	}
	g.Topics = slices.Clone(topics)
}

// withLeader elects a member of g, unless one leads. It draws no random number, which would change the
// groups that users' assignors have passed.
func withLeader(g assign.Group) assign.Group {
	hasLeader := slices.ContainsFunc(g.Members, func(m assign.Member) bool { return m.Leader })
	if !hasLeader && len(g.Members) > 0 {
		g.Members[len(g.Topics)%len(g.Members)].Leader = true
	}
	return g
}

// withSubscribedTopics returns g as a leader sees it: with exactly the topics that have a subscriber.
func withSubscribedTopics(g assign.Group) assign.Group {
	var subscribed []string
	for _, m := range g.Members {
		subscribed = append(subscribed, m.Topics...)
	}
	slices.Sort(subscribed)
	var topics []assign.Topic
	for _, name := range slices.Compact(subscribed) {
		topic := assign.Topic{Name: name}
		if at := slices.Index(names(g.Topics), name); at >= 0 {
			topic = g.Topics[at]
		}
		topics = append(topics, topic)
	}
	return assign.Group{Members: g.Members, Topics: topics}
}

func names(topics []assign.Topic) []string {
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
	}
	return names
}
