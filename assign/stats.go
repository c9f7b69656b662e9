package assign

import (
	"math"
	"slices"
)

// Stats describes the balance and cost of a plan. A member's load is its total
// weight divided by its capacity: weight 10 on capacity 2 is a load of 5.
// Values that overflow a float64 are math.MaxFloat64, never infinite.
type Stats struct {
	// Members is the number of members, and Idle the number without partitions.
	Members int `json:"members"`
	Idle    int `json:"idle"`

	// Partitions is the number of assigned partitions, including those in
	// [Plan.Withheld]. Withheld is the number of withheld partitions.
	Partitions int `json:"partitions"`
	Withheld   int `json:"withheld"`

	// CountSpread is the difference between the highest and lowest partition
	// count of any member.
	CountSpread int `json:"countSpread"`

	// TopicSpread is like CountSpread, but for the most unevenly spread topic. For
	// example, it is 3 if one subscriber has 5 partitions of that topic and
	// another has only 2.
	TopicSpread int `json:"topicSpread"`

	// MaxLoad and MinLoad are the highest and the lowest load of any member.
	MaxLoad float64 `json:"maxLoad"`
	MinLoad float64 `json:"minLoad"`

	// LowerBound is a lower bound on the MaxLoad of any plan for this group. A
	// plan whose MaxLoad is close to LowerBound is close to optimal. The bound
	// cannot always be reached.
	//
	// LowerBound is at least the average load, which is the total weight divided
	// by the total capacity of the subscribed members. It is higher if a few
	// partitions are too heavy to be spread evenly.
	LowerBound float64 `json:"lowerBound"`

	// MovedPartitions is the number of partitions that change owner, and
	// MovedWeight is their total weight.
	MovedPartitions int     `json:"movedPartitions"`
	MovedWeight     float64 `json:"movedWeight"`

	// RackLocal is the number of partitions with a replica in their owner's
	// rack.
	RackLocal int `json:"rackLocal"`
}

// Measure returns the stats of a plan for g. A withheld partition counts toward
// its future owner. Invalid entries (see [Validate]) are ignored. For a
// partial plan, LowerBound covers only the assigned partitions.
func Measure(g Group, plan Plan) Stats {
	ix := newIndex(g)
	return ix.measure(ix.place(plan), ix.owned(), len(plan.Withheld), plan.Partial)
}

func (ix *index) measure(placed, owned table, withheld int, partial bool) Stats {
	s := Stats{Members: len(ix.members), Withheld: withheld}
	counts := make([]int, len(ix.members))
	topicCounts := make([]int, len(ix.members))
	subscriberCounts := make([]int, 0, len(ix.members))
	// Weights are scaled so that no sum is infinite.
	weights, scale := ix.scaledWeights()
	totalWeight := make([]float64, len(ix.members))
	movedWeight := 0.0
	for t, topic := range ix.topics {
		clear(topicCounts)
		for p, m := range placed[t] {
			if m == unassigned {
				if partial {
					weights[t][p] = 0
				}
				continue
			}
			s.Partitions++
			topicCounts[m]++
			counts[m]++
			totalWeight[m] += weights[t][p]
			if owner := owned[t][p]; owner != unassigned && owner != m {
				s.MovedPartitions++
				movedWeight += weights[t][p]
			}
			if p < len(topic.Racks) {
				if rack := ix.members[m].Rack; rack != "" && slices.Contains(topic.Racks[p], rack) {
					s.RackLocal++
				}
			}
		}
		subscriberCounts = subscriberCounts[:0]
		for _, m := range ix.subscribers[t] {
			subscriberCounts = append(subscriberCounts, topicCounts[m])
		}
		s.TopicSpread = max(s.TopicSpread, spread(subscriberCounts))
	}
	s.CountSpread = spread(counts)
	s.MovedWeight = quotient(movedWeight, 1, scale)
	for m, member := range ix.members {
		load := quotient(totalWeight[m], member.EffectiveCapacity(), scale)
		s.MaxLoad = max(s.MaxLoad, load)
		if m == 0 || load < s.MinLoad {
			s.MinLoad = load
		}
		if counts[m] == 0 {
			s.Idle++
		}
	}
	s.LowerBound = ix.lowerBound(weights, scale)
	return s
}

// scaledWeights returns the weights by topic and partition, divided by 2^scale so that none exceeds
// 1.
func (ix *index) scaledWeights() (weights [][]float64, scale int) {
	for _, topic := range ix.topics {
		weights = append(weights, topic.EffectiveWeights())
	}
	_, scale = math.Frexp(scaleToOne(weights, 0))
	return weights, scale
}

// quotient returns weight/capacity × 2^scale, clamped to math.MaxFloat64 because JSON cannot
// represent infinity.
func quotient(weight, capacity float64, scale int) float64 {
	fraction, exponent := math.Frexp(capacity)
	return min(math.Ldexp(weight/fraction, scale-exponent), math.MaxFloat64)
}

// spread returns the difference between the largest and the smallest of counts, or 0 if there
// are none.
func spread(counts []int) int {
	if len(counts) == 0 {
		return 0
	}
	low, high := counts[0], counts[0]
	for _, n := range counts[1:] {
		low, high = min(low, n), max(high, n)
	}
	return high - low
}
