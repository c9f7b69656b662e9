package fetch

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/buffer"
)

func TestJoinMergesOnlyTheRecordsOfOnePartition(t *testing.T) {
	poll := func(topic string, partition int32, offsets ...int64) kgo.Fetches {
		p := kgo.FetchPartition{Partition: partition}
		for _, offset := range offsets {
			p.Records = append(p.Records, &kgo.Record{Topic: topic, Partition: partition, Offset: offset})
		}
		return kgo.Fetches{{Topics: []kgo.FetchTopic{{Topic: topic, Partitions: []kgo.FetchPartition{p}}}}}
	}
	for name, c := range map[string]struct {
		rest    kgo.Fetches
		fetches int
	}{
		"the same partition": {poll("t", 0, 6, 7), 1},
		"nothing":            {nil, 1},
		"a gap":              {poll("t", 0, 9), 2}, // which the cursor has to see
		"another partition":  {poll("t", 1, 6), 2},
		"another topic":      {poll("u", 0, 6), 2},
		"an error":           {kgo.NewErrFetch(kgo.ErrClientClosed), 2},
	} {
		first := poll("t", 0, 5)
		want := slices.Concat(first, c.rest).Records()
		if got := join(first, c.rest); len(got) != c.fetches || !slices.Equal(got.Records(), want) {
			t.Errorf("%s: got %v in %d fetches, want %v in %d", name, got.Records(), len(got), want, c.fetches)
		}
	}
}

// A part describes one call of Enqueue.
type part struct {
	records  int
	heldBack bool
}

type partRecorder struct {
	fakePartition
	parts []part
}

func (p *partRecorder) Enqueue(polled *kgo.FetchPartition, from *buffer.Response) bool {
	p.parts = append(p.parts, part{len(polled.Records), from.HeldBack})
	return false
}

// withWaitingResponse runs a test with a fetcher that is behind, and whose client has a response with five records
// for each partition.
func withWaitingResponse(t *testing.T, partitions int32, test func(*testing.T, *Fetcher)) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(partitions, "t"))
		client := cluster.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(10*time.Millisecond))
		for i := range 5 * partitions {
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Partition: i % partitions}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		client.PauseFetchTopics("t") // until all partitions have their offsets
		client.AddConsumeTopics("t")
		time.Sleep(time.Second)
		client.ResumeFetchTopics("t")
		time.Sleep(time.Second)
		if got := client.BufferedFetchRecords(); got != int64(5*partitions) {
			t.Fatalf("got %d buffered records, want %d", got, 5*partitions)
		}

		f := newFetcher(client)
		f.cfg.Buffer.Divide(1)
		f.cfg.Buffer.FollowDemand(true)
		size := f.cfg.Buffer.Share()
		account := f.cfg.Buffer.NewAccount()
		account.NoteArrival(buffer.Arrival{HasBacklog: true})
		account.Allocate(1, size/4, nil)
		test(t, f)
	})
}

func TestPartsOfAPollEndWithTheRecordThatWasHeldBack(t *testing.T) {
	withWaitingResponse(t, 1, func(t *testing.T, f *Fetcher) {
		p := new(partRecorder)
		f.Add(p)
		f.dispatch(f.poll(t.Context()))
		if want := []part{{4, false}, {1, true}}; !slices.Equal(p.parts, want) {
			t.Errorf("got the parts %v, want %v", p.parts, want)
		}
	})
}

func TestPartsOfAPollDoNotCountPausedRecordsAsHeldBack(t *testing.T) {
	withWaitingResponse(t, 2, func(t *testing.T, f *Fetcher) {
		first := pollBuffered(f.cfg.Client, 1).Records()[0].Partition
		f.cfg.Client.PauseFetchPartitions(map[string][]int32{"t": {1 - first}})
		if fetches, partial := f.poll(t.Context()); partial || fetches.NumRecords() != 4 {
			t.Errorf("got %d records and partial %t, want the other 4 and false", fetches.NumRecords(), partial)
		}
	})
}
