package watch

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

var start = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// randomCluster is a cluster that changes at random.
type randomCluster struct {
	random  *rand.Rand
	brokers map[int32]string
	topics  map[string]map[int32]Partition
	next    byte // the ID of the next topic
	last    PartitionsLook
	shrinks bool // replicas leave the ISR
	// first and highest are the polled epochs of each partition.
	first, highest map[seenPartition]int32
}

type seenPartition struct {
	id        [16]byte
	partition int32
}

func newRandomCluster(random *rand.Rand) *randomCluster {
	w := &randomCluster{
		random: random, brokers: map[int32]string{}, topics: map[string]map[int32]Partition{},
		first: map[seenPartition]int32{}, highest: map[seenPartition]int32{}, shrinks: random.IntN(2) == 0,
	}
	for node := int32(1); node <= 4; node++ {
		w.brokers[node] = fmt.Sprintf("host:%d", node)
	}
	w.create("orders", 4)
	return w
}

func (w *randomCluster) create(topic string, partitions int) {
	w.next++
	w.topics[topic] = map[int32]Partition{}
	w.grow(topic, partitions, [16]byte{w.next})
}

func (w *randomCluster) grow(topic string, partitions int, id [16]byte) {
	for range partitions {
		number, epoch := int32(len(w.topics[topic])), int32(w.random.IntN(9))
		w.topics[topic][number] = Partition{
			Topic: topic, TopicID: id, Partition: number, Leader: node(1), LeaderEpoch: &epoch, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2, 3},
		}
	}
}

// step makes one random change.
func (w *randomCluster) step() {
	topic := []string{"orders", "payments"}[w.random.IntN(2)]
	partitions, exists := w.topics[topic]
	number := int32(w.random.IntN(max(1, len(partitions))))
	p := partitions[number]
	switch choice := w.random.IntN(20); {
	case choice == 0:
		if number := int32(1 + w.random.IntN(4)); w.brokers[number] == "" {
			w.brokers[number] = fmt.Sprintf("host:%d", w.random.IntN(9))
		} else {
			delete(w.brokers, number)
		}
	case choice == 1:
		if number := int32(1 + w.random.IntN(4)); w.brokers[number] != "" {
			w.brokers[number] = fmt.Sprintf("host:%d", w.random.IntN(9))
		}
	case !exists:
		if choice < 6 {
			w.create(topic, 1+w.random.IntN(4))
		}
	case choice == 2:
		delete(w.topics, topic)
		if w.random.IntN(2) == 0 {
			w.create(topic, 1+w.random.IntN(4))
		}
	case choice == 3:
		w.grow(topic, 1+w.random.IntN(2), p.TopicID)
	case choice < 12: // an election, which may leave no leader
		others := slices.DeleteFunc([]int32{-1, 1, 2, 3}, func(n int32) bool { return equal(node(n), p.Leader) })
		epoch := *p.LeaderEpoch + 1
		p.Leader, p.LeaderEpoch = node(others[w.random.IntN(len(others))]), &epoch
		partitions[number] = p
	case choice < 14: // a reassignment
		p.Replicas = [][]int32{{1, 2, 3}, {3, 2, 1}, {2, 3, 4}}[w.random.IntN(3)]
		partitions[number] = p
	case w.shrinks:
		p.ISR = []int32{}
		for _, n := range p.Replicas {
			if w.random.IntN(3) > 0 {
				p.ISR = append(p.ISR, n)
			}
		}
		slices.Sort(p.ISR) // a different order alone is not a change
		partitions[number] = p
	}
}

// poll returns the current state, with stale leaders at times if mayLag is
// true.
func (w *randomCluster) poll(at time.Duration, mayLag bool) PartitionsLook {
	l := PartitionsLook{At: start.Add(at), Addresses: maps.Clone(w.brokers)}
	for node := range w.brokers {
		l.Brokers = append(l.Brokers, node)
	}
	lags := mayLag && w.random.IntN(4) == 0
	for _, partitions := range w.topics {
		for _, p := range partitions {
			i := slices.IndexFunc(w.last.Partitions, func(was Partition) bool { return was.TopicID == p.TopicID && was.Partition == p.Partition })
			if lags && i >= 0 && *w.last.Partitions[i].LeaderEpoch < *p.LeaderEpoch {
				p = w.last.Partitions[i]
			}
			l.Partitions = append(l.Partitions, p)
			key := seenPartition{p.TopicID, p.Partition}
			if _, seen := w.first[key]; !seen {
				w.first[key] = *p.LeaderEpoch
			}
			w.highest[key] = max(w.highest[key], *p.LeaderEpoch)
		}
	}
	w.last = l
	return l
}

// elections counts the epochs between each partition's first and last poll.
func (w *randomCluster) elections() int32 {
	n := int32(0)
	for key, highest := range w.highest {
		n += highest - w.first[key]
	}
	return n
}

// Polls a randomly changing cluster, at times with stale metadata. Replaying
// the events must reproduce the final state, and account for every election
// unless ISRs shrank.
func TestEventsAddUpToTheState(t *testing.T) {
	slowtest.SkipIfShort(t)
	kinds := map[string]int{}
	for random := range randomtest.Cases(t, 200) {
		w := newRandomCluster(random)
		d, r := NewDiffer(Config{}), newReplay(t)
		fold := func(events []Event) {
			t.Helper()
			for _, e := range events {
				kinds[string(e.Kind)]++
				if e.Topic != nil && e.Topic.Anew {
					kinds["anew"]++
				}
				if e.Leader != nil && e.Leader.Unseen > 0 {
					kinds["unseen"]++
				}
			}
			r.fold(events)
		}
		fold(d.Partitions(w.poll(0, false)))
		maps.Copy(r.brokers, w.brokers) // a snapshot has no addresses
		for tick := range 200 {
			if w.step(); w.random.IntN(2) == 0 {
				fold(d.Partitions(w.poll(time.Duration(tick+1)*time.Second, true)))
			}
		}
		fold(d.Partitions(w.poll(time.Hour, false)))
		r.takeEpochs(w.topics)
		if !reflect.DeepEqual(r.partitions, w.topics) {
			t.Fatalf("the events give %+v, want %+v", r.partitions, w.topics)
		}
		if !maps.Equal(r.brokers, w.brokers) {
			t.Fatalf("the events give the brokers %v, want %v", r.brokers, w.brokers)
		}
		// An epoch increase with a shrinking ISR may not be an election.
		if n := w.elections(); r.elections > n || r.elections < n && !w.shrinks {
			t.Fatalf("got %d reported or unseen elections, want %d", r.elections, n)
		}
		if again := d.Partitions(w.poll(2*time.Hour, false)); len(again) > 0 {
			t.Fatalf("got %+v from an unchanged poll, want no events", again)
		}
	}
	for _, kind := range []string{"broker", "topic", "anew", "leader", "unseen", "isr"} {
		randomtest.Showed(t, "an event of "+kind, kinds[kind], 100)
	}
}

// With polls and log reads at random times, every generation must be reported,
// or counted as unseen, exactly once.
func TestGenerationsAddUp(t *testing.T) {
	for random := range randomtest.Cases(t, 300) {
		d := NewDiffer(Config{})
		partition := int32(0)
		group := Group{Group: "g", Type: "classic", State: "Stable", OffsetsPartition: &partition, Members: []Member{{MemberRef: MemberRef{ID: "m0"}, Assigned: []TopicPartitions{}}}}
		generation, next := int32(7), 1
		var written []GroupRecord
		members := map[string]bool{"m0": true}
		seen := int32(-1)
		fold := func(events []Event) {
			for _, e := range events {
				if e.Kind != KindGeneration {
					continue
				}
				g := e.Generation
				if g.Source != SourceLog {
					t.Fatalf("got %+v, want events from the log while it is readable", g)
				}
				for _, m := range g.Joined {
					if members[m.ID] {
						t.Fatalf("got a second join of %s, want one", m.ID)
					}
					members[m.ID] = true
				}
				for _, m := range g.Left {
					if !members[m.ID] {
						t.Fatalf("got a leave of %s, want a join first", m.ID)
					}
					delete(members, m.ID)
				}
				if seen >= 0 && (g.From == nil || *g.From != seen || *g.Unseen != *g.To-*g.From-1) {
					t.Fatalf("got %+v, want a change from generation %d", g, seen)
				}
				seen = *g.To
				if len(members) != g.Members {
					t.Fatalf("got Members = %d, want the size of %v", g.Members, members)
				}
			}
		}
		at, unread := start, 0
		fold(d.Groups(GroupsLook{At: at, Node: 1, Groups: []Group{group}}))
		fold(d.Records(RecordsLook{At: at, Partitions: []int32{0}}))
		for range 150 {
			at = at.Add(time.Second)
			choice := random.IntN(5)
			if unread++; unread > 4 { // the log is read every few seconds
				choice = 3
			}
			switch choice {
			case 0: // a rebalance with a join, a leave or neither
				generation++
				all := slices.Clone(group.Members)
				switch random.IntN(3) {
				case 0:
					all = append(all, Member{MemberRef: MemberRef{ID: fmt.Sprintf("m%d", next)}, Assigned: []TopicPartitions{}})
					next++
				case 1:
					if len(all) > 1 {
						all = all[1:]
					}
				}
				group.Members, group.State = all, "Stable"
				written = append(written, GroupRecord{Group: "g", Written: at, Generation: generation, Leader: &all[0].ID, Members: all})
			case 1:
				group.State = "PreparingRebalance"
			case 2:
				fold(d.Groups(GroupsLook{At: at, Node: 1, Groups: []Group{group}}))
			case 3:
				unread = 0
				fold(d.Records(RecordsLook{At: at, Partitions: []int32{0}, Records: written}))
				if random.IntN(3) > 0 { // otherwise the same records are read again
					written = nil
				}
			}
		}
		fold(d.Records(RecordsLook{At: at, Partitions: []int32{0}, Records: written}))
		if generation > 7 && seen != generation {
			t.Fatalf("got last generation %d, want %d", seen, generation)
		}
		if len(members) != len(group.Members) {
			t.Fatalf("the events give the members %v, want %v", members, group.Members)
		}
	}
}
