package monitor

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/callstate"
)

// lend returns a monitor's own copies. The usual record of member.Each takes one allocation.
func lend(records []*kgo.Record) []*kgo.Record {
	first := records[0]
	if len(records) > 1 || first.Headers != nil || first.Context != nil {
		return callstate.Lend(context.Background(), records).Records()
	}
	single := &struct {
		record  kgo.Record
		records [1]*kgo.Record
	}{record: *first}
	single.records[0] = &single.record
	return single.records[:]
}

// A merger is callstate.WithValues with a memory of its last result. A monitor for metrics returns the same
// context for every record.
type merger struct{ ctx, values, merged context.Context }

func (m *merger) of(ctx, values context.Context) context.Context {
	if !callstate.SameContext(ctx, m.ctx) || !callstate.SameContext(values, m.values) {
		*m = merger{ctx, values, callstate.WithValues(ctx, values)}
	}
	return m.merged
}
