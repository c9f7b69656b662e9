package simulate

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// The partition of a slow handler is paused repeatedly. Resuming it must not wait for an in-flight fetch of empty
// partitions on the same broker: with kgo's default FetchMaxWait of 5 s, this test would take over a minute.
func TestAPausedPartitionIsFetchedAgainInTime(t *testing.T) {
	const records, work = 400, 20 * time.Millisecond
	simulate(t, Setup{Topics: map[string]int32{"t": 12}}, func(t *T, c *Cluster) {
		producer := c.Host("producer").Client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer producer.Close()
		var all []*kgo.Record
		for i := range records {
			all = append(all, &kgo.Record{Topic: "t", Key: fmt.Append(nil, i), Value: make([]byte, 20<<10)})
		}
		if err := producer.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
			t.Fatal(err)
		}
		handled, calls := 0, 0
		var began, ended time.Time
		// A partition may buffer 64 KiB, which is less than one fetch.
		c.Host("slow").Join(member.Config{BufferBytes: 12 * 64 << 10, Client: []kgo.Opt{kgo.FetchMaxPartitionBytes(256 << 10)}}, func(_ context.Context, batch []*kgo.Record) error {
			if calls++; handled == 0 {
				began = time.Now()
			}
			for _, r := range batch {
				if string(r.Key) != fmt.Sprint(handled) {
					t.Errorf("got record %s, want %d", r.Key, handled)
				}
				handled++
			}
			time.Sleep(work)
			ended = time.Now()
			return nil
		})
		time.Sleep(10 * time.Minute)
		if handled != records {
			t.Fatalf("handled %d records, want %d", handled, records)
		}
		waited := ended.Sub(began) - time.Duration(calls)*work
		t.Logf("%d calls; the handler waited for records for %s", calls, waited)
		if waited > 5*time.Second {
			t.Errorf("the handler waited for records for %s, want at most 5 s", waited)
		}
	})
}
