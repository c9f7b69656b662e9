package bench

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The limits of a batch, on both sides.
const (
	gridSinkRecords = 10_000
	gridSinkWait    = 200 * time.Millisecond
)

// insert stands in for a bulk write.
func (w *gridWork) insert(_ context.Context, records []*kgo.Record) error {
	time.Sleep(gridCallTime)
	w.handle(records...)
	return nil
}

// sinkLoop fills the next batch while another goroutine writes, as member.Sink does.
func (w *gridWork) sinkLoop(ctx context.Context) {
	batches := make(chan []*kgo.Record)
	var writer sync.WaitGroup
	writer.Go(func() {
		for batch := range batches {
			gridMust(w.insert(ctx, batch))
			for i, r := range batch {
				endsPartition := i == len(batch)-1 || batch[i+1].Partition != r.Partition
				if endsPartition {
					w.client.MarkCommitRecords(r)
				}
			}
		}
	})
	for ctx.Err() == nil {
		batches <- w.pollBatch(ctx)
	}
	close(batches)
	writer.Wait()
}

// pollBatch polls until a batch is full, or its first record has waited for gridSinkWait.
func (w *gridWork) pollBatch(ctx context.Context) []*kgo.Record {
	batch := make([]*kgo.Record, 0, gridSinkRecords)
	poll := func(ctx context.Context) {
		fetches := w.client.PollRecords(ctx, gridSinkRecords-len(batch))
		if err := fetches.Err(); !errors.Is(err, ctx.Err()) {
			gridMust(err)
		}
		fetches.EachPartition(func(p kgo.FetchTopicPartition) { batch = append(batch, p.Records...) })
	}
	poll(ctx)
	filling, cancel := context.WithTimeout(ctx, gridSinkWait)
	defer cancel()
	for len(batch) < gridSinkRecords && filling.Err() == nil {
		poll(filling)
	}
	return batch
}
