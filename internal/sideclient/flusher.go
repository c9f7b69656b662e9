package sideclient

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A flusher produces with a kgo.ManualFlushing client, and never buffers records during a flush.
//
// When a broker rejects a batch, kgo fails the records that are buffered for its partition, but sends
// those that are buffered afterwards. If buffering and sending overlapped, the last records of a write
// could therefore overtake a rejected one.
//
// Writes that arrive during a flush wait for it, and share the next flush.
type flusher struct {
	client *kgo.Client
	turn   chan struct{} // semaphore held while buffering and flushing

	mu      sync.Mutex
	waiting []*flushedWrite
	known   map[string]bool // topics with an acknowledged record
}

type flushedWrite struct {
	ctx     context.Context
	records []*kgo.Record
	errs    []error
	done    chan struct{}
}

func newFlusher(client *kgo.Client) *flusher {
	return &flusher{client: client, turn: make(chan struct{}, 1), known: make(map[string]bool)}
}

// produce writes one or more leading records, and returns the error of each.
func (f *flusher) produce(ctx context.Context, records []*kgo.Record) []error {
	f.mu.Lock()
	// kgo buffers the records of a new topic only when its metadata arrives, which is during the flush.
	if unknown := slices.IndexFunc(records, func(r *kgo.Record) bool { return !f.known[r.Topic] }); unknown >= 0 {
		records = records[:unknown+1]
	}
	w := &flushedWrite{ctx: ctx, records: records, errs: make([]error, len(records)), done: make(chan struct{})}
	f.waiting = append(f.waiting, w)
	f.mu.Unlock()

	select {
	case f.turn <- struct{}{}:
		f.flush(w)
		<-f.turn
	case <-ctx.Done():
		if f.withdraw(w) {
			return []error{ctx.Err()}
		}
	case <-w.done:
	}
	<-w.done
	return w.errs
}

// withdraw removes a waiting write. It returns false if a flush has taken the write.
func (f *flusher) withdraw(w *flushedWrite) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	at := slices.Index(f.waiting, w)
	if at >= 0 {
		f.waiting = slices.Delete(f.waiting, at, at+1)
	}
	return at >= 0
}

// flush sends all waiting writes, unless an earlier flush has sent own.
func (f *flusher) flush(own *flushedWrite) {
	var writes []*flushedWrite
	f.mu.Lock()
	if slices.Contains(f.waiting, own) {
		writes, f.waiting = f.waiting, nil
	}
	f.mu.Unlock()

	var promised sync.WaitGroup
	for _, w := range writes {
		for i, r := range w.records {
			promised.Add(1)
			f.client.Produce(w.ctx, r, func(_ *kgo.Record, err error) {
				w.errs[i] = err
				promised.Done()
			})
		}
	}
	_ = f.client.Flush(context.Background()) // each record has the context of its write
	promised.Wait()

	f.mu.Lock()
	defer f.mu.Unlock()
	for _, w := range writes {
		if last := len(w.records) - 1; w.errs[last] == nil {
			f.known[w.records[last].Topic] = true
		}
		close(w.done)
	}
}
