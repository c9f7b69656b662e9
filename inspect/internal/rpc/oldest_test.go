package rpc

import (
	"errors"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// writeRandomLog fills a partition of "t" with transactions, of which the last may stay open. It returns whether each
// offset holds a record that counts.
func writeRandomLog(t *testing.T, fake *kafkatest.Cluster, partition int32, random *rand.Rand) (counts []bool) {
	client := fake.NewClient(t, kgo.TransactionalID(string('a'+partition)), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	for left := random.IntN(6); left > 0; left-- {
		staysOpen := left == 1 && random.IntN(2) == 0
		commits := random.IntN(2) == 0
		err := client.BeginTransaction()
		for range 1 + random.IntN(3) {
			record := &kgo.Record{Topic: "t", Partition: partition, Value: make([]byte, 1<<random.IntN(18))}
			err = errors.Join(err, client.ProduceSync(t.Context(), record).FirstErr())
			counts = append(counts, commits || staysOpen)
		}
		if !staysOpen {
			err = errors.Join(err, client.EndTransaction(t.Context(), kgo.TransactionEndTry(commits)))
			counts = append(counts, false) // the marker
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return counts
}

func TestFirstRecordsOfRandomLogs(t *testing.T) {
	const partitions = 8
	for seed := range uint64(10) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			fake := kafkatest.NewCluster(t, kfake.SeedTopics(partitions, "t"))
			var logs [partitions][]bool
			var wanted []RecordsFrom
			for p := range int32(partitions) {
				logs[p] = writeRandomLog(t, fake, p, random)
				for range 4 {
					end := len(logs[p]) - random.IntN(min(len(logs[p]), 2)+1)
					wanted = append(wanted, RecordsFrom{PartitionID: kgox.TP("t", p), At: int64(random.IntN(end + 1)), End: int64(end)})
				}
			}
			cluster := New(fake.NewClient(t))
			results := 0
			cluster.FirstRecords(t.Context(), cluster.Leaders(t.Context(), []string{"t"}, nil).ByName, wanted, func(read RecordsFrom) {
				results++
				got := -1
				if read.Record != nil {
					got = int(read.Record.Offset - read.At)
				}
				if want := slices.Index(logs[read.Partition][read.At:read.End], true); got != want || read.Err != nil {
					t.Errorf("seed %d: got %+v with a record after %d offsets, want it after %d in %v", seed, read, got, want, logs[read.Partition])
				}
			})
			if results != len(wanted) {
				t.Errorf("seed %d: got %d results, want %d", seed, results, len(wanted))
			}
		})
	}
}

// withOneRecordEach writes a record to each partition of "t", and returns their ranges.
func withOneRecordEach(t *testing.T, fake *kafkatest.Cluster, partitions int32) (_ *Cluster, wanted []RecordsFrom) {
	client := fake.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for p := range partitions {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Partition: p}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		wanted = append(wanted, RecordsFrom{PartitionID: kgox.TP("t", p), End: 1})
	}
	return New(client), wanted
}

// Empty responses come from tiered storage that is slow, and from a quota.
func TestFirstRecordsAfterEmptyResponses(t *testing.T) {
	for name, test := range map[string]struct {
		empty, throttleMillis, fetches int32
		want                           error
	}{
		"two":             {2, 0, 3, nil},
		"all":             {100, 0, maxMisses, errNotReturned},
		"while throttled": {10, 100, 11, nil},
	} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(20, "t"))
			cluster, wanted := withOneRecordEach(t, fake, 20)
			var fetches atomic.Int32
			fake.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
				fake.KeepControl()
				resp := req.ResponseKind().(*kmsg.FetchResponse)
				resp.ThrottleMillis = test.throttleMillis
				return resp, nil, fetches.Add(1) <= test.empty
			})
			cluster.FirstRecords(t.Context(), cluster.Leaders(t.Context(), []string{"t"}, nil).ByName, wanted, func(read RecordsFrom) {
				if !errors.Is(read.Err, test.want) || (read.Record == nil) == (test.want == nil) {
					t.Errorf("%s: got %+v, want the error %v or else a record", name, read, test.want)
				}
			})
			if got := fetches.Load(); got != test.fetches {
				t.Errorf("%s: got %d fetches, want %d", name, got, test.fetches)
			}
		})
	}
}

// A broker rejects the reads from tiered storage that its queue cannot hold, and all of them if the remote tier is down.
func TestFirstRecordsAfterRejectedReads(t *testing.T) {
	const partitions = 120
	for queue, want := range map[int]error{100: nil, 0: kerr.UnknownServerError} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(partitions, "t"))
			cluster, wanted := withOneRecordEach(t, fake, partitions)
			var rejected atomic.Int32
			fake.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
				fake.KeepControl()
				requested := req.(*kmsg.FetchRequest).Topics[0].Partitions
				topic := kmsg.FetchResponseTopic{Topic: "t"}
				for _, p := range requested[min(queue, len(requested)):] {
					topic.Partitions = append(topic.Partitions, kmsg.FetchResponseTopicPartition{Partition: p.Partition, ErrorCode: kerr.UnknownServerError.Code})
					rejected.Add(1)
				}
				resp := req.ResponseKind().(*kmsg.FetchResponse)
				resp.Topics = append(resp.Topics, topic)
				return resp, nil, len(topic.Partitions) > 0
			})
			cluster.FirstRecords(t.Context(), cluster.Leaders(t.Context(), []string{"t"}, nil).ByName, wanted, func(read RecordsFrom) {
				if !errors.Is(read.Err, want) || (read.Record == nil) == (want == nil) {
					t.Errorf("a queue of %d: got %+v, want the error %v or else a record", queue, read, want)
				}
			})
			limit := partitions - queue
			if queue == 0 {
				limit *= maxMisses
			}
			if got := int(rejected.Load()); got != limit {
				t.Errorf("a queue of %d: got %d rejected reads, want %d", queue, got, limit)
			}
		})
	}
}
