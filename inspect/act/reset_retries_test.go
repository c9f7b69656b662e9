package act_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestResetFromAGroupLeavesNoRecordOfAMovedTopicBehind(t *testing.T) {
	const retries, similar, replays = "orders-workers-retry-1000", "orders-eu-workers-retry-1000", "workers.replay"
	orders := []predict.TopicPartition{inOrders(predict.AllPartitions)}
	otherRetry := memberbytes.Retry{Topic: "orders-eu", Group: "workers"}.Headers()
	otherReplay := memberbytes.Replay{Topic: "orders-eu", To: replays}.Headers()
	for name, test := range map[string]struct {
		topic      string // has the pending records
		records    [][]kgo.RecordHeader
		subscribed string // by a member of the source
		named      []predict.TopicPartition
		isRefused  bool
	}{
		"a rename with a replay":         {replays, [][]kgo.RecordHeader{replayTo(replays)}, "", nil, true},
		"a rename of a running group":    {retries, [][]kgo.RecordHeader{retryIn("workers")}, retries, nil, true},
		"the members dropped the topic":  {retries, [][]kgo.RecordHeader{retryIn("workers")}, "orders-eu", orders, true},
		"the members handle the retries": {retries, [][]kgo.RecordHeader{retryIn("workers")}, retries, orders, false},
		"another topic's retry":          {similar, [][]kgo.RecordHeader{otherRetry}, "", orders, false},
		"another topic's replay":         {replays, [][]kgo.RecordHeader{otherReplay}, "", orders, false},
		"a replay after another topic's": {replays, [][]kgo.RecordHeader{otherReplay, replayTo(replays)}, "", orders, true},
		"beside a named partition":       {retries, [][]kgo.RecordHeader{retryIn("workers")}, "", append(orders, predict.TopicPartition{Topic: "orders-eu"}), true},
	} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			topics := []string{"orders", "orders-eu", retries, similar}
			fake := kafkatest.NewCluster(t, kfake.SeedTopics(1, append(topics, replays)...))
			client := fake.NewClient(t)
			for _, topic := range topics {
				commitWithMetadata(t, client, topic, 0, 0, "")
			}
			for _, headers := range test.records {
				produceWith(t, client, test.topic, headers)
			}
			if test.subscribed != "" {
				join(t, fake, test.subscribed)
			}
			var want []string
			if test.isRefused {
				want = []string{"PENDING_RETRIES " + test.topic}
			}
			plan, _ := act.New(client).PlanReset(t.Context(), "urgent", act.ToGroup("workers"), test.named...)
			var got []string
			for _, p := range plan.Errors {
				got = append(got, string(p.Code)+" "+p.Target)
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s: got the errors %v, want %v", name, plan.Errors, want)
			}
		})
	}
}

func TestResetFromAGroupNoticesRetriesUnderAMirrorsPrefix(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const source, retries = "east.orders", "east.orders-workers-retry-1000"
		client := kafkatest.NewCluster(t, kfake.SeedTopics(1, source, retries)).NewClient(t)
		commitWithMetadata(t, client, source, 0, 0, "")
		produceWith(t, client, retries, retryIn("workers"))
		plan, _ := act.New(client).PlanReset(t.Context(), "urgent", act.ToGroup("workers"), predict.TopicPartition{Topic: source, Partition: predict.AllPartitions})
		if len(plan.Errors) != 1 || plan.Errors[0].Code != "PENDING_RETRIES" {
			t.Errorf("got the errors %v, want PENDING_RETRIES", plan.Errors)
		}
	})
}
