package members

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// delayLookups delays each ListOffsets request.
func delayLookups(kafka *membertest.Kafka, delay func(*kmsg.ListOffsetsRequest) time.Duration) {
	fake := kafka.Fake()
	fake.ControlKey(kmsg.ListOffsets.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		d := delay(req.(*kmsg.ListOffsetsRequest))
		fake.SleepControl(func() { time.Sleep(d) })
		return nil, nil, false
	})
}

// awaitHandled waits up to five minutes for n records.
func awaitHandled(t *testing.T, m *membertest.Member, n int) {
	t.Helper()
	for began := time.Now(); len(m.Handled()) < n && time.Since(began) < 5*time.Minute; {
		time.Sleep(time.Second)
	}
	if got := len(m.Handled()); got != n {
		t.Errorf("got %d records and the health %q, want %d records", got, m.Health(), n)
	}
	must(t, m.Stop())
	time.Sleep(time.Minute) // for the delayed requests
}

// The empty partition makes a lookup take seven requests.
func TestSlowBrokerResolvesAStartAtATime(t *testing.T) {
	slowtest.SkipIfShort(t)
	for start, want := range map[string]int{"time of 15": 15, "lookback": 11} {
		for _, delay := range []time.Duration{1600 * time.Millisecond, 4 * time.Second} {
			t.Run(start+"/"+delay.String(), func(t *testing.T) {
				membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
					kafka.CreateTopic("t", 2)
					kafka.ProduceRecords(records(0, 30)...)
					delayLookups(kafka, func(*kmsg.ListOffsetsRequest) time.Duration { return delay })
					awaitHandled(t, startAt(kafka, offsets[start]), want)
				})
			})
		}
	}
}

func TestSlowLookupByTimeFollowsAnElection(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.ProduceRecords(records(0, 30)...)
		fail(kafka, kmsg.ListOffsets, kerr.OffsetNotAvailable, 2*time.Second)
		delayLookups(kafka, func(req *kmsg.ListOffsetsRequest) time.Duration {
			if req.Topics[0].Partitions[0].Timestamp < 0 {
				return 0
			}
			return 4 * time.Second // as with tiered storage
		})
		awaitHandled(t, startAt(kafka, offsets["time of 15"]), 15)
	})
}

func TestSlowLookupSkipsNothingInACompactedLog(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 2)
		kafka.ProduceRecords(records(0, 30)...)
		kafkatest.EmptySegment(kafka.Fake(), timestampOf(10))
		delayLookups(kafka, func(*kmsg.ListOffsetsRequest) time.Duration { return 600 * time.Millisecond })

		var log capture.Log
		cfg := member.Config{Group: "g", Topics: []string{"t"}, Client: []kgo.Opt{kgo.ConsumeStartOffset(offsets["time of 3"])}}
		cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		awaitHandled(t, kafka.Start(cfg, func(context.Context, []*kgo.Record) error { return nil }), 30)
		if got := log.LinesWith("compaction or the deletion of records"); len(got) != 1 {
			t.Errorf("got the warnings %q, want one about the start time", got)
		}
	})
}
