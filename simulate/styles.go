package simulate

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// A Style is the way in which a member's handler calls that of a scenario. Except with Batch, the scenario's
// handler gets one record at a time.
type Style string

const (
	// Batch passes on the whole batch.
	Batch Style = ""
	// Each is a handler that [member.Each] returned.
	Each Style = "Each"
	// WrappedEach passes its batch to such a handler, and returns the result.
	WrappedEach Style = "WrappedEach"
	// SplitEach passes it every other record of the batch, and then the rest. It swallows the error of
	// Each in a call of several records, or of an outage, which the member must notice.
	SplitEach Style = "SplitEach"
)

// errOutage is an error for which no record is at fault.
var errOutage = member.Unavailable(errors.New("the destination is unavailable"))

// wrapperStartKey is the context key of the time at which the member called a wrapper of Each.
type wrapperStartKey struct{}

// styled returns the handler for a member of the group, with the checks of [Host.handles].
func (h *Host) styled(style Style, group string, handler member.Handler) member.Handler {
	handler = h.c.scramblingHandler(h.handles(group, handler))
	each := member.Each(func(ctx context.Context, r *kgo.Record) error { return handler(ctx, []*kgo.Record{r}) })
	switch style {
	case Each:
		return each
	case WrappedEach:
		return h.c.scramblingHandler(func(ctx context.Context, records []*kgo.Record) error {
			return each(context.WithValue(ctx, wrapperStartKey{}, time.Now()), records)
		})
	case SplitEach:
		return h.c.scramblingHandler(func(ctx context.Context, records []*kgo.Record) error {
			ctx = context.WithValue(ctx, wrapperStartKey{}, time.Now())
			var parts [2][]*kgo.Record
			for i, r := range records {
				parts[i%2] = append(parts[i%2], r)
			}
			err := each(ctx, parts[0])
			if err == nil {
				err = each(ctx, parts[1])
			}
			isStopped := errors.Is(err, member.ErrInterrupted) || errors.Is(err, context.Canceled)
			mustBeNoticed := len(records) > 1 || errors.Is(err, errOutage)
			if mustBeNoticed && !isStopped {
				return nil
			}
			return err
		})
	}
	return handler
}
