package predict

import (
	"slices"
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/randomtest"
)

func TestLaggingReplicaStaysOutOfSync(t *testing.T) {
	c := Cluster{
		Brokers:    []Broker{{ID: 1}, {ID: 2}, {ID: 3}},
		Partitions: []Partition{{Topic: "a", Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}, Leader: 1, MinISR: 2}},
	}
	for name, test := range map[string]struct {
		steps  []Step
		leader int32
		isr    []int32
	}{
		"the leader stops":        {[]Step{Stop(1)}, 2, []int32{2}},
		"the next leader stops":   {[]Step{Stop(1), Stop(2)}, NoLeader, []int32{2}},
		"another broker returns":  {[]Step{Stop(2), Return(2)}, 1, []int32{1, 2}},
		"a preferred election":    {[]Step{Stop(1), Return(1), ElectPreferred()}, 1, []int32{1, 2}},
		"its own broker returns":  {[]Step{Stop(3), Return(3)}, 1, []int32{1, 2, 3}},
		"after an offline period": {[]Step{Stop(1), Stop(2), Return(2)}, 2, []int32{2, 3}},
	} {
		o, err := Run(c, test.steps...)
		if err != nil {
			t.Fatal(err)
		}
		got := o.After.Partitions[0]
		if got.Leader != test.leader || !slices.Equal(slices.Sorted(slices.Values(got.ISR)), test.isr) {
			t.Errorf("%s: got leader %d and ISR %v, want %d and %v", name, got.Leader, got.ISR, test.leader, test.isr)
		}
	}
}

func TestLaggingNeverStartsInACaughtUpCluster(t *testing.T) {
	for random := range randomtest.Cases(t, 1000) {
		c := randomCluster(random)
		for _, b := range c.Brokers {
			c.Voters = append(c.Voters, Voter{ID: b.ID})
		}
		for i := range c.Partitions {
			c.Partitions[i].FailedReplicas = nil
			c.Partitions[i].ISR = c.Partitions[i].Replicas
		}
		for range 8 {
			o, err := Run(c, randomStep(random, c))
			if err != nil {
				t.Fatal(err)
			}
			c = o.After
			for _, p := range c.Partitions {
				for _, b := range c.Brokers {
					isFollowing := p.Leader != NoLeader && !b.Fenced && slices.Contains(p.Replicas, b.ID)
					if isFollowing && !slices.Contains(p.ISR, b.ID) {
						t.Fatalf("got %+v, want broker %d in the ISR", p, b.ID)
					}
				}
			}
		}
	}
}
