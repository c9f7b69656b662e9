package watch

import (
	"fmt"
	"maps"
	"slices"
	"testing"
)

// replay rebuilds the cluster's state from events alone. It fails the test on
// an event that is a duplicate or does not follow from the previous ones.
type replay struct {
	t          *testing.T
	brokers    map[int32]string
	partitions map[string]map[int32]Partition
	groups     map[string]*replayedGroup
	absent     map[string]bool
	// elections counts reported and unseen elections.
	elections int32
	// rebalances counts reported rebalance starts.
	rebalances int
}

type replayedGroup struct {
	groupType  string
	settled    bool
	members    map[string]bool
	generation *int32 // from the last generation event
}

func newReplay(t *testing.T) *replay {
	return &replay{
		t: t, brokers: map[int32]string{}, partitions: map[string]map[int32]Partition{},
		groups: map[string]*replayedGroup{}, absent: map[string]bool{},
	}
}

func (r *replay) fail(e Event, why string, args ...any) {
	r.t.Helper()
	r.t.Fatalf("%s: %+v %+v %+v %+v %+v %+v", fmt.Sprintf(why, args...), e, e.Broker, e.Topic, e.Leader, e.Group, e.Generation)
}

func (r *replay) fold(events []Event) {
	r.t.Helper()
	for _, e := range events {
		if e.At.Before(e.After) {
			r.fail(e, "got At before After")
		}
		switch e.Kind {
		case KindSnapshot:
			r.snapshot(e)
		case KindBroker:
			_, is := r.brokers[e.Broker.Node]
			switch b := e.Broker; {
			case b.Up == is && (b.WasAt == "" || b.WasAt != r.brokers[b.Node]):
				r.fail(e, "got a broker event without a change")
			case b.Up:
				r.brokers[b.Node] = b.Address
			default:
				delete(r.brokers, b.Node)
			}
		case KindTopic:
			r.topic(e)
		case KindLeader, KindISR:
			r.partition(e)
		case KindGroup:
			r.group(e)
		case KindGeneration:
			r.rebalance(e)
		default:
			r.fail(e, "got an unexpected event kind")
		}
	}
}

func (r *replay) snapshot(e Event) {
	s := e.Snapshot
	for _, node := range s.Brokers {
		r.brokers[node] = ""
	}
	for _, p := range s.Partitions {
		if r.partitions[p.Topic] == nil {
			r.partitions[p.Topic] = map[int32]Partition{}
		}
		r.partitions[p.Topic][p.Partition] = p
	}
	for _, g := range s.Groups {
		if r.groups[g.Group] != nil || r.absent[g.Group] {
			r.fail(e, "%s is in a snapshot, but was already reported", g.Group)
		}
		r.groups[g.Group] = &replayedGroup{groupType: g.Type, settled: g.Settled(), members: map[string]bool{}}
		for _, m := range g.Members {
			r.groups[g.Group].members[m.ID] = true
		}
	}
	for _, name := range s.Absent {
		if r.groups[name] != nil || r.absent[name] {
			r.fail(e, "%s is absent in a snapshot, but was already reported", name)
		}
		r.absent[name] = true
	}
}

func (r *replay) topic(e Event) {
	c := e.Topic
	known := r.partitions[c.Topic]
	if (c.From != nil) != (known != nil) || c.From != nil && *c.From != len(known) {
		r.fail(e, "want From = %d", len(known))
	}
	if c.To == nil {
		delete(r.partitions, c.Topic)
		return
	}
	if known == nil || c.Anew {
		known = map[int32]Partition{}
		r.partitions[c.Topic] = known
	}
	for _, p := range c.Partitions {
		if _, was := known[p.Partition]; was {
			r.fail(e, "partition %d already existed", p.Partition)
		}
		known[p.Partition] = p
	}
	if len(known) != *c.To {
		r.fail(e, "want To = %d", len(known))
	}
}

func (r *replay) partition(e Event) {
	if c := e.Leader; c != nil {
		p, known := r.partitions[c.Topic][c.Partition]
		if !known || !equal(p.Leader, c.From) || *c.FromEpoch < *p.LeaderEpoch || *c.ToEpoch <= *c.FromEpoch || c.Unseen != *c.ToEpoch-*c.FromEpoch-1 {
			r.fail(e, "want a change from %+v", p)
		}
		p.Leader, p.LeaderEpoch = c.To, c.ToEpoch
		r.elections += 1 + c.Unseen
		r.partitions[c.Topic][c.Partition] = p
		return
	}
	c := e.ISR
	p, known := r.partitions[c.Topic][c.Partition]
	sorted := func(all []int32) []int32 { return slices.Sorted(slices.Values(all)) }
	follows := slices.Equal(sorted(append(without(p.ISR, c.Left), c.Joined...)), sorted(c.ISR))
	moved := c.WereReplicas != nil
	if !known || !follows || moved == slices.Equal(p.Replicas, c.Replicas) || moved && !slices.Equal(p.Replicas, c.WereReplicas) || !moved && len(c.Left)+len(c.Joined) == 0 {
		r.fail(e, "want a change from %+v", p)
	}
	p.ISR, p.Replicas = c.ISR, c.Replicas
	r.partitions[c.Topic][c.Partition] = p
}

// takeEpochs copies the epochs of partitions whose leader is unchanged, because
// those can increase without an event.
func (r *replay) takeEpochs(topics map[string]map[int32]Partition) {
	for topic, partitions := range r.partitions {
		for number, p := range partitions {
			if now, ok := topics[topic][number]; ok && equal(p.Leader, now.Leader) && *p.LeaderEpoch <= *now.LeaderEpoch {
				p.LeaderEpoch = now.LeaderEpoch
				partitions[number] = p
			}
		}
	}
}

func (r *replay) group(e Event) {
	c := e.Group
	g := r.groups[c.Group]
	switch {
	case c.From == nil: // it appeared
		if g != nil {
			r.fail(e, "got the creation of an existing group")
		}
		g = &replayedGroup{members: map[string]bool{}}
		for _, m := range c.Joined {
			g.members[m.ID] = true
		}
		r.groups[c.Group] = g
		delete(r.absent, c.Group)
	case g == nil:
		r.fail(e, "got a change of an unknown group")
	case *c.FromType != g.groupType:
		r.fail(e, "want FromType = %s", g.groupType)
	case c.To == nil:
		delete(r.groups, c.Group)
		r.absent[c.Group] = true
		return
	case *c.ToType != g.groupType:
		g.generation = nil
	case !(Group{State: *c.From}).Settled() || (Group{State: *c.To}).Settled():
		r.fail(e, "want the start of a rebalance")
	default:
		r.rebalances++
	}
	g.groupType, g.settled = *c.ToType, (Group{State: *c.To}).Settled()
}

func (r *replay) rebalance(e Event) {
	c := e.Generation
	g := r.groups[c.Group]
	if g == nil {
		r.fail(e, "got a generation of an unknown group")
	}
	for _, m := range c.Joined {
		if g.members[m.ID] {
			r.fail(e, "%s joins twice", m.ID)
		}
		g.members[m.ID] = true
	}
	for _, m := range c.Left {
		if !g.members[m.ID] {
			r.fail(e, "%s leaves without having joined", m.ID)
		}
		delete(g.members, m.ID)
	}
	if len(g.members) != c.Members {
		r.fail(e, "got Members = %d, want the size of %v", c.Members, slices.Sorted(maps.Keys(g.members)))
	}
	if c.To != nil {
		if g.generation != nil && (*c.To < *g.generation || c.Source == SourceLog && *c.To == *g.generation) {
			r.fail(e, "want a generation after %d", *g.generation)
		}
		if c.From != nil && (g.generation != nil && *c.From != *g.generation || c.Unseen == nil || *c.Unseen != max(0, *c.To-*c.From-1)) {
			r.fail(e, "want a change from generation %v", g.generation)
		}
	}
	g.generation, g.settled = c.To, true
}
