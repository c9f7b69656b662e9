package scenarios

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestHooksOptsResetToTheStartUnlessAnOptionDecides(t *testing.T) {
	atEnd := kgo.NewOffset().AtEnd()
	for name, c := range map[string]struct {
		opts    []kgo.Opt
		records int
		err     error // of the first poll
	}{
		"default":          {nil, 100, nil},
		"start at the end": {[]kgo.Opt{kgo.ConsumeStartOffset(atEnd)}, 100, nil},
		"reset to the end": {[]kgo.Opt{kgo.ConsumeResetOffset(atEnd)}, 0, context.DeadlineExceeded},
		"kgo's rewind":     {[]kgo.Opt{kgo.ConsumeResetOffset(kgo.RewindOffset(time.Minute))}, 0, context.DeadlineExceeded},
		"no reset":         {[]kgo.Opt{kgo.ConsumeResetOffset(kgo.NoResetOffset())}, 0, kerr.OffsetOutOfRange},
		"only commits":     {[]kgo.Opt{kgo.ConsumeStartOffset(kgo.NewOffset().AtCommitted())}, 0, kerr.OffsetOutOfRange},
	} {
		for _, position := range []string{"before", "after"} {
			t.Run(name+"/"+position, func(t *testing.T) {
				membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
					kafka.CreateTopic("t", 1)
					numbered(kafka, 0, 100)
					commitOffset(t, kafka, kadm.Offset{At: 5000, LeaderEpoch: -1})
					hooks := newHooks(t, member.HooksConfig{})
					opts := slices.Concat(c.opts, hooks.Opts())
					if position == "after" {
						opts = slices.Concat(hooks.Opts(), c.opts)
					}
					client, err := kgo.NewClient(consuming(kafka, opts...)...)
					if err != nil {
						t.Fatal(err)
					}
					defer client.Close()

					ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
					defer cancel()
					fetches := client.PollFetches(ctx)
					if fetches.NumRecords() != c.records || !errors.Is(fetches.Err(), c.err) {
						t.Errorf("got %d records and %v, want %d and %v", fetches.NumRecords(), fetches.Err(), c.records, c.err)
					}
				})
			})
		}
	}
}
