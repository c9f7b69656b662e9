package member

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Once a KIP-848 group is empty, Kafka deletes each offset that was last committed more than
// offsets.retention.minutes ago. A classic group counts from when it became empty. So the offsets of quiet
// partitions are committed again, or a short restart would lose them.
const (
	renewInterval = 10 * time.Minute // the age at which a running member renews an offset, in case it crashes
	finalRenewAge = 5 * time.Second  // the same for a partition that is revoked
	finalRenewFor = 3 * time.Second  // how long that may delay a rebalance or shutdown
)

// renewOffsets commits the offsets again that this member has not committed for the given time. A failure
// is left to the next call.
func (m *Member) renewOffsets(ctx context.Context, parts []*partition, age time.Duration) {
	if m.cfg.GroupProtocol != ConsumerProtocol {
		return
	}
	parts = slices.DeleteFunc(slices.Clone(parts), func(p *partition) bool { _, quiet := p.toRenew(age); return !quiet })
	if len(parts) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, m.settings.session/3)
	defer cancel()
	// Only offsets that the coordinator still has: a recreated topic must not inherit an old position.
	stored := make(map[*partition]int64)
	m.eachStored(ctx, parts, func(p *partition, offset kmsg.OffsetFetchResponseGroupTopicPartition) {
		if offset.ErrorCode == 0 {
			stored[p] = offset.Offset
		}
	})
	err := m.commitPositions(ctx, parts, func(p *partition) (kgo.EpochOffset, bool) {
		position, quiet := p.toRenew(age)
		offset, found := stored[p]
		return position, quiet && found && offset == position.Offset
	})
	if err != nil {
		m.cfg.Logger.Debug("the offsets of quiet partitions were not renewed", "group", m.cfg.Group, "err", err)
	}
}

// renewFinally renews the offsets of partitions that are revoked, or whose run ends.
func (m *Member) renewFinally(ctx context.Context, parts []*partition) {
	ctx, cancel := context.WithTimeout(ctx, finalRenewFor)
	defer cancel()
	m.renewOffsets(ctx, parts, finalRenewAge)
}

// toRenew returns the committed offset, and whether this member has not committed it for the given time.
func (p *partition) toRenew(age time.Duration) (kgo.EpochOffset, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.committed, p.phase != gone && !p.forgotten && !p.deleted && p.committed.Offset >= 0 && time.Since(p.committedAt) >= age
}
