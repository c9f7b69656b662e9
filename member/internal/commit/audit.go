package commit

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member/internal/request"
)

const (
	// auditInterval is how often the stored offsets are checked for overwrites and for their age.
	auditInterval = 30 * time.Second
	// strayLifetime is about as long as TCP retransmits on Linux.
	strayLifetime = 15 * time.Minute

	renewInterval     = 10 * time.Minute // the age at which a running member renews an offset, in case it crashes
	finalRenewAge     = 5 * time.Second  // the same for a partition that is revoked
	finalRenewTimeout = 3 * time.Second  // how long that may delay a rebalance or shutdown
)

// A StrayWatch is a kgo hook that notices commits without a response. Such a stray commit may still
// arrive after later ones, and Kafka keeps the offset that arrives last.
type StrayWatch struct{ last atomic.Pointer[time.Time] }

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (w *StrayWatch) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	if kmsg.Key(key) == kmsg.OffsetCommit && e2e.Err() != nil && e2e.BytesWritten > 0 {
		w.last.Store(new(time.Now()))
	}
}

// audit commits again the partitions whose commit was overwritten by a stray. That also restores the owner's token, so
// that the next owner does not reuse it. It checks first, because a blind commit could give an old position to a
// recreated topic.
func (c *Committer) audit(ctx context.Context, parts []Partition) error {
	last := c.cfg.Strays.last.Load()
	strayed := last != nil && time.Since(*last) <= strayLifetime
	if !strayed || len(parts) == 0 {
		return nil
	}
	var outdated []Partition
	// The error is ignored, because a stray is too unlikely to delay a release.
	_ = c.eachStored(ctx, parts, func(p Partition, stored request.Commit) {
		id, _ := c.client.GroupMetadata()
		writer, _ := stored.Metadata.Fence()
		if stored.Offset < 0 || writer != id {
			return
		}
		if p.Correct(stored.EpochOffset) || stored.Metadata.Owner() < c.owners[p] {
			outdated = append(outdated, p)
		}
	})
	if len(outdated) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.settings.Session/3)
	defer cancel()
	return c.commit(ctx, outdated, func(p Partition) (kgo.EpochOffset, bool) {
		o := p.Offsets()
		return o.Position, o.committable() && o.Position.Offset >= 0
	})
}

// renew recommits the offsets that this member has not committed for the given time. A failure is left
// to the next call.
//
// Once a KIP-848 group is empty, Kafka deletes each offset that was last committed more than
// offsets.retention.minutes ago, so a short restart would lose those of quiet partitions. A classic group
// counts from when it became empty.
func (c *Committer) renew(ctx context.Context, parts []Partition, age time.Duration) error {
	if !c.membership().Protocol.ServerSide() {
		return nil
	}
	return c.recommit(ctx, parts, func(o Offsets) bool { return time.Since(o.CommittedAt) >= age })
}

// recommit commits the committed offsets of the partitions that are due again, with new metadata.
func (c *Committer) recommit(ctx context.Context, parts []Partition, due func(Offsets) bool) error {
	quiet := func(o Offsets) bool {
		return o.committable() && o.Committed.Offset >= 0 && due(o)
	}
	parts = slices.DeleteFunc(slices.Clone(parts), func(p Partition) bool { return !quiet(p.Offsets()) })
	if len(parts) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.settings.Session/3)
	defer cancel()

	// Only offsets that the coordinator still has: a recreated topic must not inherit an old position.
	stored := make(map[Partition]int64)
	fetchErr := c.eachStored(ctx, parts, func(p Partition, commit request.Commit) { stored[p] = commit.Offset })
	err := c.commit(ctx, parts, func(p Partition) (kgo.EpochOffset, bool) {
		o := p.Offsets()
		offset, found := stored[p]
		return o.Committed, quiet(o) && found && offset == o.Committed.Offset
	})
	return cmp.Or(fetchErr, err)
}

// eachStored calls f with each offset that the coordinator returns, while no commit is in flight.
func (c *Committer) eachStored(ctx context.Context, parts []Partition, f func(Partition, request.Commit)) error {
	c.requestMu.Lock()
	defer c.requestMu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, c.settings.Session/3)
	defer cancel()
	ctx, cancel = c.cancelable(ctx)
	defer cancel()

	commits, err := request.Commits(ctx, c.cfg.Channel, ids(parts))
	if err != nil {
		return err
	}
	index := byID(parts)
	for _, stored := range commits {
		if p := index[stored.TopicPartition]; p != nil && stored.Err == nil {
			f(p, stored)
		}
	}
	return nil
}
