package commit

import (
	"cmp"
	"context"
	"errors"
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
	for failures := 0; len(parts) > 0; {
		err := c.dropUnknownEntries(ctx, parts[0])
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil {
			parts = parts[1:]
			continue
		}
		failures++
		err = fmt.Errorf("cannot replace a commit of a later release: %w", err)
		c.cfg.Events.Emit(events.Event{Kind: events.CommitFailed, Attempt: failures, Err: err})
		xtime.Sleep(ctx, xsync.Backoff(failures))
	}
	return nil
}

// dropUnknownEntries reads the commit again, because a Seek or a new term may have changed it. It takes one
// partition, because other commits wait meanwhile.
func (c *Committer) dropUnknownEntries(ctx context.Context, p Partition) error {
	as, err := c.identity()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.settings.Session/3)
	defer cancel()
	err = errors.New("the coordinator does not report it")
	fetchErr := c.eachStored(ctx, []Partition{p}, func(_ Partition, stored request.Commit) {
		err = nil
		if stored.Metadata.HasUnknown() {
			stored.Metadata = stored.Metadata.WithoutUnknown()
			err = c.rewrite(ctx, as, stored)
		}
	})
	return cmp.Or(fetchErr, err)
}
