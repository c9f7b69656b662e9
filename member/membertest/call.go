package membertest

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/internal/callstate"
)

// A Call describes one completed handler call.
type Call struct {
	// Records are the records as they were passed to the handler, without its
	// changes.
	Records []*kgo.Record

	// Handled is the number of records that were handled, counted from the start
	// of Records. If the handler returned nil, that is all of them. Otherwise it
	// is the number that the handler marked with [member.Progress], or finished
	// with [member.Each].
	Handled int

	// Err is the handler's return value. After a panic, Err is nil and Panicked
	// is true.
	Err      error
	Panicked bool

	Began time.Time
	Took  time.Duration
}

// Handle calls a handler once with records, as a member would, and returns the
// result. The handler gets copies of the records. Its context derives from ctx, and member.Interrupted is false
// until ctx is canceled. Handle does not retry or commit, and needs neither
// Kafka nor virtual time. A panic in the handler propagates to the caller.
func Handle(ctx context.Context, handle member.Handler, records ...*kgo.Record) Call {
	var call Call
	state := &callstate.Call{Records: records}
	ctx = context.WithValue(ctx, callstate.Key{}, state)
	state.Lent = callstate.Lend(ctx, records)
	_ = observe(handle, func(c Call) { call = c })(ctx, state.Lent.Records())
	call.Records = records
	return call
}

// observe wraps handle, and passes each completed call to see on the handler's goroutine.
func observe(handle member.Handler, see func(Call)) member.Handler {
	direct := callstate.SameCode(handle, member.Each(nil))
	return func(ctx context.Context, records []*kgo.Record) (err error) {
		state := callstate.Of(ctx)
		state.Direct.Store(direct)
		call := Call{Records: callstate.Lend(ctx, records).Records(), Began: time.Now(), Panicked: true}
		defer func() { // also runs after a panic, without recovering it, which preserves its stack
			call.Took, call.Err = time.Since(call.Began), err
			if call.Handled = len(records); err != nil || call.Panicked {
				call.Handled = state.Finished(err).Handled
			}
			see(call)
		}()
		err = handle(ctx, records)
		call.Panicked = false
		return err
	}
}
