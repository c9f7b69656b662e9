package members

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// While remote storage is down, a broker holds each lookup by time for the request's timeout.
func TestTimedStartInFailedRemoteStorageDelaysCommitsOnlyBriefly(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		for _, topic := range []string{"running", "remote"} {
			kafka.CreateTopic(topic, 1)
			kafka.Produce(topic, "x")
		}
		ignore := func(context.Context, []*kgo.Record) error { return nil }
		cfg := member.Config{Group: "g", Topics: []string{"running"}, Logger: slog.New(slog.DiscardHandler)}
		first := kafka.Start(cfg, ignore)
		first.WaitCommitted()
		must(t, first.Stop())

		fake := kafka.Fake()
		fake.ControlKey(kmsg.ListOffsets.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			req := r.(*kmsg.ListOffsetsRequest)
			if req.Topics[0].Partitions[0].Timestamp < 0 {
				return nil, nil, false
			}
			fake.SleepControl(func() { xtime.Sleep(t.Context(), time.Duration(req.TimeoutMillis)*time.Millisecond) })
			timedOut := kmsg.ListOffsetsResponseTopicPartition{ErrorCode: kerr.RequestTimedOut.Code}
			resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
			resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "remote", Partitions: []kmsg.ListOffsetsResponseTopicPartition{timedOut}}}
			return resp, nil, true
		})
		cfg.Topics = []string{"running", "remote"}
		cfg.Client = []kgo.Opt{kgo.ConsumeStartOffset(kgo.NewOffset().AfterMilli(1000))}
		kafka.Start(cfg, ignore)
		time.Sleep(10 * time.Second)

		for want := int64(2); want < 20; want++ {
			kafka.Produce("running", "x")
			time.Sleep(10 * time.Second)
			if got := kafka.Committed("g", "running")[0]; got != want {
				t.Fatalf("got the commit %d after 10 s, want %d", got, want)
			}
		}
	})
}
