package bench

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// A gridSide is a way to consume.
type gridSide string

const (
	gridMember    gridSide = "Member"
	gridBalanced  gridSide = "Member with AutoBalance"
	gridNoLinger  gridSide = "Member without a linger"
	gridPlain     gridSide = "plain loop"
	gridParallel  gridSide = "goroutine per partition"
	gridDefaults  gridSide = "plain loop, kgo defaults"
	gridBatching  gridSide = "batching loop"
	gridPipelined gridSide = "pipelined loop"
	gridSession   gridSide = "GroupTransactSession"

	// gridLarge is a suffix for a peer that fetches and queues gridLargeFetchBytes, in equal shares per partition.
	gridLarge = ", large fetches"
)

// gridLargeFetchBytes is close to the most that a broker returns by default (fetch.max.bytes, 55 MiB).
const gridLargeFetchBytes = 48 << 20

// gridFetch holds the fetch settings that the peers share with a new Member. gridJob.peer raises them for a backlog.
type gridFetch struct {
	MaxWait                     time.Duration
	MaxBytes, MaxPartitionBytes int32
}

func (f gridFetch) options() []kgo.Opt {
	return []kgo.Opt{kgo.FetchMaxWait(f.MaxWait), kgo.FetchMaxBytes(f.MaxBytes), kgo.FetchMaxPartitionBytes(f.MaxPartitionBytes)}
}

func memberFetchSettings(b *testing.B, seeds []string, topic string) gridFetch {
	m, err := member.New(member.Config{Group: topic, Topics: []string{topic}, Client: []kgo.Opt{kgo.SeedBrokers(seeds...)}})
	if err != nil {
		b.Fatal(err)
	}
	defer m.Close(b.Context())
	return gridFetch{
		MaxWait:           m.Client().OptValue(kgo.FetchMaxWait).(time.Duration),
		MaxBytes:          32 << 20, // to which a Member raises it while its handlers keep up
		MaxPartitionBytes: m.Client().OptValue(kgo.FetchMaxPartitionBytes).(int32),
	}
}

// peer returns the job's side without the suffix gridLarge, and its fetch settings.
func (j *gridJob) peer() (gridSide, gridFetch) {
	loop, large := strings.CutSuffix(string(j.Side), gridLarge)
	fetch := j.Fetch
	switch {
	case large:
		fetch.MaxBytes = gridLargeFetchBytes
		fetch.MaxPartitionBytes = gridLargeFetchBytes / j.Cell.Partitions
	case j.Cell.Rate == gridBacklog && j.Cell.Handler != gridPerRecord: // a lower limit reaches slow handlers sooner
		fetch.MaxPartitionBytes = 1 << 20 // to which a Member raises it
	}
	return gridSide(loop), fetch
}

// consume runs the job's side until ctx is canceled, and commits the handled records.
func (j *gridJob) consume(ctx context.Context, ledger *gridLedger, hooks []kgo.Hook) error {
	opts := append(j.outputOptions(ledger), kgo.SeedBrokers(j.Seeds...), kgo.WithHooks(hooks...))
	if j.Proxy != "" {
		opts = append(opts, kgo.Dialer(func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, j.Proxy)
		}))
	}
	if j.Side == gridNoLinger {
		opts = append(opts, kgo.ProducerLinger(0))
	}
	work := gridWork{handler: j.Cell.Handler, output: j.Output, ledger: ledger}
	if j.Cell.Handler == gridEach || j.Cell.copiesBacklog() {
		for partition, end := range j.End {
			work.tallies = append(work.tallies, gridTally{next: j.Start[partition], end: end})
		}
		defer work.flushTallies()
	}
	isMember := j.Side == gridMember || j.Side == gridBalanced || j.Side == gridNoLinger
	loop, fetch := j.peer()
	if !isMember && loop != gridDefaults {
		opts = append(opts, fetch.options()...)
	}
	if j.Cell.Handler == gridTransact {
		return j.copier().run(ctx, &copyJob{opts: opts, group: j.Group, from: j.Topic, output: work.result})
	}
	if isMember {
		m, err := member.New(member.Config{Group: j.Group, Topics: []string{j.Topic}, Client: opts, AutoBalance: j.Side == gridBalanced})
		if err != nil {
			return err
		}
		return m.RunUntil(ctx, work.memberHandler(m))
	}

	// The peers commit in the background. They are alone in their group, and ignore rebalances.
	opts = append(opts, kgo.ConsumerGroup(j.Group), kgo.ConsumeTopics(j.Topic), kgo.AutoCommitMarks(), kgo.AutoCommitInterval(time.Second))
	if j.Cell.Latency > 0 {
		opts = append(opts, kgo.MaxBufferedRecords(peerBufferedRecords))
	}
	client, err := kgo.NewClient(opts...)
	if err != nil {
		return err
	}
	defer client.Close()
	work.client = client
	switch loop {
	case gridBatching:
		work.sinkLoop(ctx)
	case gridPipelined:
		work.pipelinedLoop(ctx)
	case gridParallel:
		work.parallelLoop(ctx, j.Cell.Partitions, int(fetch.MaxPartitionBytes))
	default:
		work.plainLoop(ctx)
	}
	return client.CommitMarkedOffsets(context.Background())
}

// gridWork is the handler of a cell, written for each side as its user would write it.
type gridWork struct {
	handler gridHandler
	client  *kgo.Client
	output  string
	ledger  *gridLedger
	tallies []gridTally // by partition; with gridEach, and for a backlog with output
}

func (w *gridWork) memberHandler(m *member.Member) member.Handler {
	switch w.handler {
	case gridPerRecord:
		return member.Each(func(_ context.Context, r *kgo.Record) error { w.record(r); return nil })
	case gridForward:
		return member.Each(func(ctx context.Context, r *kgo.Record) error { return m.Produce(ctx, w.result(r)) })
	case gridEach:
		return member.Each(func(_ context.Context, r *kgo.Record) error { w.tally(r); return nil })
	case gridSink:
		return member.Sink(member.SinkConfig{MaxRecords: gridSinkRecords, MaxWait: gridSinkWait}, w.insert)
	}
	return func(_ context.Context, records []*kgo.Record) error { w.call(records); return nil }
}

// plainLoop handles each poll before the next. It pays for a call or a flush once per poll, not
// once per partition.
func (w *gridWork) plainLoop(ctx context.Context) {
	for ctx.Err() == nil {
		fetches := w.poll(ctx)
		switch w.handler {
		case gridPerCall:
			time.Sleep(gridCallTime)
		case gridForward:
			fetches.EachRecord(w.forward)
			gridMust(w.client.Flush(context.Background()))
		}
		fetches.EachPartition(func(p kgo.FetchTopicPartition) {
			switch w.handler {
			case gridFree, gridPerCall:
				w.handle(p.Records...)
			case gridEach:
				for _, r := range p.Records {
					w.tally(r)
				}
			case gridPerRecord:
				p.Records = w.each(ctx, p.Records)
			}
			w.mark(p.Records)
		})
	}
}

// parallelLoop passes records to a goroutine per partition, which handles all that is queued in one
// call. A queue holds as much as one fetch can.
func (w *gridWork) parallelLoop(ctx context.Context, partitions int32, queueBytes int) {
	var workers sync.WaitGroup
	defer workers.Wait()
	queues := make([]*gridQueue, partitions)
	for i := range queues {
		queue := &gridQueue{limit: queueBytes, filled: make(chan struct{}, 1), emptied: make(chan struct{}, 1)}
		queues[i] = queue
		workers.Go(func() {
			for records := queue.take(ctx); records != nil; records = queue.take(ctx) {
				switch w.handler {
				case gridPerRecord:
					records = w.each(ctx, records)
				case gridForward:
					w.forwardAll(records)
				default:
					w.call(records)
				}
				w.mark(records)
			}
		})
	}
	for ctx.Err() == nil {
		w.poll(ctx).EachPartition(func(p kgo.FetchTopicPartition) { queues[p.Partition].put(ctx, p.Records) })
	}
}

func (w *gridWork) poll(ctx context.Context) kgo.Fetches {
	fetches := w.client.PollFetches(ctx)
	if ctx.Err() != nil {
		return nil
	}
	gridMust(fetches.Err())
	return fetches
}

// mark marks the handled records of one partition for the next commit.
func (w *gridWork) mark(records []*kgo.Record) {
	if len(records) > 0 {
		w.client.MarkCommitRecords(records[len(records)-1])
	}
}

const gridCallTime = 50 * time.Millisecond

func (w *gridWork) call(records []*kgo.Record) {
	if w.handler == gridPerCall {
		time.Sleep(gridCallTime)
	}
	w.handle(records...)
}

// handle reads records, and notes them as handled.
func (w *gridWork) handle(records ...*kgo.Record) {
	for _, r := range records {
		readRecord(r)
	}
	w.ledger.note(records...)
}

// readRecord loads every cache line of a record's bytes, as a handler that decodes them would. Otherwise, a
// Member's checksum would pay for the first read, and a peer would never pay for it.
//
//go:noinline
func readRecord(r *kgo.Record) byte {
	sum := readBytes(r.Key) + readBytes(r.Value)
	for _, header := range r.Headers {
		sum += readBytes(header.Value)
	}
	return sum
}

func readBytes(data []byte) (sum byte) {
	const cacheLine = 64
	if len(data) == 0 {
		return 0
	}
	for i := 0; i < len(data); i += cacheLine {
		sum += data[i]
	}
	return sum + data[len(data)-1] // data need not start at a line
}

func (w *gridWork) record(r *kgo.Record) {
	time.Sleep(time.Millisecond)
	w.handle(r)
}

// each returns the records that it handled before ctx was canceled.
func (w *gridWork) each(ctx context.Context, records []*kgo.Record) []*kgo.Record {
	for i, r := range records {
		if ctx.Err() != nil {
			return records[:i]
		}
		w.record(r)
	}
	return records
}

// A gridQueue passes records from one goroutine to another.
type gridQueue struct {
	limit           int           // bytes of values; an empty queue accepts any fetch
	filled, emptied chan struct{} // with room for one signal

	mu      sync.Mutex
	records []*kgo.Record
}

func (q *gridQueue) put(ctx context.Context, records []*kgo.Record) {
	for len(records) > 0 && ctx.Err() == nil {
		q.mu.Lock()
		switch {
		case q.records == nil:
			q.records, records = records, nil
		case (len(q.records)+len(records))*len(records[0].Value) <= q.limit: // values have one size
			q.records, records = append(q.records, records...), nil
		}
		q.mu.Unlock()
		if records == nil {
			gridSignal(q.filled)
			return
		}
		select {
		case <-q.emptied:
		case <-ctx.Done():
		}
	}
}

// take returns all queued records, or nil once ctx is canceled.
func (q *gridQueue) take(ctx context.Context) (records []*kgo.Record) {
	for records == nil && ctx.Err() == nil {
		select {
		case <-q.filled:
			q.mu.Lock()
			records, q.records = q.records, nil
			q.mu.Unlock()
			gridSignal(q.emptied)
		case <-ctx.Done():
		}
	}
	return records
}

func gridSignal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
