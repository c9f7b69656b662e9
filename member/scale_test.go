package member_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// produceEachSecond writes one record to each of the given partitions of topic t.
func produceEachSecond(k *membertest.Kafka, seconds int, partitions ...int32) {
	for range seconds {
		var records []*kgo.Record
		for _, p := range partitions {
			records = append(records, &kgo.Record{Topic: "t", Partition: p})
		}
		k.ProduceRecords(records...)
		time.Sleep(time.Second)
	}
}

func TestTheNextLeaderContinuesTheScale(t *testing.T) {
	membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
		k.CreateTopic("t", 2)
		cfg := member.Config{Concurrency: 1}
		leader := runAutoBalanced(t, k, cfg, 200*time.Millisecond)
		time.Sleep(5 * time.Second)
		follower := runAutoBalanced(t, k, cfg, 200*time.Millisecond)
		time.Sleep(10 * time.Second)
		if got, ok := leader.Scale(); ok {
			t.Errorf("got %+v before the first record, want no estimate", got)
		}
		produceEachSecond(k, 25, 0, 1)
		if got, ok := leader.Scale(); !ok || got.Needed != 2 || got.Work < 0.3 || got.Work > 0.5 || got.Limit.String() != "none" {
			t.Errorf("got %+v and %t from the leader, want 2 members, work of 0.4 and no limit", got, ok)
		}
		if got, ok := follower.Scale(); ok {
			t.Errorf("got %+v from the follower, want no estimate", got)
		}

		if err := leader.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		produceEachSecond(k, 15, 0, 1)
		if got, ok := follower.Scale(); !ok || got.Needed != 2 {
			t.Errorf("got %+v and %t from the next leader, want its predecessor's 2 members", got, ok)
		}
	})
}
