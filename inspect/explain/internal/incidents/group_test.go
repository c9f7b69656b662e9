package incidents

import (
	"math/rand/v2"
	"sort"
	"time"
)

// tick is the resolution of the model.
const tick = 100 * time.Millisecond

// A group is the whole course of a scenario, computed in advance.
type group struct {
	scenario
	generations []generation
	partitions  []*partition
}

type partition struct {
	topic   string
	number  int32
	records []record
	commits []commit
	// caughtUp is the last time before the question at which no record was unhandled, and waited is
	// the true age of the oldest unhandled record at the question.
	caughtUp, waited time.Duration
}

type record struct {
	arrived, timestamp time.Duration
	isMarker           bool
	key, value         []byte
}

type commit struct {
	at     time.Duration
	offset int64
}

func newGroup(seed uint64) *group {
	r := rand.New(rand.NewPCG(seed, 0))
	g := &group{scenario: newScenario(r)}
	g.generations = generationsOf(newMembers(r, g.scenario), g.Partitions)
	topics := []string{mainTopic}
	if g.DroppedTopic || g.Condition == abandoned {
		topics = append(topics, sideTopic)
	}
	for _, topic := range topics {
		for number := range int32(g.Partitions) {
			p := &partition{topic: topic, number: number, commits: []commit{{at: -forever}}}
			g.produce(r, p)
			g.consume(p)
			g.partitions = append(g.partitions, p)
		}
	}
	return g
}

// produce fills a partition by a Poisson process.
func (g *group) produce(r *rand.Rand, p *partition) {
	untilNext := r.ExpFloat64()
	for at := time.Duration(0); at < g.end(); at += tick {
		untilNext -= g.arrivalRate(at) * tick.Seconds()
		hasArrivals := untilNext < 0
		for ; untilNext < 0; untilNext += r.ExpFloat64() {
			timestamp := at
			switch g.Timestamps {
			case skewed:
				timestamp += g.Skew
			case shuffled:
				timestamp -= time.Duration(r.Int64N(int64(forever)))
			}
			p.records = append(p.records, record{arrived: at, timestamp: timestamp})
		}
		if hasArrivals && g.Markers {
			p.records = append(p.records, record{arrived: at, timestamp: at, isMarker: true})
		}
	}
}

// consume computes a partition's commits. Owners commit on a timer and when they lose the partition,
// and never past a trailing marker.
func (g *group) consume(p *partition) {
	var position int64
	var budget float64 // in records
	var previous *member
	for at := time.Duration(0); at < g.end(); at += tick {
		owner := g.generationAt(at).owner(p.topic, p.number)
		isRewind := g.Condition == rewound && at == g.Onset
		if isRewind {
			position /= 4
		}
		available := p.endAt(at)
		if g.Condition == delayed {
			available = p.endAt(at - g.Delay)
		}
		if owner != nil {
			budget += g.capacity(p.number, at) * tick.Seconds()
		}
		for ; budget >= 1 && p.nextRecord(position) < available; budget-- {
			position = p.nextRecord(position) + 1
		}
		next := p.nextRecord(position)
		if next >= available {
			budget = 0
		}
		if at <= g.Asked && next >= available {
			p.caughtUp, p.waited = at, 0
		} else if at <= g.Asked {
			p.waited = at - p.records[next].arrived
		}

		isDue := owner != nil && (at-owner.joins)%g.CommitEvery == 0
		hasChanged := position != p.committedAt(at)
		wantsCommit := isDue || owner != previous || isRewind
		if wantsCommit && (hasChanged || g.CommitsUnchanged) {
			p.commits = append(p.commits, commit{at, position})
		}
		previous = owner
	}
}

// harm returns how long the group's fault had lasted at the question, and the longest wait of a
// record. A fault of progress begins only once a record waits.
func (g *group) harm() (lasted, waited time.Duration) {
	if g.Condition == churning {
		return g.Asked - g.Onset, 0
	}
	topic := mainTopic
	if g.Condition == abandoned {
		topic = sideTopic
	}
	for _, p := range g.partitions {
		if p.topic == topic {
			lasted = max(lasted, g.Asked-max(g.Onset, p.caughtUp))
			waited = max(waited, p.waited)
		}
	}
	return lasted, waited
}

func (g *group) generationAt(at time.Duration) generation {
	later := sort.Search(len(g.generations), func(i int) bool { return g.generations[i].at > at })
	return g.generations[later-1]
}

func (p *partition) endAt(at time.Duration) int64 {
	return int64(sort.Search(len(p.records), func(i int) bool { return p.records[i].arrived > at }))
}

func (p *partition) committedAt(at time.Duration) int64 {
	later := sort.Search(len(p.commits), func(i int) bool { return p.commits[i].at > at })
	return p.commits[later-1].offset
}

// nextRecord skips a marker at offset.
func (p *partition) nextRecord(offset int64) int64 {
	if offset < int64(len(p.records)) && p.records[offset].isMarker {
		return offset + 1
	}
	return offset
}
