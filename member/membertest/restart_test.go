package membertest_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

type saveFunc = func(context.Context, *kgo.Record) error

// A service is the user's code, which runs until ctx is canceled.
type service func(ctx context.Context, m *member.Member, save saveFunc) error

// A failureRecorder keeps a failure from the test.
type failureRecorder struct{ failure string }

func (r *failureRecorder) Errorf(format string, offset int64) {
	r.failure = fmt.Sprintf(format, offset)
}

// restartWithBacklog is the sample of docs/library/testing.md.
func restartWithBacklog(t *failureRecorder, kafka *membertest.Kafka, config member.Config, runService service) {
	const total = 1000
	kafka.CreateTopic("orders", 1)
	kafka.Produce("orders", make([]string, total)...)

	var stored sync.Map
	save := func(ctx context.Context, record *kgo.Record) error {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Second):
			stored.Store(record.Offset, true)
			return nil
		}
	}
	run := func(ctx context.Context, m *member.Member) error { return runService(ctx, m, save) }

	config.MaxBatch = 0 // no limit, because a batch must outlast DrainTimeout
	first := kafka.StartFunc(config, run)
	time.Sleep(10500 * time.Millisecond) // in the middle of a record
	_ = first.Stop()
	kafka.StartFunc(config, run).WaitCommitted()

	for offset := range int64(total) {
		if _, ok := stored.Load(offset); !ok {
			t.Errorf("offset %d was never stored", offset)
			break
		}
	}
}

func TestRestartSampleFindsLostRecords(t *testing.T) {
	// looping marks a record unless step returns an error or false.
	looping := func(step func(outer context.Context, err error) (bool, error)) service {
		return func(outer context.Context, m *member.Member, save saveFunc) error {
			return m.RunUntil(outer, func(ctx context.Context, records []*kgo.Record) error {
				for i, r := range records {
					proceeds, err := step(outer, save(ctx, r))
					if !proceeds || err != nil {
						return err
					}
					member.Progress(ctx, i+1)
				}
				return ctx.Err()
			})
		}
	}
	for name, c := range map[string]struct {
		service service
		loses   bool
	}{
		"Each": {func(ctx context.Context, m *member.Member, save saveFunc) error {
			return m.RunUntil(ctx, member.Each(save))
		}, false},
		"correct loop":                {looping(func(_ context.Context, err error) (bool, error) { return true, err }), false},
		"stops for the outer context": {looping(func(outer context.Context, err error) (bool, error) { return outer.Err() == nil, err }), true},
		"marks canceled records":      {looping(func(context.Context, error) (bool, error) { return true, nil }), false},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				var sample failureRecorder
				restartWithBacklog(&sample, kafka, member.Config{Group: "g", Topics: []string{"orders"}, MaxBatch: 10}, c.service)
				if failed := sample.failure != ""; failed != c.loses {
					t.Errorf("got the failure %q from the sample, want a failure: %t", sample.failure, c.loses)
				}
			})
		})
	}
}
