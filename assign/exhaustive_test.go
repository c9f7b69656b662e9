package assign_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign"
)

// An exhaustive is the slow twin of Balanced for equal weights: it scores every assignment of a tiny group.
type exhaustive struct {
	group   assign.Group
	options assign.Balanced // without IgnoreTopics, members must be unconstrained
	slots   []slot
	unmet   int // partitions for which the rule accepts nobody
}

// A slot is a partition with the indexes of the members that may get it.
type slot struct {
	topic     assign.Topic
	partition int32
	owner     string
	allowed   []int
}

// tinyGroup returns a rackedGroup with at most seven partitions.
func tinyGroup(r *rand.Rand) assign.Group {
	g := rackedGroup(r).Clone()
	for i := range g.Topics {
		g.Topics[i].Partitions = min(g.Topics[i].Partitions, int32(3-i))
		g.Topics[i].Class = "class"
	}
	g.Topics = append(g.Topics, assign.Topic{Name: "other", Partitions: 1 + r.Int32N(2), Racks: [][]string{{"a"}, {"b", "c"}}})
	for i := range g.Members {
		g.Members[i].Topics = append(g.Members[i].Topics, "other")
	}
	return g
}

// constrain adds unequal subscriptions, draining, refusals and a cap.
func constrain(r *rand.Rand, g assign.Group) {
	g.Members[0].MaxPartitions = r.Int32N(3)
	for i := range g.Members {
		m := &g.Members[i]
		m.Draining = chance(r, 8)
		m.Topics = slices.DeleteFunc(slices.Clone(m.Topics), func(string) bool { return chance(r, 5) })
		if chance(r, 4) {
			m.Refused = []assign.TopicPartitions{{Topic: g.Topics[0].Name, Partitions: []int32{r.Int32N(3)}}}
		}
	}
}

func newExhaustive(g assign.Group, options assign.Balanced, rule func(assign.Candidate) bool) *exhaustive {
	e := &exhaustive{group: g, options: options}
	owners := g.Ownership().Owners()
	for _, topic := range g.Topics {
		for p := range topic.Partitions {
			s := slot{topic: topic, partition: p, owner: owners[topic.Name][p]}
			for i := range g.Members {
				s.allowed = append(s.allowed, i)
			}
			narrow := func(accepts func(assign.Member) bool) bool {
				rest := slices.DeleteFunc(slices.Clone(s.allowed), func(i int) bool { return !accepts(g.Members[i]) })
				if len(rest) > 0 {
					s.allowed = rest
				}
				return len(rest) > 0
			}
			if !narrow(func(m assign.Member) bool { return slices.Contains(m.Topics, topic.Name) }) {
				continue
			}
			narrow(func(m assign.Member) bool { return !m.Draining })
			narrow(func(m assign.Member) bool { return assign.Assignment{m.ID: m.Refused}.Owners()[topic.Name][p] == "" })
			if !narrow(func(m assign.Member) bool { return rule(assign.Candidate{Topic: topic, Partition: p, Member: m}) }) {
				e.unmet++
			}
			e.slots = append(e.slots, s)
		}
	}
	return e
}

// score returns the goals of Balanced in their order; lower is better. Unevenness counts pairs on one member.
func (e *exhaustive) score(chosen []int) []int {
	var aboveCaps, uneven, unevenTopics, remote, moved int
	for i, s := range e.slots {
		m := &e.group.Members[chosen[i]]
		count := 1
		for j, earlier := range e.slots[:i] {
			if chosen[j] != chosen[i] {
				continue
			}
			count++
			if !e.options.IgnoreTopics && earlier.topic.Name == s.topic.Name {
				unevenTopics++
			}
			if !e.options.IgnoreTopics && earlier.topic.Class == s.topic.Class {
				unevenTopics++
			}
		}
		uneven += count
		if m.MaxPartitions > 0 && count > int(m.MaxPartitions) {
			aboveCaps++
		}
		replicas := s.topic.Racks[s.partition]
		if !e.options.FollowerFetching {
			replicas = replicas[:1]
		}
		if e.options.RacksFirst && !slices.Contains(replicas, m.Rack) {
			remote++
		}
		if s.owner != m.ID {
			moved++
		}
	}
	return []int{aboveCaps, uneven, unevenTopics, remote, moved}
}

// best returns the lowest score of the assignments that start with chosen.
func (e *exhaustive) best(chosen []int) (best []int) {
	if len(chosen) == len(e.slots) {
		return e.score(chosen)
	}
	for _, m := range e.slots[len(chosen)].allowed {
		if score := e.best(append(chosen, m)); best == nil || slices.Compare(score, best) < 0 {
			best = score
		}
	}
	return best
}

func (e *exhaustive) wantOptimal(t *testing.T, plan assign.Plan) {
	t.Helper()
	var chosen []int
	for _, s := range e.slots {
		id, _ := plan.Owner(s.topic.Name, s.partition)
		m := slices.IndexFunc(e.group.Members, func(m assign.Member) bool { return m.ID == id })
		if !slices.Contains(s.allowed, m) {
			t.Fatalf("got %s[%d] on member %d, want one of %v: %s", s.topic.Name, s.partition, m, s.allowed, toJSON(e.group))
		}
		chosen = append(chosen, m)
	}
	if got, want := e.score(chosen), e.best(nil); !slices.Equal(got, want) {
		t.Fatalf("got the score %v for %s, want %v: %+v, %s", got, brief(plan.Assignment), want, e.options, toJSON(e.group))
	}
}
