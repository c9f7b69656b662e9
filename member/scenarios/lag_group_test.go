package scenarios

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// Uneven traffic moves nothing while the group keeps up. When both partitions of one member lag, one of them
// moves.
func TestPartitionsMoveByLagAndStayWithoutIt(t *testing.T) {
	slowtest.SkipIfShort(t)
	const skew = 50 * time.Minute // of the producer's clock, which must not matter
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 4)
		cfg := member.Config{Group: "g", Topics: []string{"t"}, Client: []kgo.Opt{rareFetches}, HooksConfig: member.HooksConfig{
			Protocols:    []member.Protocol{{Assignor: assign.Balanced{}}},
			ReplanOnLoad: member.LoadPolicy{Every: 30 * time.Second},
		}}
		handle := member.Each(func(ctx context.Context, _ *kgo.Record) error {
			select {
			case <-time.After(time.Second):
			case <-ctx.Done():
			}
			return ctx.Err()
		})
		members := []*membertest.Member{kafka.Start(cfg, handle), kafka.Start(cfg, handle)}
		has := func(m *membertest.Member) (numbers []int32) {
			for _, p := range m.Partitions() {
				numbers = append(numbers, p.Partition)
			}
			return numbers
		}
		count := func(kind member.EventKind) (n int) {
			for _, m := range members {
				for _, e := range m.Events() {
					if e.Kind == kind {
						n++
					}
				}
			}
			return n
		}
		eventually(t, "each member has two partitions", func() bool { return len(has(members[0])) == 2 && len(has(members[1])) == 2 })
		write := func(records int, partitions ...int32) {
			var all []*kgo.Record
			for _, p := range partitions {
				for range records {
					all = append(all, &kgo.Record{Topic: "t", Partition: p, Timestamp: time.Now().Add(skew)})
				}
			}
			kafka.ProduceRecords(all...)
		}

		plans := count(member.EventPlanned)
		for i := range 20 {
			write(1+i%20, int32(i%4))
			write(3, has(members[0])...)
			time.Sleep(time.Minute)
		}
		if got := count(member.EventPlanned); got != plans {
			t.Errorf("got %d new plans while the group kept up, want none", got-plans)
		}

		lagging := has(members[0])
		write(300, lagging...)
		for began := time.Now(); slices.Equal(has(members[0]), lagging) || len(has(members[0])) == 0; time.Sleep(time.Second) {
			if time.Since(began) > 10*time.Minute {
				t.Fatalf("one member still owns %v, want one of them moved", lagging)
			}
		}
		members[0].WaitCommitted()
		for _, m := range members {
			if got := has(m); slices.Contains(got, lagging[0]) && slices.Contains(got, lagging[1]) {
				t.Errorf("one member owns %v, want the lagging partitions on different members", got)
			}
		}
		if n := count(member.EventFallback) + count(member.EventLoadUnknown); n > 0 {
			t.Errorf("the lag was unknown %d times, want never", n)
		}
	})
}

// Records that are waiting in a retry topic do not count as lag.
func TestNothingMovesForRecordsThatAreNotDue(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 4)
		kafka.CreateTopic("t-g-retry-300000", 4)
		cfg := member.Config{Group: "g", Topics: []string{"t"}, Client: []kgo.Opt{rareFetches}, RetryDelays: []time.Duration{5 * time.Minute}, HooksConfig: member.HooksConfig{
			Protocols:    []member.Protocol{{Assignor: assign.Balanced{}}},
			ReplanOnLoad: member.LoadPolicy{Every: 30 * time.Second},
		}}
		members := []*membertest.Member{kafka.Start(cfg, rejectX), kafka.Start(cfg, rejectX)}
		time.Sleep(time.Minute)
		planned := func() (n int) {
			for _, m := range members {
				n += count(m.Events(), member.EventPlanned)
			}
			return n
		}
		plans, due := planned(), time.Now().Add(5*time.Minute)
		for _, p := range members[0].Partitions() {
			if p.Topic == "t" {
				continue
			}
			var waiting []*kgo.Record
			for range 1000 {
				r := bySpring(p.Topic, "g", "1", 2, due)
				r.Partition = p.Partition
				waiting = append(waiting, r)
			}
			kafka.ProduceRecords(waiting...)
		}
		time.Sleep(4 * time.Minute)
		if got := planned(); got != plans {
			t.Errorf("got %d new plans, want none", got-plans)
		}
		time.Sleep(2 * time.Minute)
		if n := len(members[0].Handled()) + len(members[1].Handled()); n == 0 {
			t.Error("no records were handled after they were due, want some")
		}
	})
}
