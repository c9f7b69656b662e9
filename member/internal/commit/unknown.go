package commit

import (
	"cmp"
	"context"
	"fmt"

	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/request"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// DropUnknownEntries recommits the stored offsets without the entries that a later release has added. Such an entry
// may describe records that this member is about to handle, and would then mislead the next owner. It retries until
// ctx is canceled, which must happen before the partitions are released.
func (c *Committer) DropUnknownEntries(ctx context.Context, parts []Partition) error {
	for attempt := 1; len(parts) > 0; attempt++ {
		err := c.dropUnknownEntries(ctx, parts)
		if err == nil || ctx.Err() != nil {
			return ctx.Err()
		}
		err = fmt.Errorf("cannot replace a commit of a later release: %w", err)
		c.cfg.Events.Emit(events.Event{Kind: events.CommitFailed, Attempt: attempt, Err: err})
		xtime.Sleep(ctx, xsync.Backoff(attempt))
	}
	return nil
}

// dropUnknownEntries reads the commits again, because a Seek or a new term may have changed them.
func (c *Committer) dropUnknownEntries(ctx context.Context, parts []Partition) error {
	as, err := c.identity()
	if err != nil {
		return err
	}
	fetchErr := c.eachStored(ctx, parts, func(_ Partition, stored request.Commit) {
		if err == nil && stored.Metadata.HasUnknown() {
			stored.Metadata = stored.Metadata.WithoutUnknown()
			err = c.rewrite(ctx, as, stored)
		}
	})
	return cmp.Or(fetchErr, err)
}
