package members

import (
	"context"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestOutputInAnOutageTakesLittleMoreMemoryThanKgoBuffers(t *testing.T) {
	const mib = 1 << 20
	value := make([]byte, 8<<10) // which compresses well, so that the broker holds little
	stalled, written := &kgo.Record{Topic: "stalled", Value: value}, &kgo.Record{Topic: "written", Value: value}
	oneEach := func(int64) []*kgo.Record { return []*kgo.Record{stalled} }
	monitor := func(ctx context.Context, _ []*kgo.Record) (context.Context, func(member.HandlerCall)) {
		return ctx, func(member.HandlerCall) {}
	}
	for name, c := range map[string]struct {
		config member.Config
		inputs int
		output func(offset int64) []*kgo.Record
	}{
		"one large Produce": {member.Config{Client: []kgo.Opt{kgo.MaxBufferedBytes(mib)}}, 1, func(int64) []*kgo.Record {
			return slices.Repeat([]*kgo.Record{stalled}, 3000)
		}},
		"few stalled records": {member.Config{BufferBytes: 2 * mib, Client: []kgo.Opt{kgo.MaxBufferedBytes(4 * mib)}}, 3000, func(offset int64) []*kgo.Record {
			if offset%15 == 0 {
				return []*kgo.Record{stalled}
			}
			return []*kgo.Record{written}
		}},
		"one stalled record in each Produce": {member.Config{BufferBytes: 2 * mib}, 200, func(int64) []*kgo.Record {
			return append(slices.Repeat([]*kgo.Record{written}, 14), stalled)
		}},
		"a monitor": {member.Config{Monitors: []member.Monitor{monitor}}, 2000, oneEach},
		"ByKey":     {member.Config{Order: member.ByKey, MaxAhead: 2000}, 2000, oneEach},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				for _, topic := range []string{"t", "stalled", "written"} {
					kafka.CreateTopic(topic, 1)
				}
				inputs := make([]*kgo.Record, c.inputs)
				for i := range inputs {
					inputs[i] = &kgo.Record{Topic: "t"}
				}
				kafka.ProduceRecords(inputs...)
				outage := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "stalled", Err: kerr.NotEnoughReplicas, Count: -1})
				defer outage.Remove()

				before := liveHeap()
				m := run(t, kafka, c.config, func(m *member.Member) member.Handler {
					return member.Each(func(ctx context.Context, r *kgo.Record) error { return m.Produce(ctx, c.output(r.Offset)...) })
				})
				buffered := m.Client().BufferedProduceBytes()
				if extra := liveHeap() - before - buffered; extra > 10*mib || buffered == 0 {
					t.Errorf("got %d bytes of heap in addition to the %d that kgo buffers, want at most 10 MiB", extra, buffered)
				}
			})
		})
	}
}

// A producer that is saturated with large records must not slow down the copying of all others.
func TestOutputSharesMemoryBehindRecordsThatShareNone(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.CreateTopic("stalled", 1)
		kafka.ProduceRecords(&kgo.Record{Topic: "t"})
		outage := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "stalled", Err: kerr.NotEnoughReplicas, Count: -1})
		defer outage.Remove()

		large := slices.Repeat([]*kgo.Record{{Topic: "stalled", Value: make([]byte, 256<<10)}}, 32)
		small := slices.Repeat([]*kgo.Record{{Topic: "stalled"}}, 64)
		produce := func(ctx context.Context, m *member.Member, records []*kgo.Record) {
			if err := m.Produce(ctx, records...); err != nil {
				t.Error(err)
			}
		}
		fewest := make(chan float64, 1)
		run(t, kafka, member.Config{BufferBytes: 4 << 20}, func(m *member.Member) member.Handler {
			return func(ctx context.Context, _ []*kgo.Record) error {
				produce(ctx, m, large)
				allocations := make([]float64, 20) // other goroutines add to some
				for i := range allocations {
					allocations[i] = testing.AllocsPerRun(1, func() { produce(ctx, m, small) })
				}
				fewest <- slices.Min(allocations)
				return nil
			}
		})
		if got := <-fewest; got > float64(len(small)) {
			t.Errorf("got %v allocations for %d records, want at most one for each", got, len(small))
		}
	})
}
