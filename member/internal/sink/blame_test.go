package sink_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// The first write takes five minutes, so the handler's timeout keeps expiring while it waits for room.
func TestSinkSkipsNoRecordThatOnlyWaitedForRoom(t *testing.T) {
	withStore(t, func(t *testing.T, s *store) {
		end := time.Now().Add(5 * time.Minute)
		s.reject = func(context.Context, []*kgo.Record) error {
			time.Sleep(time.Until(end))
			return nil
		}
		s.fill(10)
		sink := member.Sink(member.SinkConfig{MaxRecords: 2}, s.write)
		skip := func(context.Context, member.Failure) member.Decision { return member.Skip }
		cfg := member.Config{Group: "g", Topics: []string{"in"}, OnFailure: skip}
		m := s.Start(cfg, func(ctx context.Context, records []*kgo.Record) error {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			return sink(ctx, records)
		})
		time.Sleep(time.Until(end))
		m.WaitCommitted()
		s.wantOnceInOrder(10, -1)
	})
}
