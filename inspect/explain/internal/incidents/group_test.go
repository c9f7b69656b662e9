package incidents

import (
	"math/rand/v2"
	"slices"
	"sort"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
)

// tick is the resolution of the model.
const tick = 100 * time.Millisecond

// topicDeleted is when the former topic of [wasRecreated] was deleted.
const topicDeleted = -5 * time.Second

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
	handled []time.Duration // when the group passed each offset, in time order
	// formerCommits were made in a deleted topic of the same name.
	formerCommits []commit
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
			p := &partition{topic: topic, number: number}
			g.fill(r, p)
			g.partitions = append(g.partitions, p)
		}
	}
	g.consume()
	return g
}

// fill gives a partition its records, and the commit that the group starts from.
func (g *group) fill(r *rand.Rand, p *partition) {
	if g.isQuiet(p) || g.hangsIn(p) {
		old := record{arrived: -forever, timestamp: -forever}
		p.records = slices.Repeat([]record{old}, 1+r.IntN(1000))
	}
	if g.isQuiet(p) {
		return
	}
	if g.Past == wasRecreated && p.topic == mainTopic {
		p.formerCommits = g.formerCommits(r)
	} else if !g.NewGroup {
		p.commits = []commit{{at: -forever}}
	}
	g.produce(r, p)
}

// formerCommits returns the last commits in a deleted topic. They may all be below the first commit in the new one.
func (g *group) formerCommits(r *rand.Rand) []commit {
	const count = 6
	step := oneOf[int64](r, 1, 100, 10_000)
	var commits []commit
	for i := range int64(count) {
		at := topicDeleted - time.Duration(count-i)*g.CommitEvery
		commits = append(commits, commit{at, (i + 1) * step})
	}
	return commits
}

// skips reports whether the consumer starts after the last record that a partition ever gets.
func (g *group) skips(p *partition) bool { return g.isQuiet(p) && !g.hangsIn(p) }

// produce adds records to a partition by a Poisson process.
func (g *group) produce(r *rand.Rand, p *partition) {
	p.records = slices.Grow(p.records, int(1.1*g.Rate*g.end().Seconds()))
	untilNext := r.ExpFloat64()
	for at := time.Duration(0); at < g.end(); at += tick {
		untilNext -= g.arrivalRate(r, at) * tick.Seconds()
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

func (g *group) isFaulty() bool { return faults[g.Condition] != "" }

// hasLastingFault reports whether a fault has lasted for a minute and for five commits.
func (g *group) hasLastingFault() bool {
	lasted, _ := g.harm()
	return g.isFaulty() && lasted >= max(5*g.commitGap(), time.Minute)
}

// hasInvisibleFault reports whether Kafka shows the same as for a healthy consumer that starts at the latest offset.
func (g *group) hasInvisibleFault() bool { return g.Condition == hangsAtStart && g.Quiet }

// isCausedBy reports whether a cause names the group's fault.
func (g *group) isCausedBy(cause explain.Cause) bool {
	switch {
	case g.losesOwners() && cause == explain.LeavesRepeatedly:
		return true
	case g.Manual && cause == explain.Empty: // a consumer that has stopped leaves no other trace
		return faults[g.Condition] == explain.Stalled
	}
	return cause == faults[g.Condition]
}

// harm returns how long the group's fault had lasted at the question, and the longest wait of a
// record. A fault of progress begins only once a record waits.
func (g *group) harm() (lasted, waited time.Duration) {
	if g.Condition == churning {
		return g.Asked - g.Onset, 0
	}
	if g.Condition == neverCommits {
		for _, p := range g.partitions {
			if len(p.records) > 0 && !g.skips(p) {
				waited = max(waited, g.Asked-p.records[0].arrived)
			}
		}
		return waited, waited
	}
	if g.Condition == hangsAtStart {
		return g.Asked, g.Asked
	}
	topic := mainTopic
	if g.Condition == abandoned {
		topic = sideTopic
	}
	for _, p := range g.partitions {
		if p.topic == topic && !g.skips(p) {
			lasted = max(lasted, g.Asked-max(g.Onset, p.caughtUp))
			waited = max(waited, p.waited)
		}
	}
	return lasted, waited
}

func (g *group) generationAt(at time.Duration) generation {
	later := sort.Search(len(g.generations), func(i int) bool { return g.generations[i].at > at })
	if later == 0 {
		return generation{}
	}
	return g.generations[later-1]
}

func (p *partition) endAt(at time.Duration) int64 {
	return int64(sort.Search(len(p.records), func(i int) bool { return p.records[i].arrived > at }))
}

func (p *partition) committedAt(at time.Duration) int64 {
	later := sort.Search(len(p.commits), func(i int) bool { return p.commits[i].at > at })
	if later == 0 {
		return -1
	}
	return p.commits[later-1].offset
}

// nextRecord skips a marker at offset.
func (p *partition) nextRecord(offset int64) int64 {
	if offset < int64(len(p.records)) && p.records[offset].isMarker {
		return offset + 1
	}
	return offset
}
