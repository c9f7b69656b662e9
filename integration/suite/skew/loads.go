package main

import (
	"math"
	"math/rand/v2"
	"time"
)

const (
	members    = 8
	partitions = 64
	// utilization is the total work, as a fraction of the capacity of a group of that many members.
	utilization = 0.82
	// meanCost is the mean handler time of a record. It is long, so that few records saturate a member.
	meanCost = 200 * time.Millisecond
	// tick is the time between two writes.
	tick = time.Second
)

// A load says how the work is uneven.
type load struct {
	name, title string
	rate, cost  bool // which of them differs between partitions
	slow        bool // every fourth member runs at half speed
}

func (l load) String() string { return l.name }

// control is the load that every assignment handles well, unless the machine is the bottleneck.
var control = load{name: "even", title: "Even (control)"}

var loads = []load{
	control,
	{name: "hot", title: "Hot partitions", rate: true},
	{name: "expensive", title: "Expensive records", cost: true},
	{name: "slow", title: "Slow members", slow: true},
}

func (l load) speed(member int) float64 {
	if l.slow && member%4 == 1 {
		return 0.5
	}
	return 1
}

// A stream is the traffic of one partition.
type stream struct {
	rate  float64       // records per second
	cost  time.Duration // of each record, at full speed
	phase float64       // from 0 to 1, so that partitions with equal rates are not written together
}

// work returns the fraction of a full-speed member that the stream needs.
func (s stream) work() float64 { return s.rate * s.cost.Seconds() }

// due returns the number of records that the stream has after the given time.
func (s stream) due(elapsed time.Duration) int { return int(s.phase + s.rate*elapsed.Seconds()) }

// streams returns the traffic of each partition. Uneven work is log-normal, and capped at eight times the
// median so that no partition needs a whole member.
func (l load) streams(seed uint64) []stream {
	random := rand.New(rand.NewPCG(seed, 0))
	var shares [partitions]float64
	var sum, capacity float64
	for p := range shares {
		shares[p] = 1
		if l.rate || l.cost {
			shares[p] = min(math.Exp(1.2*random.NormFloat64()), 8)
		}
		sum += shares[p]
	}
	for member := range members {
		capacity += l.speed(member)
	}
	streams := make([]stream, partitions)
	for p, share := range shares {
		cost := meanCost
		if l.cost {
			cost = time.Duration(float64(meanCost) * share * partitions / sum)
		}
		streams[p] = stream{rate: utilization * capacity * share / sum / cost.Seconds(), cost: cost, phase: math.Mod(float64(p)*math.Phi, 1)}
	}
	return streams
}
