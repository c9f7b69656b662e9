package fetch_test

import (
	"cmp"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member"
)

// Broker 0 has a partition that fills the buffer, and a backlog that is therefore trimmed and rewound again
// and again. Broker 1 has a quiet partition, and the fault.
func TestRewindsAndOtherBrokersDoNotStarveEachOther(t *testing.T) {
	slowtest.SkipIfShort(t)
	const quiet, backlog, stuck = 0, 1, 2
	const seconds, share, never = 100, 2000, time.Hour
	for name, c := range map[string]struct {
		dial, handshake, fetch time.Duration // of broker 1
		maxWait                time.Duration
		wait                   time.Duration // the longest of a quiet record; 0 if there are none
		rewinds                int64         // the fewest
	}{
		"healthy":                 {wait: time.Second, rewinds: 95},
		"slow fetches":            {fetch: 1200 * time.Millisecond, wait: 3 * time.Second, rewinds: 65},
		"very slow fetches":       {fetch: 8 * time.Second, wait: 10 * time.Second, rewinds: 11},
		"slow requests":           {handshake: 2700 * time.Millisecond, fetch: 3 * time.Second, wait: 8 * time.Second, rewinds: 50},
		"slow dials":              {dial: 2500 * time.Millisecond, wait: 7500 * time.Millisecond, rewinds: 45}, // two dials, each after a rewind interval
		"fetches hang":            {fetch: never, rewinds: 75},
		"dials hang":              {dial: never, rewinds: 65},
		"idle, long maximum wait": {maxWait: 5 * time.Second, rewinds: 75},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := kafkatest.NewCluster(t, kfake.SeedTopics(3, "t"))
				for partition, node := range map[int32]int32{quiet: 1, backlog: 0, stuck: 0} {
					if err := cluster.MoveTopicPartition("t", partition, node); err != nil {
						t.Fatal(err)
					}
				}
				for cluster.CoordinatorFor("g") != 2 {
					cluster.RehashCoordinators()
				}
				writer := cluster.NewClient(t, kgo.DefaultProduceTopic("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ManualFlushing(), kgo.ProducerBatchMaxBytes(8<<20))
				write := func(partition int32, records, size int) {
					for range records {
						writer.Produce(t.Context(), &kgo.Record{Partition: partition, Value: make([]byte, size)}, nil)
					}
					if err := writer.Flush(t.Context()); err != nil {
						t.Fatal(err)
					}
				}

				var faulty atomic.Bool
				link, slow := cluster.NewLink(t), cluster.ListenAddrs()[1]
				link.OnRequest(func(conn *greynet.Conn, key kmsg.Key) {
					if conn.Address == slow && faulty.Load() {
						xtime.Sleep(t.Context(), map[kmsg.Key]time.Duration{kmsg.ApiVersions: c.handshake, kmsg.Fetch: c.fetch}[key])
					}
				})
				dial := func(ctx context.Context, network, address string) (net.Conn, error) {
					ctx, cancel := context.WithTimeout(ctx, kgox.DialTimeout)
					defer cancel()
					if address == slow && faulty.Load() && !xtime.Sleep(ctx, c.dial) {
						return nil, &net.OpError{Op: "dial", Net: network, Err: ctx.Err()}
					}
					return link.Dial(ctx, network, address)
				}
				m, err := member.New(member.Config{
					Group: "g", Topics: []string{"t"}, BufferBytes: 3 * share,
					Client: cluster.Client(kgo.Dialer(dial), kgo.FetchMaxWait(cmp.Or(c.maxWait, 500*time.Millisecond))),
				})
				if err != nil {
					t.Fatal(err)
				}
				var rewinds, delivered, longest atomic.Int64
				var running sync.WaitGroup
				t.Cleanup(running.Wait)
				running.Go(func() {
					_ = m.RunUntil(t.Context(), member.Each(func(_ context.Context, r *kgo.Record) error {
						switch r.Partition {
						case stuck:
							<-t.Context().Done()
						case backlog:
							rewinds.Add(1) // each record takes a whole share
						case quiet:
							delivered.Add(1)
							longest.Store(max(longest.Load(), int64(time.Since(r.Timestamp))))
						}
						return nil
					}))
				})
				write(stuck, 1, 5<<20) // less is never trimmed
				time.Sleep(10 * time.Second)
				write(backlog, seconds+20, share)
				time.Sleep(10 * time.Second)

				faulty.Store(true)
				rewinds.Store(0)
				var written int64
				for second := range seconds {
					if c.wait > 0 && second < seconds/2 {
						write(quiet, 1, 0)
						written++
					}
					time.Sleep(time.Second)
				}
				if got, wait := delivered.Load(), time.Duration(longest.Load()); got != written || wait > c.wait {
					t.Errorf("got %d quiet records after at most %s, want %d after at most %s", got, wait, written, c.wait)
				}
				if got := rewinds.Load(); got < c.rewinds || got > seconds+1 {
					t.Errorf("got %d records of the backlog, want %d to %d", got, c.rewinds, seconds+1)
				}
			})
		})
	}
}
