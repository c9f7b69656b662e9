package sideclient

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A flusher produces with a kgo.ManualFlushing client, and never buffers records during a flush.
//
// When a broker rejects a batch, kgo fails the records that are buffered for its partition, but sends
// those that are buffered afterwards. If buffering and sending overlapped, the last records of a write
// could therefore overtake a rejected one.
//
// Writes that arrive during a flush wait for it, and share the next flush. Each write returns as soon as
// its own records are acknowledged.
type flusher struct {
	client *kgo.Client
	busy   chan struct{} // semaphore held from buffering until all buffered writes have ended

	mu       sync.Mutex
	waiting  []*flushedWrite
	flushing int             // writes
	known    map[string]bool // topics with an acknowledged record
}

// maxFlushWait is how long a write waits for the flush of other writes, which may be stuck on a
// partition that it does not need.
const maxFlushWait = 2 * time.Second

type flushedWrite struct {
	ctx      context.Context
	records  []*kgo.Record
	errs     []error
	buffered chan struct{}
	end      context.CancelFunc // called when each record has its result
}

func newFlusher(client *kgo.Client) *flusher {
	return &flusher{client: client, busy: make(chan struct{}, 1), known: make(map[string]bool)}
}

// produce writes one or more leading records, and returns the error of each. It writes none if other
// writes block it for maxFlushWait.
func (f *flusher) produce(ctx context.Context, records []*kgo.Record) []error {
	pending, end := context.WithCancel(context.Background()) // each record has ctx
	defer end()
	f.mu.Lock()
	// kgo buffers the records of a new topic only when its metadata arrives, which is during the flush.
	if unknown := slices.IndexFunc(records, func(r *kgo.Record) bool { return !f.known[r.Topic] }); unknown >= 0 {
		records = records[:unknown+1]
	}
	w := &flushedWrite{ctx: ctx, records: records, errs: make([]error, len(records)), buffered: make(chan struct{}), end: end}
	f.waiting = append(f.waiting, w)
	f.mu.Unlock()

	select {
	case f.busy <- struct{}{}:
		f.bufferWaiting()
	case <-ctx.Done():
		if f.withdraw(w) {
			return []error{ctx.Err()}
		}
	case <-time.After(maxFlushWait):
		if f.withdraw(w) {
			return nil
		}
	case <-w.buffered:
	}
	<-w.buffered
	_ = f.client.Flush(pending)
	<-pending.Done()

	f.mu.Lock()
	defer f.mu.Unlock()
	if last := len(records) - 1; w.errs[last] == nil {
		f.known[records[last].Topic] = true
	}
	f.flushing--
	if f.flushing == 0 {
		<-f.busy
	}
	return w.errs
}

// withdraw removes a waiting write. It returns false if the write is being buffered.
func (f *flusher) withdraw(w *flushedWrite) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	at := slices.Index(f.waiting, w)
	if at >= 0 {
		f.waiting = slices.Delete(f.waiting, at, at+1)
	}
	return at >= 0
}

// bufferWaiting buffers all waiting writes, and then lets them flush.
func (f *flusher) bufferWaiting() {
	f.mu.Lock()
	writes := f.waiting
	f.waiting = nil
	f.flushing = len(writes)
	f.mu.Unlock()

	for _, w := range writes {
		var results atomic.Int64
		for i, r := range w.records {
			f.client.Produce(w.ctx, r, func(_ *kgo.Record, err error) {
				w.errs[i] = err
				if results.Add(1) == int64(len(w.errs)) {
					w.end()
				}
			})
		}
	}
	for _, w := range writes {
		close(w.buffered)
	}
}
