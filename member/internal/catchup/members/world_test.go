package members

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/xtime"
)

// A world is the cluster of one job. It knows which records wait.
type world struct {
	t       *testing.T
	r       *rand.Rand
	job     job
	cluster *kafkatest.Cluster
	client  *kgo.Client
	topics  []string // of the subscription

	open map[*kgo.Client]kgo.TransactionEndTry // the producers of open transactions, and how those will end

	rewinds bool // Start is slow, and returns offset 0
	failing bool // the handler fails on each record, and the partition or member stops

	mu       sync.Mutex
	owed     []*kgo.Record   // the job must finish and commit these
	finished map[string]bool // by value
	invalid  map[int32]int64 // commits that were never true
}

func newWorld(t *testing.T, r *rand.Rand, j job) *world {
	w := &world{t: t, r: r, job: j, cluster: kafkatest.NewCluster(t), topics: []string{topic}, finished: map[string]bool{}, invalid: map[int32]int64{}}
	w.cluster.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		req.(*kmsg.FetchRequest).MaxBytes = 50 << 20 // kfake omits the aborted transactions from a full response
		return nil, nil, false
	})
	w.client = w.newClient()
	w.open = make(map[*kgo.Client]kgo.TransactionEndTry)
	w.must(w.cluster.CreateTopic(deadTopic, 1, nil))
	w.must(w.cluster.CreateTopic(outTopic, 1, nil))
	return w
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) newClient(opts ...kgo.Opt) *kgo.Client {
	return w.cluster.NewClient(w.t, append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}

// write writes records whose values are unique if name is.
func (w *world) write(client *kgo.Client, tp kgox.TopicPartition, name string, n int) []*kgo.Record {
	var records []*kgo.Record
	for i := range n {
		value := fmt.Appendf(nil, "%s/%v/%d", name, tp, i)
		records = append(records, &kgo.Record{Topic: tp.Topic, Partition: tp.Partition, Key: value, Value: value})
	}
	w.must(client.ProduceSync(context.Background(), records...).FirstErr())
	return records
}

func (w *world) owe(records []*kgo.Record) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.owed = append(w.owed, records...)
}

func (w *world) finish(r *kgo.Record) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.finished[string(r.Value)] = true
}

// fillOther creates the second topic, with records that are owed.
func (w *world) fillOther() {
	w.must(w.cluster.CreateTopic(otherTopic, 1, nil))
	w.owe(w.write(w.newClient(), kgox.TP(otherTopic, 0), "other", 5))
}

// fill creates the job's topic.
func (w *world) fill() {
	var configs map[string]string
	if w.job.Log == compactedTail {
		configs = map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "0"}
	}
	w.must(w.cluster.CreateTopic(topic, int32(w.job.Partitions), configs))
	for number := range int32(w.job.Partitions) {
		size := pick(w.r, 0, 1, 30, 200)
		if number == 0 {
			size = max(size, 30)
		}
		w.fillPartition(kgox.TP(topic, number), size)
	}
	w.cluster.Compact()
}

func (w *world) fillPartition(tp kgox.TopicPartition, size int) {
	switch w.job.Log {
	case resumed:
		w.write(w.client, tp, "old", 20)
		w.commit(tp, 20, "")
	case expired:
		w.write(w.client, tp, "old", 20)
		w.must(w.cluster.DeleteRecords(tp.Topic, tp.Partition, 20))
	case commitPastEnd:
		w.invalid[tp.Partition] = 5000
		w.commit(tp, 5000, "")
	case foreignCommit:
		place := memberbytes.TopicOffset{Cluster: "kfake", TopicID: [16]byte{1}, Offset: int64(size)}
		w.commit(tp, place.Offset, string(memberbytes.OffsetMetadata("former").WithTopicID(place)))
	}

	records := w.write(w.client, tp, "new", size)
	if w.job.Log != startAtEnd {
		w.owe(records)
	}

	switch w.job.Log {
	case transactions:
		commits := w.r.IntN(2) == 0
		w.must(w.begin(tp, commits).EndTransaction(context.Background(), kgo.TransactionEndTry(commits)))
	case openTransaction:
		commits := w.r.IntN(2) == 0
		w.open[w.begin(tp, commits)] = kgo.TransactionEndTry(commits)
		w.owe(w.write(w.client, tp, "held back", pick(w.r, 0, 3)))
	case compactedTail:
		tombstone := &kgo.Record{Topic: tp.Topic, Partition: tp.Partition, Key: []byte("deleted")}
		w.must(w.client.ProduceSync(context.Background(), tombstone).FirstErr())
		// The cleaner removes the tombstone and the aborted records, and leaves the marker.
		w.must(w.begin(tp, false).EndTransaction(context.Background(), kgo.TryAbort))
	}
}

// begin writes records in a transaction, and returns its producer.
func (w *world) begin(tp kgox.TopicPartition, willCommit bool) *kgo.Client {
	producer := w.newClient(kgo.TransactionalID(fmt.Sprint(tp)), kgo.TransactionTimeout(14*time.Minute))
	w.must(producer.BeginTransaction())
	records := w.write(producer, tp, "transaction", 5)
	isVisible := willCommit || !w.job.ReadCommitted
	if isVisible && w.job.Log != compactedTail {
		w.owe(records)
	}
	return producer
}

// endTransactions ends the open transactions after the last obstacle, unless the job is over by then.
func (w *world) endTransactions(ctx context.Context) {
	if !xtime.Sleep(ctx, 2*obstacleTime) {
		return
	}
	for producer, end := range w.open {
		if err := producer.EndTransaction(ctx, end); err != nil && ctx.Err() == nil {
			w.t.Error(err)
		}
	}
}

func (w *world) commit(tp kgox.TopicPartition, offset int64, metadata string) {
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: tp.Topic, Partition: tp.Partition, At: offset, LeaderEpoch: -1, Metadata: metadata})
	w.must(kadm.NewClient(w.client).CommitAllOffsets(context.Background(), group, offsets))
}

// moveLeaders gives each partition a new leader, which tells WaitCaughtUp that the former epoch ended at epochEnd.
// kgo is told that nothing is lost. kfake itself can neither lose records, nor report an epoch without a successor.
func (w *world) moveLeaders(epochEnd int64) {
	w.cluster.ControlKey(kmsg.OffsetForLeaderEpoch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		w.cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
		for _, t := range req.(*kmsg.OffsetForLeaderEpochRequest).Topics {
			topic := kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				result := kmsg.OffsetForLeaderEpochResponseTopicPartition{Partition: p.Partition, LeaderEpoch: p.LeaderEpoch, EndOffset: epochEnd}
				if isFromKgo := p.CurrentLeaderEpoch >= 0; isFromKgo {
					result.EndOffset = math.MaxInt64
				}
				topic.Partitions = append(topic.Partitions, result)
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return resp, nil, true
	})
	for _, p := range w.cluster.PartitionInfos(topic) {
		w.must(w.cluster.MoveTopicPartition(topic, p.Partition, (p.Leader+1)%3))
	}
}

// atomically keeps the members from listing a topic's ends while create creates and fills it.
func (w *world) atomically(topic string, create func()) {
	hidden := w.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: topic, Err: kerr.LeaderNotAvailable, Count: -1})
	defer hidden.Remove()
	create()
}

// lastCommit returns when the group last committed an offset.
func (w *world) lastCommit() (last time.Time) {
	for _, partitions := range w.cluster.GroupInfo(group).Commits {
		for _, c := range partitions {
			if c.At.After(last) {
				last = c.At
			}
		}
	}
	return last
}

func (w *world) sendTraffic(ctx context.Context) {
	for ctx.Err() == nil {
		for i := range 3 * w.job.Partitions {
			r := &kgo.Record{Topic: topic, Partition: int32(i % w.job.Partitions), Value: []byte("live")}
			w.client.Produce(ctx, r, nil)
		}
		time.Sleep(250 * time.Millisecond)
	}
}

// commits returns the group's offsets, except those that were never true.
func (w *world) commits() map[kgox.TopicPartition]int64 {
	offsets := make(map[kgox.TopicPartition]int64)
	info := w.cluster.GroupInfo(group)
	if info == nil {
		return offsets
	}
	for name, partitions := range info.Commits {
		for number, c := range partitions {
			isInvalid := name == topic && c.Offset == w.invalid[number]
			if !isInvalid && !isFormer(c.Metadata) {
				offsets[kgox.TP(name, number)] = c.Offset
			}
		}
	}
	return offsets
}

func isFormer(metadata string) bool { return strings.HasPrefix(metadata, "former") }

// waiting returns an error that names an owed record which is unfinished or uncommitted, or nil.
func (w *world) waiting() error {
	commits := w.commits()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range w.owed {
		if !w.finished[string(r.Value)] {
			return fmt.Errorf("%s is not finished", r.Value)
		}
		if commits[kgox.TP(r.Topic, r.Partition)] <= r.Offset {
			return fmt.Errorf("%s is not committed", r.Value)
		}
	}
	return nil
}

// ends returns the high watermarks of the partitions that are not empty.
func (w *world) ends() map[kgox.TopicPartition]int64 {
	ends := make(map[kgox.TopicPartition]int64)
	for _, name := range []string{topic, otherTopic} {
		for _, p := range w.cluster.PartitionInfos(name) {
			if p.LogStartOffset < p.HighWatermark {
				ends[kgox.TP(name, p.Partition)] = p.HighWatermark
			}
		}
	}
	return ends
}
