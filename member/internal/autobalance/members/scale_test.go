package members

import (
	"fmt"
	"testing"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/autobalance"
)

// BenchmarkLeader measures a leader of 1,000 members and 100,000 partitions, with 1% of the members overloaded.
func BenchmarkLeader(b *testing.B) {
	const members, each = 1000, 100
	g := assign.Group{Topics: []assign.Topic{{Name: "t", Partitions: members * each}}}
	samples, rates := make([]autobalance.Sample, members*each), make([]int64, members*each)
	for m := range members {
		id, owned := fmt.Sprint("m", m), assign.TopicPartitions{Topic: "t"}
		for n := m * each; n < (m+1)*each; n++ {
			rates[n] = int64(2 + n%11)
			if m%100 == 0 {
				rates[n] *= 2
			}
			load := memberbytes.Load{At: epoch, Rate: float64(rates[n]), Cost: 0.001, Slots: 1, Limit: memberbytes.KnownLimit}
			samples[n].Metadata, owned.Partitions = memberbytes.OffsetMetadata(id).WithFence(1).WithLoad(load), append(owned.Partitions, int32(n))
		}
		g.Members = append(g.Members, assign.Member{ID: id, Topics: []string{"t"}, Owned: []assign.TopicPartitions{owned}})
	}
	policy := autobalance.New(time.Second)
	now := epoch
	interval := autobalance.Interval(len(samples))
	var proposal *autobalance.Proposal
	check := func() {
		for n := range samples {
			samples[n].Committed, samples[n].End = samples[n].End, samples[n].End+rates[n]*int64(interval.Seconds())
		}
		now = now.Add(interval)
		policy.Observe(now, autobalance.Reading{"t": samples})
		proposal, _ = policy.Check(g)
	}
	for range 4 {
		check()
	}
	b.Run("check", func(b *testing.B) {
		for b.Loop() {
			check()
		}
	})
	b.Run("dry-run", func(b *testing.B) {
		for b.Loop() {
			if decision, err := proposal.Plan(balanced); decision == nil {
				b.Fatalf("got no decision and error %v, want a decision", err)
			}
		}
	})
}
