package predict

import (
	"slices"
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// The model registers and unfences each returning broker in one step.
// Interleaving those steps must not produce a leader that it does not list.
func TestRegisteringAndUnfencingInterleave(t *testing.T) {
	slowtest.SkipIfShort(t)
	for random := range randomtest.Cases(t, 1000) {
		c := randomCluster(random)
		for range 6 {
			step := randomStep(random, c)
			o, err := Run(c, step)
			if err != nil {
				t.Fatal(err)
			}
			if step.kind == comeBack && len(step.nodes) > 1 {
				for i, before := range c.Partitions {
					predicted := []int32{o.After.Partitions[i].Leader}
					for _, change := range o.Partitions {
						if change.Partition == before.Partition {
							predicted = append(predicted, change.Alternatives...)
						}
					}
					for _, leader := range interleaved(before, c, step.nodes) {
						if !slices.Contains(predicted, leader) {
							t.Fatalf("%+v can be led by %d after %v return, want one of the predicted %v", before, leader, step.nodes, predicted)
						}
					}
				}
			}
			c = o.After
		}
	}
}

// interleaved returns the possible leaders over all interleavings.
func interleaved(p Partition, c Cluster, nodes []int32) []int32 {
	var leaders []int32
	clean := map[int32]bool{}
	up := set{}
	for _, b := range c.Brokers {
		clean[b.ID] = b.Clean
		if !b.Fenced {
			up[b.ID] = true
		}
	}
	var play func(w twin, up set, registered set)
	play = func(w twin, up set, registered set) {
		done := true
		for _, n := range nodes {
			switch {
			case !registered[n]:
				done = false
				next := w
				next.register(n, clean[n], func(o int32) bool { return up[o] && o != n })
				play(next, up, registered.plus(n))
			case !up[n]:
				done = false
				next := w
				more := up.plus(n)
				next.unfence(func(o int32) bool { return more[o] })
				play(next, more, registered)
			}
		}
		if done && !slices.Contains(leaders, w.leader) {
			leaders = append(leaders, w.leader)
		}
	}
	first := c.Partitions[0]
	w := twin{fixed: p, min: max(1, min(p.MinISR, len(first.Replicas))), elrOn: c.ELR, leader: p.Leader, isr: newSet(p.ISR), elr: newSet(p.ELR), last: newSet(p.LastKnownELR)}
	play(w, up, set{})
	return leaders
}
