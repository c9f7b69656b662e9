package start

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/request"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// A CommitFunc commits offsets of one topic.
type CommitFunc = func(ctx context.Context, topic string, offsets map[int32]int64) error

// CommitStarts commits where unowned partitions start, if they have no commit and a later member could choose another
// record. Otherwise their first owner would skip the records that wait for it. It tries until ctx is canceled, and
// only logs a rejection.
func (r *Resolver) CommitStarts(ctx context.Context, parts []kgox.TopicPartition, commit CommitFunc) {
	if !DependsOnTime(r.initial) {
		return
	}
	if err := r.commitStarts(ctx, parts, commit); err != nil {
		r.events.Warn("cannot commit the start of an unowned partition, so its first owner may skip records", slog.Any("err", err))
	}
}

// commitStarts returns the first error that another attempt would get too.
func (r *Resolver) commitStarts(ctx context.Context, parts []kgox.TopicPartition, commit CommitFunc) (rejection error) {
	open := make(map[kgox.TopicPartition]kgo.Offset, len(parts))
	for _, tp := range parts {
		open[tp] = r.initial
	}
	for attempt := 1; len(open) > 0; attempt++ {
		if attempt > 1 && !xtime.Sleep(ctx, xsync.Backoff(attempt)) {
			break
		}
		commits, err := request.Commits(ctx, r.channel, slices.Collect(maps.Keys(open)))
		if request.IsRejected(err) {
			return err
		}
		if err != nil {
			continue
		}
		for _, c := range commits {
			if c.Offset >= 0 || request.IsRejected(c.Err) {
				rejection = cmp.Or(rejection, c.Err)
				delete(open, c.TopicPartition)
			}
		}
		for topic, offsets := range r.resolveOpen(ctx, open, commits) {
			if err := commit(ctx, topic, offsets); err == nil || request.IsRejected(err) {
				rejection = cmp.Or(rejection, err)
				for number := range offsets {
					delete(open, kgox.TP(topic, number))
				}
			}
		}
	}
	return rejection
}

// resolveOpen returns the known starts by topic, of the partitions that commits shows to have none. It updates open, so
// that another attempt selects the same records.
func (r *Resolver) resolveOpen(ctx context.Context, open map[kgox.TopicPartition]kgo.Offset, commits []request.Commit) map[string]map[int32]int64 {
	lacking := make(map[kgox.TopicPartition]kgo.Offset)
	starts := make(map[string]map[int32]int64)
	for _, c := range commits {
		if offset, isOpen := open[c.TopicPartition]; isOpen && c.Err == nil {
			lacking[c.TopicPartition] = offset
			starts[c.Topic] = make(map[int32]int64)
		}
	}
	r.LoadSizes(ctx, slices.Collect(maps.Keys(starts)))
	for tp, result := range r.Resolve(ctx, lacking) {
		switch {
		case result.Outcome == Resolved || result.Outcome == Confirmed:
			open[tp] = kgo.NewOffset().At(result.Offset.Offset)
			starts[tp.Topic][tp.Partition] = result.Offset.Offset
		case result.Instead != nil:
			open[tp] = *result.Instead
		}
	}
	return starts
}
