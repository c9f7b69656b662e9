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
	Fetched      float64       // bytes, per byte of the busy and the live partitions
	Decoded      float64       // likewise for records; the difference is batches that the broker cut off
	Drain        time.Duration // of the main topic, from its first write, including the member's start
	QuietWait    time.Duration // the longest
	LiveLag      time.Duration // the age of the oldest unhandled record of a live topic, after liveTime
	LongestGap   time.Duration // between two records of a busy partition, or before its first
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
	logs        []log // of the main topic
	live        map[string]*liveProgress
	liveUntil   time.Time
	recordTimes []time.Duration
	member      *member.Member
	created     chan struct{} // closed when member is set
	drained     chan struct{}
	polling     atomic.Bool  // a poll has begun, and has had no record yet
	inClient    atomic.Int64 // records that kgo has decoded, and neither returned nor discarded
	polled      atomic.Int64 // records since sampledAt

	mu            sync.Mutex
	result        result
	left          int64       // records of the busy partitions
	liveLeft      int64       // records of the live topics
	next          []int64     // offset, by partition
	handledAt     []time.Time // by partition
	read, decoded int
	total         int64 // records of the busy partitions
	queued        int   // records, at the last response
	sampled       int   // queued records, at sampledAt
	sampledAt     time.Time
	hungUntil     time.Time
	waited        time.Duration       // the sum for Latency
	responses     map[int32]*response // by broker
}

// A liveProgress is the state of a live topic.
type liveProgress struct {
	logs       []log
	recordTime time.Duration
	next       []int64 // offset, by partition; the run's lock guards it
}

// A response counts the records in a broker's responses.
type response struct{ last, largest int }

func newRun(t *testing.T, w workload, topics []topic) *run {
	logs := topics[0].logs
	r := &run{
		workload:  w,
		t:         t,
		logs:      logs,
		live:      make(map[string]*liveProgress),
		liveUntil: time.Now().Add(liveTime),
		created:   make(chan struct{}),
		drained:   make(chan struct{}),
		next:      make([]int64, len(logs)),
		responses: make(map[int32]*response),
	}
	for p, l := range logs[:w.busy] {
		r.recordTimes = append(r.recordTimes, w.recordTime(int32(p)))
		r.handledAt = append(r.handledAt, l[0].written)
		r.left += l.end()
	}
	r.total = r.left
	for i, topic := range topics[1:] {
		r.live[topic.name] = &liveProgress{topic.logs, w.liveTopics[i].recordTime(w.recordBytes), make([]int64, len(topic.logs))}
		for _, l := range topic.logs {
			r.liveLeft += l.end()
		}
	}
	return r
}

func drain(t *testing.T, w workload) (res result) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		topics, decompressor := newTopics(w)
		cluster, link := serve(t, w, topics)
		r := newRun(t, w, topics)
		records := r.left + r.liveLeft
		stored, batches := 0, 0
		for _, l := range r.logs[:w.busy] {
			batches += len(l)
			stored += l.bytes()
		}
		for _, topic := range r.live {
			for _, l := range topic.logs {
				stored += l.bytes()
			}
		}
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
		res.Decoded = float64(r.decoded) / float64(records)
		res.Latency = r.waited / time.Duration(batches)
		for _, response := range r.responses {
			res.InFlight += float64(response.largest) / float64(r.recordsPerBuffer())
		}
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

func serve(t *testing.T, w workload, topics []topic) (*kafkatest.Cluster, *greynet.Link) {
	t.Cleanup(func() { time.Sleep(time.Minute) }) // for the fetches that brokers still hold
	opts := []kfake.Opt{kfake.NumBrokers(w.brokers), kfake.SeedTopics(1, "out")}
	for _, topic := range topics {
		opts = append(opts, kfake.SeedTopics(int32(len(topic.logs)), topic.name))
	}
	cluster := kafkatest.NewCluster(t, opts...)
	all := &catalog{logs: make(map[string][]log), names: make(map[[16]byte]string), isStuck: w.isStuck}
	for _, topic := range topics {
		all.logs[topic.name] = topic.logs
		all.names[cluster.TopicInfo(topic.name).TopicID] = topic.name
		for p := range topic.logs {
			if err := cluster.MoveTopicPartition(topic.name, int32(p), int32(p%topic.leaders)); err != nil {
				t.Fatal(err)
			}
		}
	}
	quotas := make([]quota, w.brokers)
	for i := range quotas {
		quotas[i].rate = w.quota
	}
	began := time.Now()
	link := greynet.New(func(ctx context.Context, c *greynet.Conn) (greynet.Broker, error) {
		node := slices.Index(cluster.ListenAddrs(), c.Address)
		if node < w.refusing && time.Since(began) >= idleTime {
			return nil, errors.New("too many connections")
		}
		conn, err := cluster.Dial(ctx, "tcp", c.Address)
		return &broker{catalog: all, fake: conn, quota: &quotas[node], sessionless: node < w.sessionless}, err
	})
	t.Cleanup(link.Close)
	link.SetLatency(w.roundTrip, w.roundTrip/20)
	return cluster, link
}

// startOwner starts a member that sees no records, and leaves when they are written.
func startOwner(t *testing.T, cluster *kafkatest.Cluster) {
	cfg := member.Config{Group: "g", Topics: []string{mainTopic}, Client: cluster.Client()}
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
	cfg := member.Config{Group: "g", Topics: []string{mainTopic}, Client: client, BufferBytes: int64(r.bufferBytes + r.extraBytes)}
	cfg.Logger = slog.New(slog.DiscardHandler)
	for i := range r.liveTopics {
		cfg.Topics = append(cfg.Topics, liveTopicName(i))
	}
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
	first := records[0]
	switch {
	case first.Topic != mainTopic && r.style != sink:
		time.Sleep(time.Duration(len(records)) * r.live[first.Topic].recordTime)
	case r.isHung(first.Partition):
		<-r.t.Context().Done()
		return nil
	default:
		time.Sleep(r.nextCallTime(first.Partition))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.Calls++
	r.result.LargestCall = max(r.result.LargestCall, len(records))
	hadRecordsLeft := r.left+r.liveLeft > 0
	for _, record := range records {
		if record.Topic == mainTopic {
			r.finishLocked(record)
		} else {
			r.finishLiveLocked(record)
		}
	}
	if hadRecordsLeft && r.left+r.liveLeft <= 0 {
		close(r.drained)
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

// advanceLocked checks the order of a topic's records.
func (r *run) advanceLocked(next []int64, record *kgo.Record) {
	if want := next[record.Partition]; r.style != byKey && record.Offset != want {
		r.t.Errorf("%v: %s/%d got offset %d, want %d", r.workload, record.Topic, record.Partition, record.Offset, want)
	}
	next[record.Partition] = record.Offset + 1
}

func (r *run) finishLiveLocked(record *kgo.Record) {
	topic := r.live[record.Topic]
	r.advanceLocked(topic.next, record)
	r.liveLeft--
	if time.Now().After(r.liveUntil) {
		written := topic.logs[record.Partition].from(record.Offset)[0].written
		r.result.LiveLag = max(r.result.LiveLag, r.liveUntil.Sub(written))
	}
}

func (r *run) finishLocked(record *kgo.Record) {
	r.advanceLocked(r.next, record)
	partition, offset := record.Partition, record.Offset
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
	r.result.LongestGap = max(r.result.LongestGap, time.Since(r.handledAt[partition]))
	r.handledAt[partition] = time.Now()
	r.left--
	if r.left == 0 {
		r.result.Drain = time.Since(r.logs[0][0].written)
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
	r.sampleQueues()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.read += bytes
	r.queued = r.sampled + int(r.polled.Load())
	if r.responses[from.NodeID] == nil {
		r.responses[from.NodeID] = new(response)
	}
	r.responses[from.NodeID].last = 0
}

// sampleQueues reads the member's partitions unless little has changed, because that takes longer than a small fetch.
func (r *run) sampleQueues() {
	r.mu.Lock()
	isRecent := time.Since(r.sampledAt) < time.Second
	r.mu.Unlock()
	if isRecent && int(r.polled.Load()) < r.recordsPerBuffer()/32 {
		return
	}
	r.polled.Store(0)
	queued, blocked := 0, 0
	for _, p := range r.member.Partitions() {
		queued += p.Queued
		if p.Blocked == member.BlockedByFetch {
			blocked++
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sampled, r.sampledAt = queued, time.Now()
	r.result.Blocked = max(r.result.Blocked, blocked)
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
	if polled {
		r.polled.Add(1)
	}
}
