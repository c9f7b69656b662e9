package scenarios

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// The first total limit is a 128th of the buffer, from 4 KiB to 32 MiB.
func TestFetchSizesFollowBufferBytesUnlessTheyAreSet(t *testing.T) {
	for name, c := range map[string]struct {
		cfg              member.Config
		total, partition int32
	}{
		"default":         {member.Config{}, 512 << 10, 512 << 10},
		"small buffer":    {member.Config{BufferBytes: 1000}, 4 << 10, 4 << 10},
		"large buffer":    {member.Config{BufferBytes: 1 << 40}, 32 << 20, 1 << 20},
		"total":           {member.Config{Client: []kgo.Opt{kgo.FetchMaxBytes(60 << 20)}}, 60 << 20, 1 << 20},
		"large partition": {member.Config{Client: []kgo.Opt{kgo.FetchMaxPartitionBytes(20 << 20)}}, 20 << 20, 20 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				client := kafka.Start(onT(c.cfg), ignore).Client()
				if total, partition := client.OptValue(kgo.FetchMaxBytes), client.OptValue(kgo.FetchMaxPartitionBytes); total != c.total || partition != c.partition {
					t.Errorf("the fetch sizes are %v and %v, want %d and %d", total, partition, c.total, c.partition)
				}
			})
		})
	}
}

// tinyRecords compress so well that one fetch decodes to many times BufferBytes.
func tinyRecords(partition int32) []*kgo.Record {
	records := make([]*kgo.Record, 30_000)
	for i := range records {
		records[i] = &kgo.Record{Topic: "t", Partition: partition}
	}
	return records
}

func TestALargeFetchIsNotTrimmedForAFastHandler(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.ProduceRecords(tinyRecords(0)...)
		s := new(sink)
		large := []kgo.Opt{kgo.FetchMaxBytes(1 << 20)}
		kafka.Start(onT(member.Config{BatchWait: fullFirstBatch, BufferBytes: 1 << 20, Client: large}), s.handle).WaitCommitted()
		if sizes, _, _ := s.result(); len(sizes) != 1 {
			t.Errorf("the calls had %v records, want one call for the one fetch", sizes)
		}
	})
}

// kgo forgets in a rewind that it has consumed the partition, and would reset it to the end.
func TestATrimmedPartitionContinuesAtTheLogStartAfterRetention(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		const start, end = 29_000, 30_000
		kafka.CreateTopic("t", 2)
		kafka.ProduceRecords(tinyRecords(1)...) // fills the buffer
		release := make(chan struct{})
		var kept, left atomic.Int64
		m := kafka.Start(onT(member.Config{BufferBytes: 1 << 20, Client: []kgo.Opt{
			kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()),
		}}), member.Each(func(_ context.Context, r *kgo.Record) error {
			<-release
			if r.Partition == 0 && r.Offset < start {
				kept.Add(1)
			} else if r.Partition == 0 && r.Offset < end {
				left.Add(1)
			}
			return nil
		}))
		time.Sleep(5 * time.Second)
		kafka.ProduceRecords(tinyRecords(0)...)
		time.Sleep(5 * time.Second)
		req := kmsg.NewPtrDeleteRecordsRequest()
		req.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: start}}}}
		if _, err := req.RequestWith(t.Context(), m.Client()); err != nil {
			t.Fatal(err)
		}
		close(release)
		time.Sleep(2 * time.Minute)
		gaps := eventsOf(m, member.EventOutOfRange)
		if left.Load() != end-start || len(gaps) != 1 || int64(gaps[0].Records) != start-kept.Load() {
			t.Errorf("%d records were handled before the gap and %d after it, with the events %v; want %d after it, and one event for the rest", kept.Load(), left.Load(), gaps, end-start)
		}
	})
}
