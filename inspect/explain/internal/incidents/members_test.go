package incidents

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	mainTopic = "orders"
	sideTopic = "refunds" // abandoned, or dropped long ago
	forever   = 24 * time.Hour
)

// A member is in the group during [joins, leaves).
type member struct {
	id, client, topic string
	joins, leaves     time.Duration
}

// newMembers returns everyone who is ever in the group.
func newMembers(r *rand.Rand, s scenario) []*member {
	var all []*member
	add := func(joins, leaves time.Duration) *member {
		client := fmt.Sprintf("pod%x", r.Uint32())
		m := &member{id: fmt.Sprint(client, "-", len(all)), client: client, topic: mainTopic, joins: joins, leaves: leaves}
		all = append(all, m)
		return m
	}
	for range s.Members {
		add(0, forever)
	}
	switch s.Condition {
	case abandoned:
		add(0, s.Onset).topic = sideTopic
	case backlogged:
		for _, m := range all {
			m.joins = s.Onset
		}
	case crashLoop: // the bad record reaches each member in turn
		backoff := between(r, 5*time.Second, 2*time.Minute)
		for i, m := range all {
			m.leaves = s.Onset + time.Duration(i)*time.Second
			for last := m; last.leaves < s.end(); {
				joins := last.leaves + backoff
				last = add(joins, joins+between(r, 500*time.Millisecond, 10*time.Second))
				last.client = m.client
			}
		}
	case slowRecord: // the oldest member owns partition 0
		pollLimit := between(r, 10*time.Second, time.Minute)
		overrun := between(r, time.Second, pollLimit/2)
		assigned := s.Onset
		for i := 0; assigned < s.end(); i++ {
			owner := all[i]
			owner.leaves = max(assigned, owner.joins) + pollLimit
			add(owner.leaves+overrun, forever).client = owner.client
			assigned = owner.leaves
		}
	case deployed:
		step := between(r, 10*time.Second, time.Minute)
		replacedAfter := oneOf[time.Duration](r, -1, 1) * between(r, time.Second, 8*time.Second)
		keepsNames := r.IntN(2) == 0
		for i, old := range all {
			old.leaves = s.Onset + time.Duration(i)*step
			next := add(old.leaves+replacedAfter, forever)
			if keepsNames {
				next.client = old.client
			}
		}
	case autoscaled:
		for at := s.Onset; at < s.end(); at += between(r, 2*time.Minute, 10*time.Minute) {
			lifetime := between(r, 45*time.Second, 10*time.Minute)
			for i := range time.Duration(1 + r.IntN(5)) {
				joins := at + i*15*time.Second
				add(joins, joins+lifetime)
			}
		}
	case scheduled:
		every := oneOf(r, time.Minute, 2*time.Minute, 5*time.Minute)
		workers := 1 + r.IntN(4)
		for at := every; at < s.end(); at += every {
			for range workers {
				joins := at + between(r, tick, 10*time.Second)
				add(joins, joins+between(r, 5*time.Second, every/2))
			}
		}
	case churning:
		every := between(r, 3*time.Second, 15*time.Second)
		for at := s.Onset; at < s.end(); at += between(r, every/2, every*3/2) {
			add(at, at+between(r, time.Second, 2*every))
		}
	}
	return all
}

// A generation is the membership from a time on. Rebalances take no time.
type generation struct {
	number   int32
	at       time.Duration
	members  []*member
	assigned map[*member][]int32
}

func generationsOf(members []*member, partitions int) []generation {
	var changes []time.Duration
	for _, m := range members {
		changes = append(changes, m.joins, m.leaves)
	}
	slices.Sort(changes)
	var all []generation
	for i, at := range slices.Compact(changes) {
		g := generation{number: int32(i + 1), at: at, assigned: map[*member][]int32{}}
		subscribers := map[string][]*member{}
		for _, m := range members {
			if m.joins <= at && at < m.leaves {
				g.members = append(g.members, m)
				subscribers[m.topic] = append(subscribers[m.topic], m)
			}
		}
		for _, candidates := range subscribers {
			for p := range partitions {
				owner := candidates[p%len(candidates)]
				g.assigned[owner] = append(g.assigned[owner], int32(p))
			}
		}
		all = append(all, g)
	}
	return all
}

// owner returns the member that owns a partition, or nil.
func (g generation) owner(topic string, partition int32) *member {
	for _, m := range g.members {
		if m.topic == topic && slices.Contains(g.assigned[m], partition) {
			return m
		}
	}
	return nil
}
