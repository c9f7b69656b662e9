package watch

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// randomGroups simulates a coordinator and its log. Its groups are created,
// rebalanced, converted, deleted and recreated at random.
type randomGroups struct {
	random *rand.Rand
	now    time.Time
	groups map[string]*randomGroup
	log    []GroupRecord
	next   int // the number of the next member
	rests  bool
	began  int // rebalances started from a stable state
}

type randomGroup struct {
	groupType  string
	state      string
	generation int32
	members    map[string]bool
}

func newRandomGroups(random *rand.Rand) *randomGroups {
	w := &randomGroups{random: random, now: start, groups: map[string]*randomGroup{}}
	for range 40 {
		w.step()
	}
	return w
}

// step advances the clock and may change one group.
func (w *randomGroups) step() {
	w.now = w.now.Add(time.Duration(1+w.random.IntN(300)) * time.Millisecond)
	if w.rests {
		return
	}
	name := fmt.Sprint("g", w.random.IntN(3))
	g := w.groups[name]
	choice := w.random.IntN(16)
	if g == nil {
		if choice < 4 {
			g = &randomGroup{groupType: typeClassic, members: map[string]bool{}}
			if choice == 0 {
				g.groupType = "consumer"
			} else {
				w.log = append(w.log, GroupRecord{Group: name, Written: w.now}) // as Kafka does when it creates a group
			}
			w.groups[name] = g
			w.join(g)
		}
		return
	}
	switch {
	case choice < 3:
		w.join(g)
	case choice < 6: // a member leaves
		if members := slices.Sorted(maps.Keys(g.members)); len(members) > 0 {
			delete(g.members, members[w.random.IntN(len(members))])
			w.rebalance(g)
		}
	case choice < 12:
		w.complete(name, g)
	case choice == 12 && g.state == "Empty":
		w.delete(name, g)
		if w.random.IntN(2) == 0 {
			w.step()
		}
	case choice == 13 && g.state == "Stable": // the first KIP-848 member joins, or the last one leaves
		if g.groupType == typeClassic {
			w.log = append(w.log, GroupRecord{Group: name, Tombstone: true})
			g.groupType = "consumer"
			w.join(g)
			return
		}
		g.groupType = typeClassic
		w.rebalance(g)
	}
}

func (w *randomGroups) delete(name string, g *randomGroup) {
	if g.groupType == typeClassic {
		w.log = append(w.log, GroupRecord{Group: name, Tombstone: true})
	}
	delete(w.groups, name)
}

func (w *randomGroups) join(g *randomGroup) {
	g.members[fmt.Sprint("m", w.next)] = true
	w.next++
	w.rebalance(g)
}

func (w *randomGroups) rebalance(g *randomGroup) {
	if g.state == "Stable" || g.state == "Empty" {
		w.began++
	}
	if g.state = "PreparingRebalance"; g.groupType != typeClassic {
		g.state = "Reconciling"
		g.generation++
	}
}

func (w *randomGroups) complete(name string, g *randomGroup) {
	if g.state == "Stable" || g.state == "Empty" {
		return
	}
	if g.state = "Stable"; len(g.members) == 0 {
		g.state = "Empty"
	}
	if g.groupType != typeClassic {
		return
	}
	g.generation++
	record := GroupRecord{Group: name, Written: w.now, Generation: g.generation, Members: memberList(g.members)}
	if len(record.Members) > 0 {
		record.Leader = &record.Members[0].ID
	}
	w.log = append(w.log, record)
}

func memberList(members map[string]bool) []Member {
	all := []Member{}
	for i, id := range slices.Sorted(maps.Keys(members)) {
		all = append(all, member(id, int32(i)))
	}
	return all
}

// describe returns the coordinator's current response for all groups.
func (w *randomGroups) describe(poll GroupsLook) GroupsLook {
	poll.Answered = w.now
	for n := range 3 {
		name := fmt.Sprint("g", n)
		g := w.groups[name]
		if g == nil {
			poll.Absent = append(poll.Absent, name)
			continue
		}
		seen := Group{Group: name, Type: g.groupType, State: g.state, Members: memberList(g.members), OffsetsPartition: node(7)}
		switch {
		case g.groupType != typeClassic:
			generation := g.generation
			seen.Generation = &generation
		case !seen.Settled():
			for i := range seen.Members {
				seen.Members[i].Topics, seen.Members[i].Assigned = nil, nil
			}
		}
		poll.Groups = append(poll.Groups, seen)
	}
	return poll
}

// Polls and log reads overlap, with delayed responses, while groups change at
// random. Each event must follow from the previous ones, and together they must
// reproduce the final state.
func TestRandomGroupLifecycles(t *testing.T) {
	slowtest.SkipIfShort(t)
	kinds := map[string]int{}
	for random := range randomtest.Cases(t, 250) {
		logged := random.IntN(2) == 0
		w := newRandomGroups(random)
		d, r := NewDiffer(Config{}), newReplay(t)
		fold := func(events []Event) {
			t.Helper()
			for _, e := range events {
				kinds[string(e.Kind)]++
			}
			r.fold(events)
		}
		at := len(w.log)
		if logged {
			fold(d.Records(RecordsLook{At: w.now, Begun: []int32{7}}))
		}
		var polling *GroupsLook
		var reading *RecordsLook
		move := func() {
			switch choice := w.random.IntN(4); {
			case choice == 0 && polling == nil:
				polling = &GroupsLook{At: w.now, Node: 1}
			case choice == 1 && polling != nil:
				described := w.describe(*polling)
				if polling = nil; w.random.IntN(2) == 0 {
					w.step() // the response is in flight
					described.Answered = w.now
				}
				fold(d.Groups(described))
			case choice == 2 && logged && reading == nil:
				reading = &RecordsLook{At: w.now}
			case choice == 3 && reading != nil:
				to := len(w.log)
				if w.random.IntN(4) == 0 {
					to = min(to, at+1)
				}
				if reading.Records = slices.Clone(w.log[at:to]); to == len(w.log) {
					reading.Partitions = []int32{7}
				}
				reading.Answered = w.now
				at = to
				fold(d.Records(*reading))
				reading = nil
			}
		}
		for range 300 {
			w.step()
			move()
		}
		w.rests = true
		for _, name := range slices.Sorted(maps.Keys(w.groups)) {
			w.complete(name, w.groups[name])
		}
		for range 200 {
			w.now = w.now.Add(100 * time.Millisecond)
			move()
		}
		if r.rebalances > w.began {
			t.Fatalf("logged %v: got %d rebalance starts, want at most %d", logged, r.rebalances, w.began)
		}
		for name, g := range w.groups {
			reported := r.groups[name]
			if reported == nil || reported.groupType != g.groupType || !reported.settled || !maps.Equal(reported.members, g.members) {
				t.Fatalf("logged %v: the events give %+v for %s, want %+v", logged, reported, name, g)
			}
			if logged && g.groupType == typeClassic && reported.generation != nil && *reported.generation != g.generation {
				t.Fatalf("got last generation %d for %s, want %d", *reported.generation, name, g.generation)
			}
		}
		if len(r.groups) != len(w.groups) {
			t.Fatalf("logged %v: the events give the groups %v, want %v", logged, slices.Sorted(maps.Keys(r.groups)), slices.Sorted(maps.Keys(w.groups)))
		}
	}
	randomtest.Showed(t, "a group that changes", kinds["group"], 1000)
	randomtest.Showed(t, "a generation", kinds["generation"], 1000)
}
