package consume

import (
	"log/slog"
	"math"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/buffer"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// noOffset is the result of oldestOffsetLocked if all records are finished.
const noOffset = math.MaxInt64

// refetch replaces a partition's unfinished records, because some are overwritten; see the package comment.
// hadCopies says that their copies did not prevent that. No lock may be held.
func (r *Run) refetch(p *partition, hadCopies bool, cause error) {
	if hadCopies { // it would recur with every fetch
		r.Stop(cause)
	}
	p.mu.Lock()
	from := p.oldestOffsetLocked()
	sought := p.seeks.moved
	isEnding := p.drain.closing || p.gate.outOfRange != nil // a seek would cancel the stop
	p.mu.Unlock()
	if isEnding || from == noOffset {
		return
	}

	moved := r.consumer.fetcher.Seek(p, from, func(offset int64) bool {
		if xsync.Closed(sought) || !p.moveTo(offset) { // the user's Seek takes precedence
			return false
		}
		p.copiesBytes.Store(true) // only now, so that it never applies to the dropped records
		return true
	})
	if !moved {
		return
	}
	r.cfg.Commits.Notify()
	r.cfg.Events.Warn("fetching overwritten records again; the partition's records are copied from now on, which takes more memory",
		slog.String("topic", p.id.Topic), slog.Int("partition", int(p.id.Partition)), slog.Any("err", cause))
}

// oldestOffsetLocked returns the lowest offset of an unfinished record. The position may be unknown, or no longer
// in the log.
func (p *partition) oldestOffsetLocked() int64 {
	p.positionLocked()
	offset := int64(noOffset)
	if _, oldest := p.ledger.Oldest(); oldest != nil {
		offset = oldest.Offset
	}
	if !p.queue.isEmpty() { // which is lower if the log was truncated
		offset = min(offset, p.queue.oldest().records[0].Offset)
	}
	return offset
}

// unshare gives lent records their own bytes, if the call's partition needs that.
func (c *call) unshare(lent []*kgo.Record) {
	if !c.CopiesBytes || !c.Style.NeedsCopies() {
		return
	}
	for _, r := range lent {
		buffer.Unshare(r)
	}
}
