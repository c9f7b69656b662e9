package members

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// fetchInTurns has the partitions of one topic take turns in one fetch session, as in Kafka: a
// partition that was fetched moves to the end. kfake would serve it first. A fetch takes a millisecond.
func fetchInTurns(cluster *kfake.Cluster) {
	var session []kmsg.FetchRequestTopicPartition
	var topic kmsg.FetchRequestTopic
	remove := func(partition int32) {
		session = slices.DeleteFunc(session, func(p kmsg.FetchRequestTopicPartition) bool { return p.Partition == partition })
	}
	cluster.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		req := r.(*kmsg.FetchRequest)
		if req.SessionEpoch <= 0 {
			session = nil
		}
		for _, forgotten := range req.ForgottenTopics {
			for _, partition := range forgotten.Partitions {
				remove(partition)
			}
		}
		for _, topic = range req.Topics {
			for _, p := range topic.Partitions {
				remove(p.Partition)
				session = append(session, p)
			}
		}
		topic.Partitions = slices.Clone(session)
		req.Topics = []kmsg.FetchRequestTopic{topic}
		cluster.SleepControl(func() { time.Sleep(time.Millisecond) })
		return nil, nil, false
	})
}

// A handler empties its share in 100 ms. The last partition is idle, so a
// fetch without the others waits for kgo.FetchMaxWait.
func TestABacklogInManyPartitionsKeepsTheHandlersBusy(t *testing.T) {
	slowtest.SkipIfShort(t)
	const size, partitions, batches, each = 8 << 20, 62, 120, 10
	const ideal = batches * each * time.Millisecond
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", partitions+1)
		write, value := writeUncompressed(t, kafka), noise(1024)
		for range batches {
			records := make([]*kgo.Record, partitions*each)
			for i := range records {
				records[i] = &kgo.Record{Topic: "t", Partition: int32(i / each), Value: value}
			}
			write(records...)
		}
		fetchInTurns(kafka.Fake())
		var began atomic.Pointer[time.Time]
		var handled, inTime atomic.Int64
		run(t, kafka, member.Config{BufferBytes: size}, func(*member.Member) member.Handler {
			return member.Each(func(context.Context, *kgo.Record) error {
				began.CompareAndSwap(nil, new(time.Now()))
				time.Sleep(time.Millisecond)
				handled.Add(1)
				if time.Since(*began.Load()) <= ideal {
					inTime.Add(1)
				}
				return nil
			})
		})
		const all = partitions * batches * each
		time.Sleep(10 * time.Second)
		if handled.Load() != all {
			t.Fatalf("got %d records handled, want %d", handled.Load(), all)
		}
		if busy := 100 * inTime.Load() / all; busy < 70 {
			t.Errorf("the handlers were busy for %d%% of the first %s, want at least 70%%", busy, ideal)
		}
	})
}
