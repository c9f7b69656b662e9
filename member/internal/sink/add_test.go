package sink

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/buffer"
	"github.com/groupkit/groupkit/member/internal/callstate"
)

// A fakeCall is a handler call and its acknowledgement.
type fakeCall struct {
	liveAck
	callstate.Tracker
	state callstate.Call
	limit int64
}

func (*fakeCall) Done(error)               {}
func (*fakeCall) DueIn(time.Duration)      {}
func (*fakeCall) Busy() func()             { return func() {} }
func (c *fakeCall) RaiseLimit(bytes int64) { c.limit = bytes }

func (*fakeCall) Advance(int) {}

func (c *fakeCall) DeferToSink(context.Context, *callstate.Writes) (callstate.SinkAck, error) {
	return c, nil
}

func add(t *testing.T, s *Sink, records []*kgo.Record) *fakeCall {
	c := new(fakeCall)
	c.state.Tracker = c
	c.state.Records = records
	ctx := context.WithValue(t.Context(), callstate.Key{}, &c.state)
	if err := s.Add(ctx, records); err != nil {
		t.Errorf("got %v from Add, want nil", err)
	}
	return c
}

func writeForASecond(context.Context, []*kgo.Record) error {
	time.Sleep(time.Second)
	return nil
}

func TestAddSizesCallsAndMemoryByWhatFitsInABatch(t *testing.T) {
	for _, limits := range []Limits{{Records: 5, Bytes: 1000}, {Records: 1000, Bytes: 50}} {
		synctest.Test(t, func(t *testing.T) {
			records := partOf(2).records
			call := add(t, New(limits, writeForASecond, nil), records)
			if got := call.state.MaxBatch.Load(); got != 5 {
				t.Errorf("%+v: got calls of up to %d records, want 5", limits, got)
			}
			if want := pendingBatches * 5 * buffer.SizeOf(records[0]); call.limit != want {
				t.Errorf("%+v: got room for %d bytes, want %d", limits, call.limit, want)
			}
			time.Sleep(time.Minute) // for the write
		})
	}
}
