package zk

import (
	"context"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/xtime"
)

// In the dual-write phase, a KRaft controller writes /migration twice a second.
// The znode's timestamp is by ZooKeeper's clock, which a reader cannot query, so
// silence is measured by waiting for a write.
const (
	// firstWriteWait is how long the first read waits for a write, and
	// writeCheckInterval is how often it checks.
	firstWriteWait     = 3 * time.Second
	writeCheckInterval = 250 * time.Millisecond
	// migrationSilence is how long a watch waits for each further write. It
	// outlasts a controller failover.
	migrationSilence = 30 * time.Second
)

// expectsWrites reports whether the znodes show the dual-write phase.
func (n nodes) expectsWrites() bool {
	m := answerFrom(n, time.Time{}).Data.ZooKeeper.Migration
	return m != nil && m.Stage == inspect.MigrationWritesBoth
}

// isSilent reports whether the znode that read returns stays as in found for
// the duration of wait. It returns false at once if no writes are expected.
func isSilent(ctx context.Context, found nodes, wait time.Duration, read func() (node, error)) (bool, error) {
	if !found.expectsWrites() {
		return false, nil
	}
	for start := time.Now(); time.Since(start) < wait; {
		if !xtime.Sleep(ctx, min(writeCheckInterval, wait-time.Since(start))) {
			return false, ctx.Err()
		}
		if now, err := read(); err != nil || !now.written.Equal(found.migration.written) {
			return false, err
		}
	}
	return true, nil
}

// lastWrite tracks the latest write of a KRaft controller that a watch observed.
type lastWrite struct {
	// claimed and written are the timestamps of /controller and /migration. They
	// are only compared for equality.
	claimed, written time.Time
	// silentAt is when the silence becomes long enough, by the monotonic clock.
	silentAt time.Time
}

// observe records znodes that were read at now, and sets found.silent.
func (l *lastWrite) observe(found *nodes, now time.Time) {
	first := l.silentAt.IsZero()
	if first || !l.claimed.Equal(found.controller.written) || !l.written.Equal(found.migration.written) {
		*l = lastWrite{found.controller.written, found.migration.written, now.Add(migrationSilence)}
		if first && found.silent {
			l.silentAt = now
		}
	}
	found.silent = !now.Before(l.silentAt)
}
