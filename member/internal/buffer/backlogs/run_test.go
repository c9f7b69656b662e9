package backlogs

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/transact"
)

// ackTime is how long deferred work takes, like a write with a linger.
const ackTime = 20 * time.Millisecond

// A result is what it cost to drain a workload.
type result struct {
	Fetched      float64       // bytes, per byte of the busy partitions
	Decoded      float64       // likewise for records; the difference is batches that the broker cut off
	Drain        time.Duration // from the first write, including the member's start
	QuietWait    time.Duration // the longest
	Buffered     float64       // the most decoded records in kgo and the queues, in buffers
	InFlight     float64       // the largest response of each broker together, in buffers
	Latency      time.Duration // the mean time from a batch's write until its first record is handled
	Blocked      int           // the most partitions that were reported as blocked by their fetches
	Fetches      int
	Dials        int
	FailedDials  int
	Calls        int
	LargestCall  int
	Transactions int
}

// A run is the handler and the kgo hook of one member.
type run struct {
	workload
	t           *testing.T
	logs        []log
	recordTimes []time.Duration
	member      *member.Member
	created     chan struct{} // closed when member is set
	drained     chan struct{}
	polling     atomic.Bool  // a poll has begun, and has had no record yet
	inClient    atomic.Int64 // records that kgo has decoded, and neither returned nor discarded

	mu            sync.Mutex
	result        result
	left          int64   // records of the busy partitions
	next          []int64 // offset, by partition
	read, decoded int
	total         int64 // records of the busy partitions
	queued        int   // records, at the last response
	hungUntil     time.Time
	waited        time.Duration       // the sum for Latency
	responses     map[int32]*response // by broker
}

// A response counts the records in a broker's responses.
type response struct{ last, largest int }

func drain(t *testing.T, w workload) (res result) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		logs, decompressor := newLogs(w)
		cluster, link := serve(t, w, logs)
		r := &run{workload: w, t: t, logs: logs, created: make(chan struct{}), drained: make(chan struct{}), next: make([]int64, len(logs))}
		r.responses = make(map[int32]*response)
		stored, batches := 0, 0
		for p, l := range logs[:w.busy] {
			r.recordTimes = append(r.recordTimes, w.recordTime(int32(p)))
			r.left += l.end()
			batches += len(l)
			for _, e := range l {
				stored += len(e.batch)
			}
		}
		r.total = r.left
		if w.arrival == assigned {
			startOwner(t, cluster)
		}
		r.start(cluster.Client(kgo.Dialer(link.Dial), kgo.WithDecompressor(decompressor), kgo.WithHooks(r), kgo.FetchIsolationLevel(kgo.ReadCommitted())))
		select {
		case <-r.drained:
		case <-time.After(time.Hour):
			t.Fatalf("%v: records are left after an hour, want none", w)
		}

		r.mu.Lock()
		defer r.mu.Unlock()
		counts := link.Counts()
		res = r.result
		res.Fetched = float64(r.read) / float64(stored)
		res.Decoded = float64(r.decoded) / float64(r.total)
		res.Latency = r.waited / time.Duration(batches)
		for _, response := range r.responses {
			res.InFlight += float64(response.largest) / float64(r.recordsPerBuffer())
		}
		res.Drain = time.Since(logs[0][0].written)
		res.Fetches = counts.Requests[kmsg.Fetch]
		res.Dials = counts.Dials
		res.Transactions = counts.Requests[kmsg.EndTxn]
	})
	return res
}

// checkMemory fails the test if the member has held more than Config.BufferBytes promises.
func checkMemory(t *testing.T, w workload, got result) {
	t.Helper()
	hasOwnLimits := w.limits != userLimits{}
	if most := w.mostBuffered(got); got.Buffered > most && !hasOwnLimits {
		t.Errorf("%v: got %.2f buffers of records, want at most %.2f", w, got.Buffered, most)
	}
}

func serve(t *testing.T, w workload, logs []log) (*kafkatest.Cluster, *greynet.Link) {
	t.Cleanup(func() { time.Sleep(time.Minute) }) // for the fetches that brokers still hold
	cluster := kafkatest.NewCluster(t, kfake.NumBrokers(w.brokers), kfake.SeedTopics(int32(len(logs)), "in"), kfake.SeedTopics(1, "out"))
	for p := range logs {
		if err := cluster.MoveTopicPartition("in", int32(p), int32(p%w.brokers)); err != nil {
			t.Fatal(err)
		}
	}
	began := time.Now()
	link := greynet.New(func(ctx context.Context, c *greynet.Conn) (greynet.Broker, error) {
		refuses := slices.Contains(cluster.ListenAddrs()[:w.refusing], c.Address)
		if refuses && time.Since(began) >= idleTime {
			return nil, errors.New("too many connections")
		}
		conn, err := cluster.Dial(ctx, "tcp", c.Address)
		return &broker{fake: conn, logs: logs, isStuck: w.isStuck}, err
	})
	t.Cleanup(link.Close)
	link.SetLatency(w.roundTrip, w.roundTrip/20)
	return cluster, link
}

// startOwner starts a member that sees no records, and leaves when they are written.
func startOwner(t *testing.T, cluster *kafkatest.Cluster) {
	cfg := member.Config{Group: "g", Topics: []string{"in"}, Client: cluster.Client()}
	cfg.Logger = slog.New(slog.DiscardHandler)
	owner, err := member.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), idleTime)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		defer cancel()
		_ = owner.RunUntil(ctx, func(context.Context, []*kgo.Record) error { return nil })
	})
}

func (r *run) start(client []kgo.Opt) {
	cfg := member.Config{Group: "g", Topics: []string{"in"}, Client: client, BufferBytes: int64(r.bufferBytes + r.extraBytes)}
	cfg.Logger = slog.New(slog.DiscardHandler)
	if r.arrival == assigned {
		cfg.Traits.MaxPartitions = 1 // which is exceeded once the member is alone
	}
	if bytes := r.limits.minBytes; bytes > 0 {
		cfg.Client = append(cfg.Client, kgo.FetchMinBytes(bytes))
	}
	if bytes := r.limits.partitionBytes; bytes > 0 {
		cfg.Client = append(cfg.Client, kgo.FetchMaxPartitionBytes(bytes))
	}
	switch r.style {
	case byKey:
		cfg.Order = member.ByKey
		cfg.Concurrency = 10_000 // more than the hung partition can take
	case maxBatch:
		cfg.MaxBatch = r.maxBatch
	}
	var err error
	r.member, err = member.New(cfg)
	close(r.created)
	if err != nil {
		r.t.Fatal(err)
	}
	var running sync.WaitGroup
	r.t.Cleanup(running.Wait)
	running.Go(func() {
		err := r.consume(r.t.Context())
		if r.t.Context().Err() == nil {
			r.t.Errorf("%v: the member stopped with %v, want it to run", r.workload, err)
		}
	})
}

func (r *run) consume(ctx context.Context) error {
	switch r.style {
	case each, byKey:
		return r.member.RunUntil(ctx, member.Each(r.handleOne))
	case deferring:
		return r.member.RunUntil(ctx, member.Each(func(ctx context.Context, record *kgo.Record) error {
			ack := member.Defer(ctx)
			defer time.AfterFunc(ackTime, func() { ack.Done(nil) })
			return r.handleOne(ctx, record)
		}))
	case sink:
		return r.member.RunUntil(ctx, member.Sink(member.SinkConfig{MaxRecords: r.maxBatch}, r.Handle))
	case stateful:
		return r.member.RunPartitions(ctx, func(context.Context, member.Partition) (member.PartitionHandler, error) { return r, nil })
	case transacted:
		return transact.Run(ctx, r.member, func(ctx context.Context, record *kgo.Record) ([]*kgo.Record, error) {
			return []*kgo.Record{{Topic: "out"}}, r.handleOne(ctx, record)
		})
	}
	return r.member.RunUntil(ctx, r.Handle)
}

func (r *run) Start(context.Context, member.FencingToken) (int64, error) {
	return member.Committed, nil
}

func (r *run) Close(context.Context, error) error { return nil }

func (r *run) handleOne(ctx context.Context, record *kgo.Record) error {
	return r.Handle(ctx, []*kgo.Record{record})
}

func (r *run) Handle(_ context.Context, records []*kgo.Record) error {
	if r.isHung(records[0].Partition) {
		<-r.t.Context().Done()
		return nil
	}
	time.Sleep(r.nextCallTime(records[0].Partition))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.Calls++
	r.result.LargestCall = max(r.result.LargestCall, len(records))
	for _, record := range records {
		r.finishLocked(record.Partition, record.Offset)
	}
	return nil
}

// nextCallTime is callTime with the workload's change.
func (r *run) nextCallTime(partition int32) time.Duration {
	if r.change != hangs || r.isQuiet(partition) {
		return r.callTime(partition)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.left > r.total*3/4 {
		return 0
	}
	if r.hungUntil.IsZero() {
		r.hungUntil = time.Now().Add(hangTime)
	}
	return max(time.Until(r.hungUntil), r.callTime(partition))
}

// callTime does not depend on the number of records, so smaller calls make a handler slower.
func (r *run) callTime(partition int32) time.Duration {
	if r.style == sink {
		return r.perBuffer * time.Duration(r.maxBatch) / time.Duration(r.recordsPerBuffer())
	}
	if r.isQuiet(partition) {
		return 0
	}
	usualRecords := 1
	fetched := min(MiB, r.bufferBytes/r.busy) / r.recordBytes
	switch r.style {
	case byKey:
		usualRecords = 8 * r.recordsPerBatch() // the keys, which run concurrently
	case maxBatch:
		usualRecords = min(r.maxBatch, fetched)
	case batch, stateful:
		usualRecords = fetched
	}
	return time.Duration(min(usualRecords, fetched)) * r.recordTimes[partition]
}

func (r *run) finishLocked(partition int32, offset int64) {
	if r.style != byKey && offset != r.next[partition] {
		r.t.Errorf("%v: partition %d got offset %d, want %d", r.workload, partition, offset, r.next[partition])
	}
	r.next[partition] = offset + 1
	if r.isQuiet(partition) {
		inLastWrite := r.style == sink && r.left < int64(r.maxBatch) // which waits to fill, whatever was fetched
		if !inLastWrite {
			r.result.QuietWait = max(r.result.QuietWait, time.Since(r.logs[partition][offset].written))
		}
		return
	}
	if batch := r.logs[partition].from(offset)[0]; batch.offset == offset {
		r.waited += time.Since(batch.written)
	}
	r.left--
	if r.left == 0 {
		close(r.drained)
	}
}

func (r *run) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.result.FailedDials++
	}
}

func (r *run) OnBrokerRead(from kgo.BrokerMetadata, key int16, bytes int, _, _ time.Duration, _ error) {
	if kmsg.Key(key) != kmsg.Fetch {
		return
	}
	<-r.created
	queued, blocked := 0, 0
	for _, p := range r.member.Partitions() {
		queued += p.Queued
		if p.Blocked == member.BlockedByFetch {
			blocked++
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.read += bytes
	r.queued = queued
	r.result.Blocked = max(r.result.Blocked, blocked)
	if r.responses[from.NodeID] == nil {
		r.responses[from.NodeID] = new(response)
	}
	r.responses[from.NodeID].last = 0
}

func (r *run) OnFetchBatchRead(from kgo.BrokerMetadata, _ string, _ int32, m kgo.FetchBatchMetrics) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.decoded += m.NumRecords
	response := r.responses[from.NodeID]
	response.last += m.NumRecords
	response.largest = max(response.largest, response.last)
}

func (r *run) OnFetchRecordBuffered(*kgo.Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	held := int64(r.queued) + r.inClient.Add(1)
	r.result.Buffered = max(r.result.Buffered, float64(held)/float64(r.recordsPerBuffer()))
}

func (r *run) OnPollStart(context.Context) { r.polling.Store(true) }

// OnFetchRecordUnbuffered lets kgo send its next fetch before a poll returns, as it does with an idle processor.
func (r *run) OnFetchRecordUnbuffered(_ *kgo.Record, polled bool) {
	if polled && r.polling.Swap(false) {
		time.Sleep(time.Nanosecond)
	}
	r.inClient.Add(-1)
}
