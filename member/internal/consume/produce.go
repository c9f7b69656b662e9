package consume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/completion"
)

// Produce implements member.Member.Produce.
func (co *Consumer) Produce(ctx context.Context, records []*kgo.Record) error {
	c, _ := ctx.Value(callstate.CallKey{}).(*call)
	switch {
	case c == nil || c.run.consumer != co || c.kind == writeCall || c.returned.Load():
		return errNotInHandler
	case c.Transacted.Load():
		c.Reject(errTransacted)
		return errTransacted
	case slices.Contains(records, nil):
		return errors.New("cannot produce a nil record")
	case len(records) == 0:
		return nil
	}
	scope := c.ScopeOf(ctx)
	if scope.From >= scope.To {
		return errors.New("cannot produce for records that are marked as handled: call Produce before Progress")
	}

	w := newExplicitWork(c, explicitOutput, scope)
	w.topic = records[0].Topic
	owned, err := w.beginWrites(scope, len(records))
	if err == completion.ErrRedelivered {
		return nil
	}
	if err != nil {
		return err
	}
	promise := func(r *kgo.Record, err error) {
		if err != nil {
			err = fmt.Errorf("topic %q: %w", r.Topic, err)
		}
		w.written(err)
	}
	for _, original := range records {
		r := *original // kgo and its hooks change it after the handler has returned
		r.Headers = slices.Clone(r.Headers)
		r.Context = callstate.WithValues(owned, cmp.Or(r.Context, ctx))
		co.client.Produce(r.Context, &r, promise)
	}
	return nil
}

var errNotInHandler = errors.New("Member.Produce needs the context of a running handler or OnFailure of this member: elsewhere, use Member.Client with member.Untracked")
