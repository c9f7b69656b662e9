package predict

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

func TestInvariants(t *testing.T) {
	slowtest.SkipIfShort(t)
	for random := range randomtest.Cases(t, 1000) {
		c := randomCluster(random)
		for range 8 {
			step := randomStep(random, c)
			switch random.IntN(8) {
			case 0:
				step = ElectPreferred()
			case 1:
				step = ElectUnclean()
			}
			before, kept := c, reflect.ValueOf(deepCopy(c)).Interface()
			o, err := Run(c, step)
			if err != nil {
				t.Fatal(err)
			}
			if !reflect.DeepEqual(before, kept) {
				t.Fatal("Run modified its input, want it unchanged")
			}
			if again, _ := Run(c, step); !reflect.DeepEqual(o, again) {
				t.Fatalf("got %+v and then %+v for the same input, want equal outcomes", o, again)
			}
			c = o.After
			alive := func(id int32) bool {
				return slices.ContainsFunc(c.Brokers, func(b Broker) bool { return b.ID == id && !b.Down })
			}
			for i, p := range c.Partitions {
				switch {
				case p.Leader != NoLeader && !alive(p.Leader):
					t.Fatalf("got %+v, want a live leader", p)
				case p.Leader != NoLeader && !slices.Contains(p.ISR, p.Leader):
					t.Fatalf("got %+v, want the leader in the ISR", p)
				case !subset(p.ISR, p.Replicas), !subset(p.ELR, p.Replicas), intersects(p.ISR, p.ELR):
					t.Fatalf("got %+v, want the ISR and ELR to be disjoint subsets of the replicas", p)
				case len(p.ISR) == 0 && !c.ELR:
					t.Fatalf("got %+v, want a non-empty ISR without ELR", p)
				case p.Leader == NoLeader && slices.ContainsFunc(p.ISR, alive):
					t.Fatalf("got %+v, want a leader from the live ISR", p)
				case p.Unclean && p.Leader == NoLeader && slices.ContainsFunc(p.Replicas, func(id int32) bool { return alive(id) && !slices.Contains(p.FailedReplicas, id) }) && step.kind != electPreferred:
					t.Fatalf("got %+v, want an unclean election", p)
				}
				if offline := slices.ContainsFunc(o.Offline, func(off OfflinePartition) bool { return off.TopicPartition == o.name(i) }); offline != (p.Leader == NoLeader) {
					t.Fatalf("%+v: got listed as offline = %v, want the opposite", p, offline)
				}
			}
			for _, change := range o.Partitions {
				p := before.Partitions[change.Partition]
				if change.Reason == RuleUnclean && !p.Unclean && step.kind != electUnclean {
					t.Fatalf("got change %+v, want no unclean election", change)
				}
			}
		}
	}
}

// Without disk failures, the order of earlier crashes does not matter.
func TestAllPartitionsRecover(t *testing.T) {
	for random := range randomtest.Cases(t, 1000) {
		c := randomCluster(random)
		for i := range c.Partitions {
			c.Partitions[i].FailedReplicas = nil
			c.Partitions[i].ISR = c.Partitions[i].Replicas
		}
		var steps []Step
		for range 5 {
			step := randomStep(random, c)
			steps = append(steps, step)
		}
		var all []int32
		for _, b := range c.Brokers {
			all = append(all, b.ID)
		}
		o, err := Run(c, append(steps, Return(all...), ElectPreferred())...)
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range o.After.Partitions {
			if p.Leader != p.Replicas[0] || len(p.ISR) != len(p.Replicas) || len(p.ELR)+len(p.LastKnownELR) > 0 && c.ELR {
				t.Fatalf("got %+v, want the preferred leader, a full ISR and no ELR", p)
			}
		}
	}
}

func TestStepsMayBeRunOneByOne(t *testing.T) {
	for random := range randomtest.Cases(t, 1000) {
		c := randomCluster(random)
		one, err := Run(c, Crash(0), Return(0), Stop(1), Crash(0))
		if err != nil {
			t.Fatal(err)
		}
		stepwise := c
		for _, step := range []Step{Crash(0), Return(0), Stop(1), Crash(0)} {
			o, err := Run(stepwise, step)
			if err != nil {
				t.Fatal(err)
			}
			stepwise = o.After
		}
		if !reflect.DeepEqual(one.After, stepwise) {
			t.Fatalf("got %+v in one Run, want %+v as step by step", one.After, stepwise)
		}
	}
}

func TestUnknownNode(t *testing.T) {
	c := Cluster{Brokers: []Broker{{ID: 1}}, Voters: []Voter{{ID: 3000}}}
	if _, err := Run(c, Crash(1), Crash(9)); !errors.Is(err, ErrUnknownNode) || err.Error() != "step 2: no such node as 9; choose from 1, 3000" {
		t.Errorf("got error %v, want ErrUnknownNode for step 2, listing the nodes", err)
	}
	if _, err := Run(c, Crash(3000)); err != nil {
		t.Errorf("crashing a voter: got error %v, want nil", err)
	}
}

func TestRackStepCoversItsBrokers(t *testing.T) {
	c := Cluster{Brokers: []Broker{{ID: 1, Rack: "a"}, {ID: 2, Rack: "b"}, {ID: 3, Rack: "a"}, {ID: 4}}}
	o, err := Run(c, CrashRacks("a"))
	if err != nil {
		t.Fatal(err)
	}
	for i, down := range []bool{true, false, true, false} {
		if b := o.After.Brokers[i]; b.Down != down {
			t.Errorf("got broker %+v, want Down = %t", b, down)
		}
	}
	if _, err := Run(c, StopRacks("b"), StopRacks("c")); !errors.Is(err, ErrUnknownRack) || err.Error() != `step 2: no such rack as "c"; choose from "a", "b"` {
		t.Errorf("got error %v, want ErrUnknownRack for step 2, listing the racks", err)
	}
}

func (o Outcome) name(i int) TopicPartition {
	return TopicPartition{o.After.Partitions[i].Topic, o.After.Partitions[i].Partition}
}

func subset(a, b []int32) bool {
	return !slices.ContainsFunc(a, func(v int32) bool { return !slices.Contains(b, v) })
}

func deepCopy(c Cluster) Cluster {
	c.Brokers = slices.Clone(c.Brokers)
	c.Partitions = slices.Clone(c.Partitions)
	for i := range c.Partitions {
		p := &c.Partitions[i]
		p.Replicas, p.ISR, p.ELR, p.LastKnownELR = slices.Clone(p.Replicas), slices.Clone(p.ISR), slices.Clone(p.ELR), slices.Clone(p.LastKnownELR)
	}
	return c
}

func BenchmarkRun(b *testing.B) {
	c := Cluster{ELR: true}
	for id := range int32(30) {
		c.Brokers = append(c.Brokers, Broker{ID: id})
	}
	for i := range int32(100_000) {
		replicas := []int32{i % 30, (i + 7) % 30, (i + 11) % 30}
		c.Partitions = append(c.Partitions, Partition{Topic: "t", Partition: i, Replicas: replicas, ISR: replicas, Leader: replicas[0], MinISR: 2})
	}
	for b.Loop() {
		if _, err := Run(c, Crash(3, 4)); err != nil {
			b.Fatal(err)
		}
	}
}

func intersects(a, b []int32) bool {
	return slices.ContainsFunc(a, func(v int32) bool { return slices.Contains(b, v) })
}
