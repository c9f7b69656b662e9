package scenarios

import (
	"context"
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestScaleIgnoresTheLagOfACommitOutage(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
		k.CreateTopic("t", 2)
		cfg := member.Config{Group: "g", Topics: []string{"t"}, AutoBalance: true, Concurrency: 1}
		m := k.Start(cfg, member.Each(func(context.Context, *kgo.Record) error {
			time.Sleep(300 * time.Millisecond)
			return nil
		}))
		produceEachSecond(k, 150, 0, 1)
		k.Fake().ControlKey(int16(kmsg.OffsetCommit), func(req kmsg.Request) (kmsg.Response, error, bool) {
			k.Fake().KeepControl()
			resp := req.ResponseKind().(*kmsg.OffsetCommitResponse)
			for _, topic := range req.(*kmsg.OffsetCommitRequest).Topics {
				rejected := kmsg.OffsetCommitResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID}
				for _, p := range topic.Partitions {
					rejected.Partitions = append(rejected.Partitions, kmsg.OffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: kerr.CoordinatorNotAvailable.Code})
				}
				resp.Topics = append(resp.Topics, rejected)
			}
			return resp, nil, true
		})
		produceEachSecond(k, 600, 0, 1)
		if got, ok := m.Scale(); !ok || got.Needed != 1 || math.Abs(got.Work-0.6) > 0.1 {
			t.Errorf("got %+v and %t, want 1 member and work of 0.6", got, ok)
		}
		_ = m.Stop() // it reports the failed commit
	})
}
