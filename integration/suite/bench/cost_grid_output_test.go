package bench

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/integration/internal/harness"
)

// gridCopiedShare is the end of a backlog that a cell with output copies: 300,000 records with the default window.
const gridCopiedShare = 3.0 / 8

// outputOptions returns the producer options that all sides of the job's cell share.
func (j *gridJob) outputOptions(ledger *gridLedger) (opts []kgo.Opt) {
	if j.Cell.Handler == gridForward && j.Cell.Rate != gridBacklog {
		opts = append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.WithHooks(gridLiveOutput{ledger}))
	}
	if j.Cell.Handler == gridTransact {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	}
	if j.Cell.Hook {
		opts = append(opts, kgo.WithHooks(gridTracer{}))
	}
	return opts
}

// result reads a record, and returns its output. A forwarded value is short, or a backlog would measure the disk.
func (w *gridWork) result(r *kgo.Record) *kgo.Record {
	if w.tallies == nil {
		return w.liveResult(r)
	}
	w.tally(r)
	result := &kgo.Record{Topic: w.output, Key: r.Value[8:20], Value: r.Value} // the key is random
	if w.handler == gridForward {
		result.Value = r.Value[:gridLiveBytes]
	}
	return result
}

// liveResult has the input's offset and partition as its key. It chooses the output partition, so that
// acknowledgements arrive in input order.
func (w *gridWork) liveResult(r *kgo.Record) *kgo.Record {
	readRecord(r)
	key := make([]byte, 12)
	binary.BigEndian.PutUint64(key, uint64(r.Offset))
	binary.BigEndian.PutUint32(key[8:], uint32(r.Partition))
	return &kgo.Record{Topic: w.output, Partition: r.Partition % gridOutputPartitions, Key: key, Value: r.Value}
}

// A gridLiveOutput is a kgo hook that notes a live record as handled when its output is acknowledged.
type gridLiveOutput struct{ ledger *gridLedger }

// OnProduceRecordUnbuffered implements kgo.HookProduceRecordUnbuffered.
func (o gridLiveOutput) OnProduceRecordUnbuffered(result *kgo.Record, err error) {
	gridMust(err)
	o.ledger.note(&kgo.Record{
		Value:     result.Value,
		Offset:    int64(binary.BigEndian.Uint64(result.Key)),
		Partition: int32(binary.BigEndian.Uint32(result.Key[8:])),
	})
}

// A gridTracer has the hooks for produced records that tracing adds, without their work.
type gridTracer struct{}

// OnProduceRecordBuffered implements kgo.HookProduceRecordBuffered.
func (gridTracer) OnProduceRecordBuffered(*kgo.Record) {}

// OnProduceRecordUnbuffered implements kgo.HookProduceRecordUnbuffered.
func (gridTracer) OnProduceRecordUnbuffered(*kgo.Record, error) {}

// A gridUpload is a kgo hook that counts acknowledged records and transactions. It sees no record.
type gridUpload struct{ records, transactions atomic.Int64 }

// OnProduceBatchWritten implements kgo.HookProduceBatchWritten.
func (u *gridUpload) OnProduceBatchWritten(_ kgo.BrokerMetadata, _ string, _ int32, batch kgo.ProduceBatchMetrics) {
	u.records.Add(int64(batch.NumRecords))
}

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (u *gridUpload) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	if kmsg.Key(key) == kmsg.EndTxn {
		u.transactions.Add(1)
	}
}

// awaitOutput waits until the output of the whole backlog is acknowledged, and its transactions are committed.
func (j *gridJob) awaitOutput(ledger *gridLedger, upload *gridUpload) error {
	if err := ledger.await(j.backlog(), time.Now().Add(harness.Patience)); err != nil {
		return err
	}
	if err := awaitCount("acknowledged records", upload.records.Load, j.backlog()); err != nil {
		return err
	}
	if j.Cell.Handler != gridTransact {
		return nil
	}
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(j.Seeds...))
	if err != nil {
		return err
	}
	defer admin.Close()
	committed := func() (sum int64) {
		offsets, _ := admin.FetchOffsets(context.Background(), j.Group+j.copier().suffix) // the next call retries
		offsets.Each(func(o kadm.OffsetResponse) { sum += o.At })
		return sum
	}
	return awaitCount("as the sum of the committed offsets", committed, sumOf(j.End))
}

func awaitCount(what string, count func() int64, want int64) error {
	for began := time.Now(); ; time.Sleep(2 * time.Millisecond) {
		got := count()
		if got == want {
			return nil
		}
		if got > want || time.Since(began) > gridSilence {
			return fmt.Errorf("got %d %s, want %d", got, what, want)
		}
	}
}

func (j *gridJob) copier() copier {
	if j.Side == gridMember {
		return memberCopier
	}
	return sessionCopier
}

func (w *gridWork) forward(r *kgo.Record) {
	w.client.Produce(context.Background(), w.result(r), func(_ *kgo.Record, err error) { gridMust(err) })
}

// forwardAll uses ProduceSync, which skips the linger as Flush does, but does not wait for the
// output of other input partitions.
func (w *gridWork) forwardAll(records []*kgo.Record) {
	results := make([]*kgo.Record, len(records))
	for i, r := range records {
		results[i] = w.result(r)
	}
	gridMust(w.client.ProduceSync(context.Background(), results...).FirstErr())
}

// pipelinedLoop forwards without waiting for the broker. It marks a poll once the output of that poll and of all
// earlier polls is acknowledged.
func (w *gridWork) pipelinedLoop(ctx context.Context) {
	marks := make(chan func(), 100) // the producer's buffer fills first
	var marker sync.WaitGroup
	marker.Go(func() {
		for mark := range marks {
			mark()
		}
	})
	for ctx.Err() == nil {
		fetches := w.poll(ctx)
		var pending sync.WaitGroup
		pending.Add(fetches.NumRecords())
		promise := func(_ *kgo.Record, err error) {
			gridMust(err)
			pending.Done()
		}
		fetches.EachRecord(func(r *kgo.Record) { w.client.Produce(context.Background(), w.result(r), promise) })
		marks <- func() {
			pending.Wait()
			fetches.EachPartition(func(p kgo.FetchTopicPartition) { w.mark(p.Records) })
		}
	}
	close(marks)
	marker.Wait()
}
