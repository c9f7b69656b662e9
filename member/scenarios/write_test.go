package scenarios

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// A write waits for a missing topic, but a shutdown or revocation does not wait for that write.
func TestAMissingDeadLetterTopicBlocksNeitherShutdownNorRevocation(t *testing.T) {
	for _, order := range []member.Order{member.ByPartition, member.ByKey} {
		t.Run(fmt.Sprint("order ", order), func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 2)
				kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: 0, Value: []byte("x")}, &kgo.Record{Topic: "t", Partition: 1, Value: []byte("x")})
				cfg := member.Config{
					Group: "g", Topics: []string{"t"}, Order: order, DeadLetterTopic: "dead",
					OnFailure: func(context.Context, member.Failure) member.Decision { return member.DeadLetter },
					Client:    []kgo.Opt{kgo.HeartbeatInterval(time.Second)},
				}
				first := kafka.Start(cfg, rejectX)
				time.Sleep(time.Minute)
				second := kafka.Start(cfg, rejectX)
				time.Sleep(3 * time.Second)
				if n := len(second.Partitions()); n != 1 {
					t.Errorf("after three heartbeats the second member has %d partitions, want 1", n)
				}
				began := time.Now()
				if err := first.Stop(); err != nil {
					t.Error(err)
				}
				if took := time.Since(began); took > time.Second {
					t.Errorf("the shutdown took %s, want at most 1s", took)
				}
			})
		})
	}
}

func TestAFailedWriteToARetryTopicLosesNoRecord(t *testing.T) {
	for name, c := range map[string]struct {
		fault    *kerr.Error
		backoff  time.Duration
		attempts int      // that fail before the shutdown
		dead     []string // the other records must remain uncommitted
	}{
		"the record is invalid":       {kerr.InvalidRecord, time.Hour, 1, []string{"x"}},
		"all attempts fail":           {kerr.TopicAuthorizationFailed, time.Second, 5, []string{"x"}},
		"shutdown between attempts":   {kerr.TopicAuthorizationFailed, time.Hour, 1, nil},
		"shutdown during the attempt": {kerr.NotEnoughReplicas, time.Hour, 0, nil},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				for _, topic := range []string{"t", "dead", firstRetryTopic} {
					kafka.CreateTopic(topic, 1)
				}
				kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: firstRetryTopic, Err: c.fault, Count: -1})
				kafka.Produce("t", "1", "x")
				var failures []member.Failure
				cfg := postponing(&failures)
				cfg.Backoff, cfg.DrainTimeout = func(int) time.Duration { return c.backoff }, time.Second
				m := kafka.Start(cfg, rejectX)
				time.Sleep(15 * time.Second)
				_ = m.Stop() // may report the canceled write

				expectValues(t, "the dead-letter topic", kafka.Records("dead"), c.dead...)
				if got, want := kafka.Committed("g", "t")[0], int64(1+len(c.dead)); got != want {
					t.Errorf("got the committed offset %d, want %d", got, want)
				}
				attempts := 0
				for _, e := range m.Events() {
					if e.Kind == member.EventHandlerFailed && errors.Is(e.Err, member.ErrRetryTopic) {
						attempts++
					}
				}
				if attempts != c.attempts {
					t.Errorf("got %d events for failed writes, want %d", attempts, c.attempts)
				}
				for _, f := range failures {
					if !errors.Is(f.Err, member.ErrRetryTopic) || !errors.Is(f.Err, c.fault) || !errors.Is(f.Err, errBad) {
						t.Errorf("OnFailure got %v, want ErrRetryTopic, %v and the handler's error", f.Err, c.fault)
					}
				}
			})
		})
	}
}
