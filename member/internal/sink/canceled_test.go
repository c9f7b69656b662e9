package sink_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

func TestSinkRepeatsAWriteThatAnotherPartitionCanceled(t *testing.T) {
	withStore(t, func(t *testing.T, s *store) {
		s.fill(4)
		hangs := true
		write := func(ctx context.Context, records []*kgo.Record) error {
			if !hangs {
				return s.write(ctx, records)
			}
			hangs = false
			<-ctx.Done()
			return nil
		}
		cfg := member.Config{Group: "g", Topics: []string{"in"}, Attempts: 1}
		m := s.Start(cfg, member.Sink(member.SinkConfig{}, write))
		time.Sleep(5 * time.Second)
		if err := m.Seek("in", 1, 0); err != nil {
			t.Fatal(err)
		}
		m.WaitCommitted()
		s.wantOnceInOrder(4, -1)
	})
}
