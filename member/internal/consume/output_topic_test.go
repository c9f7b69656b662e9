package consume_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// With patterns, kgo requests the metadata of all topics, in which a missing one has no error.
func TestOutputToAMissingTopicUsesAttemptsWithPatternsToo(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		var decisions atomic.Int32
		cfg := member.Config{Client: []kgo.Opt{kgo.ConsumeRegex()}, OnFailure: func(context.Context, member.Failure) member.Decision {
			decisions.Add(1)
			return member.Retry
		}}
		w.run(cfg, func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, _ *kgo.Record) error { return m.Produce(ctx, &kgo.Record{Topic: "late"}) })
		})
		time.Sleep(10 * time.Minute)
		w.CreateTopic("late", 1)
		time.Sleep(2 * time.Minute)
		w.want(1)
		if written := len(w.Records("late")); written != 1 || decisions.Load() == 0 {
			t.Errorf("got %d written records and %d calls of OnFailure, want 1 and some", written, decisions.Load())
		}
	})
}
