package member_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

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
