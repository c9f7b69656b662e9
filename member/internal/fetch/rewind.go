package fetch

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// rewindInterval is the least time between two rewinds, each of which cancels kgo's fetches.
// A slow broker extends it; see rewindHold.
const rewindInterval = time.Second

// reconnectTimeout is how long the test connections before a renewal may take. Rewinds wait meanwhile.
const reconnectTimeout = 3 * time.Second

// rewindTrimmed rewinds the trimmed partitions whenever one of them has room again. Any rewind also starts
// new fetch sessions, which kgo has no other call for. It also wakes resumed partitions, because the same limits
// apply to everything that cancels fetches repeatedly.
func (f *Fetcher) rewindTrimmed(ctx context.Context) {
	halted := ctx.Done()
	for {
		select {
		case <-f.rewinds:
		case <-f.resumptions.pending:
			if !f.wakeResumed(halted) {
				return
			}
			continue
		case <-halted:
			return
		}
		if !f.cfg.Hook.awaitHolds(halted) {
			return
		}
		needsRenewal := false
		f.polls.between(func() {
			if rewound := f.rewind(); rewound { // which also starts new sessions
				f.renewal = nil
			}
			needsRenewal = f.renewal != nil
		})
		if needsRenewal {
			f.serveRenewal(ctx)
		}
		if !xtime.SleepOrStop(rewindInterval, halted) {
			return
		}
	}
}

// rewind moves kgo to the first dropped record of each trimmed partition, and reports whether there was one.
func (f *Fetcher) rewind() bool {
	var trimmed []Partition
	offsets := make(map[string]map[int32]kgo.EpochOffset)
	for _, p := range f.list() {
		var at *kgo.EpochOffset
		p.WithCursor(func(c *Cursor, s State) {
			if s.Open {
				at = c.takeTrim()
			}
		})
		if at == nil {
			continue
		}
		tp := p.ID()
		if offsets[tp.Topic] == nil {
			offsets[tp.Topic] = make(map[int32]kgo.EpochOffset)
		}
		offsets[tp.Topic][tp.Partition] = *at
		trimmed = append(trimmed, p)
	}
	if len(trimmed) == 0 {
		return false
	}
	f.unpause(trimmed...) // first, or kgo's next fetch may lack them
	f.cfg.Hook.resetHolds()
	f.cfg.Client.SetOffsets(offsets)
	return true
}

// A renewal asks for new fetch sessions. kgo starts them only if an offset is set, which cancels that partition's
// check for truncation. A partition that got records from its current leader has no such check pending.
type renewal struct {
	partition   Partition
	leaderEpoch int32 // when it got records, which may have been written under an earlier leader
}

// requestRenewal takes a partition that the last poll had records for.
func (f *Fetcher) requestRenewal(p Partition) {
	_, epoch := f.leaderOf(p)
	f.renewal = &renewal{partition: p, leaderEpoch: epoch}
	xsync.Signal(f.rewinds)
}

// serveRenewal drops the request if a connection could not be replaced. Each waiting partition is then fetched
// once more with its outdated limit.
func (f *Fetcher) serveRenewal(ctx context.Context) {
	err := f.testConnections(ctx)
	f.polls.between(func() {
		if err == nil {
			f.renew(*f.renewal)
		}
		f.renewal = nil
	})
	if err == nil || ctx.Err() != nil {
		return
	}
	f.renewalWarning.Do(func() {
		f.cfg.Events.Warn("cannot lower the fetch limits at once, so a backlog may use more memory; check the broker's connection limits and the credentials",
			slog.Any("err", err))
	})
}

// testConnections opens a connection to each broker that serves fetches. Each has its own connection limit.
func (f *Fetcher) testConnections(ctx context.Context) error {
	result, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	ctx, cancel := context.WithTimeout(result, reconnectTimeout)
	defer cancel()
	var tests sync.WaitGroup
	for node, b := range f.cfg.Hook.snapshot() {
		if !b.isServing(time.Now(), f.cfg.Hook.timeout) {
			continue
		}
		tests.Go(func() {
			if !f.cfg.Channel.Accepts(ctx, b.metadata) {
				fail(fmt.Errorf("broker %d refused a new connection, or did not complete it within %s", node, reconnectTimeout))
			}
		})
	}
	tests.Wait()
	return context.Cause(result)
}

// renew starts new fetch sessions without moving a partition. After a leader change or a revocation, kgo does that itself.
func (f *Fetcher) renew(r renewal) {
	if _, epoch := f.leaderOf(r.partition); epoch != r.leaderEpoch {
		return
	}
	offsets := make(map[kgox.TopicPartition]kgo.EpochOffset)
	r.partition.WithCursor(func(c *Cursor, s State) {
		if s.Open && c.Next() >= 0 {
			offsets[r.partition.ID()] = c.restart()
		}
	})
	f.cfg.Hook.resetHolds()
	kgox.RestartFetches(f.cfg.Client, offsets)
}
