package consume

import (
	"hash/maphash"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/callstate"
)

// keysAtOnce limits the calls of Config.OrderKey between two checks for other work, such as a revocation.
const keysAtOnce = 64

// An orderKey says which records a record waits for. The zero value waits for none.
type orderKey struct {
	hash    uint64 // colliding keys only wait for each other
	present bool
	unknown bool // Config.OrderKey panicked
}

// keyOf needs no lock.
func (w *window) keyOf(key []byte) orderKey {
	if key == nil {
		return orderKey{}
	}
	return orderKey{hash: maphash.Bytes(w.seed, key), present: true}
}

// admits reports whether the window can take the batch's first record now. An unknown key may equal any
// other, so its record is the only unhandled one in the window.
func (w *window) admits(b *batch) bool {
	exclusive := w.alone || len(b.keys) > 0 && b.keys[0].unknown
	return !w.isFull() && (!exclusive || w.open == 0)
}

// computeKeys calls Config.OrderKey for the oldest queued records, unless they have keys. Only the worker
// calls it, without a lock, so that a slow function delays only this partition.
func (r *Run) computeKeys(p *partition) {
	records := p.withoutKeys()
	if records == nil {
		return
	}
	keys, copies := make([]orderKey, len(records)), callstate.Lend(r.ctx, records)
	for i := range copies {
		key, ok := r.cfg.OrderKey(&copies[i])
		keys[i] = p.keys.keyOf(key)
		keys[i].unknown = !ok
	}
	p.setKeys(records[0], keys)
}

// withoutKeys returns the records whose keys are needed next, or nil.
func (p *partition) withoutKeys() []*kgo.Record {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.mayHandleLocked() || p.queue.isEmpty() || len(p.queue.oldest().keys) > 0 {
		return nil
	}
	records := p.queue.oldest().records
	return records[:min(len(records), keysAtOnce)]
}

// setKeys stores the keys of the records from first on, unless those were dropped meanwhile.
func (p *partition) setKeys(first *kgo.Record, keys []orderKey) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.queue.isEmpty() && p.queue.oldest().records[0] == first {
		p.queue.oldest().keys = keys
	}
}
