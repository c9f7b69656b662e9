package scenarios

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

const footprintBrokers = 6

// A footprint is the steady load that one consumer puts on a cluster.
type footprint struct {
	connections, dials int
	requests           float64 // per second
}

// measureFootprint runs a consumer with one partition on each broker. If busy is true, each gets a record per second.
func measureFootprint(t *testing.T, busy bool, consume func(*testing.T, []kgo.Opt)) (result footprint) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(footprintBrokers), kfake.SeedTopics(footprintBrokers, "t"))
		for n := range int32(footprintBrokers) {
			if err := cluster.MoveTopicPartition("t", n, n); err != nil {
				t.Fatal(err)
			}
		}
		producer := cluster.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
		pass := func(seconds int) {
			for range seconds {
				for n := int32(0); busy && n < footprintBrokers; n++ {
					producer.Produce(t.Context(), &kgo.Record{Topic: "t", Partition: n}, nil)
				}
				time.Sleep(time.Second)
			}
		}
		link := cluster.NewLink(t)
		link.SetLatency(2*time.Millisecond, 0)
		done := make(chan struct{})
		t.Cleanup(func() { <-done })
		go func() {
			defer close(done)
			consume(t, []kgo.Opt{kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(link.Dial), kgo.DisableClientMetrics()})
		}()

		pass(130) // until the fast heartbeats after the rebalance have ended
		before := link.Counts()
		pass(60)
		after := link.Counts()
		result = footprint{len(link.Conns()), after.Dials - before.Dials, float64(after.Total()-before.Total()) / 60}
	})
	return result
}

func pollWithKgo(t *testing.T, opts []kgo.Opt) {
	client, err := kgo.NewClient(append(opts, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))...)
	if err != nil {
		t.Error(err)
		return
	}
	defer client.Close()
	for t.Context().Err() == nil {
		client.PollFetches(t.Context())
	}
}

// With -v, this prints the footprint in docs/reference/benchmarks.md.
func TestFootprintIsAtMostOneMoreConnectionPerBroker(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, busy := range []bool{false, true} {
		plain := measureFootprint(t, busy, pollWithKgo)
		t.Logf("busy %t, kgo: %d connections, %.1f requests/s", busy, plain.connections, plain.requests)
		for _, wait := range []time.Duration{500 * time.Millisecond, 5 * time.Second} {
			got := measureFootprint(t, busy, func(t *testing.T, opts []kgo.Opt) {
				m, err := member.New(member.Config{Group: "g", Topics: []string{"t"}, Client: append(opts, kgo.FetchMaxWait(wait))})
				if err == nil {
					err = m.RunUntil(t.Context(), ignore)
				}
				if err != nil {
					t.Error(err)
				}
			})
			t.Logf("busy %t, FetchMaxWait %s: %d connections, %.1f requests/s", busy, wait, got.connections, got.requests)
			if most := plain.connections + footprintBrokers; got.connections > most || got.dials > 0 {
				t.Errorf("got %d connections and %d dials in a minute, want at most %d and none", got.connections, got.dials, most)
			}
		}
	}
}
