package start

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/request"
)

// newGroupInterval is how often ReportSkips checks whether the group is still without commits.
const newGroupInterval = time.Minute

// skips counts the records that starts at the end have skipped since the last report.
type skips struct {
	mu      sync.Mutex
	byTopic map[string]int64
}

func (s *skips) add(topic string, records int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if records > 0 {
		s.byTopic[topic] += records
	}
}

func (s *skips) take() map[string]int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	taken := maps.Clone(s.byTopic)
	clear(s.byTopic)
	return taken
}

// ReportSkips logs the records that a start at the end skips, until ctx is canceled. It omits those of a new group,
// which means to skip them. It checks that ahead of time, because members that start together see each other's commits.
func (r *Resolver) ReportSkips(ctx context.Context) {
	if !r.startsAtEnd() {
		return
	}
	for r.isNewGroup(ctx) && xtime.Sleep(ctx, newGroupInterval) {
		r.skips.take()
	}
	for xtime.Sleep(ctx, subscriptionInterval) {
		skipped := r.skips.take()
		for _, topic := range slices.Sorted(maps.Keys(skipped)) {
			r.events.Warn("AtEnd has skipped records in partitions without a commit; to handle them, reset the group's offsets",
				slog.String("topic", topic), slog.Int64("records", skipped[topic]))
		}
	}
}

// isNewGroup reports whether the group is known to have no commits.
func (r *Resolver) isNewGroup(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, r.channel.Settings().Session)
	defer cancel()
	commits, err := request.Commits(ctx, r.channel, nil)
	if err != nil {
		return errors.Is(err, kerr.GroupIDNotFound)
	}
	return !slices.ContainsFunc(commits, func(c request.Commit) bool { return c.Offset >= 0 })
}
