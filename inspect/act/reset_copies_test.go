package act_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func produceWith(t *testing.T, client *kgo.Client, topic string, headers []kgo.RecordHeader) {
	t.Helper()
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Headers: headers}).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func retryIn(group string) []kgo.RecordHeader {
	return memberbytes.Retry{Topic: "orders", Group: group}.Headers()
}

func replayTo(topic string) []kgo.RecordHeader {
	return memberbytes.Replay{Topic: "orders", To: topic}.Headers()
}

func partitionsOf(plan inspect.Answer[*act.Reset]) (names []string) {
	for _, row := range plan.Data.Partitions {
		names = append(names, fmt.Sprintf("%s:%d", row.Topic, row.Partition))
	}
	return names
}

func TestResetLeavesOutRetryAndReplayTopics(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		copies := []string{"back", "orders-retry", "orders-retry-0", "orders-workers-retry-10000", "orders.later-5000", "workers.replay"}
		sources := []string{"enriched", "orders", "orders-2", "orders-eu-1", "payments-retry"}
		headers := map[string][]kgo.RecordHeader{
			"back": replayTo("back"), "orders.later-5000": retryIn("workers"),
			"enriched": retryIn("workers"), // a handler has copied them
			"orders":   replayTo("orders"),
		}
		topics := slices.Concat(sources, copies)
		client := kafkatest.NewCluster(t, kfake.SeedTopics(1, topics...)).NewClient(t)
		for _, topic := range topics {
			produceWith(t, client, topic, headers[topic])
			commitWithMetadata(t, client, topic, 0, 1, "")
		}
		for name, test := range map[string]struct {
			to               act.Position
			named            []predict.TopicPartition
			covered, leftOut []string
		}{
			"no topic is named": {to: act.ToStart(), covered: sources, leftOut: copies},
			"one is named":      {to: act.ToStart(), named: []predict.TopicPartition{{Topic: "workers.replay"}}, covered: []string{"workers.replay"}},
			"a copy":            {to: act.ToGroup("workers"), covered: slices.Sorted(slices.Values(topics))},
		} {
			plan, err := act.New(client).PlanReset(t.Context(), "workers", test.to, test.named...)
			if err != nil || len(plan.Errors) > 0 {
				t.Fatalf("%s: got %v and %v, want a plan", name, err, plan.Errors)
			}
			var covered, leftOut []string
			for _, row := range plan.Data.Partitions {
				covered = append(covered, row.Topic)
			}
			for _, w := range plan.Warnings {
				if w.Code == act.CodeRewindsCopies {
					leftOut = append(leftOut, w.Target)
				}
			}
			if !slices.Equal(covered, test.covered) || !slices.Equal(leftOut, test.leftOut) {
				t.Errorf("%s: got a plan for %v and warnings for %v, want %v and %v", name, covered, leftOut, test.covered, test.leftOut)
			}
		}
	})
}

func TestResetCoversWholeTopics(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		client := kafkatest.NewCluster(t, kfake.SeedTopics(2, "orders")).NewClient(t)
		commitWithMetadata(t, client, "orders", 0, 0, "")
		plan, err := act.New(client).PlanReset(t.Context(), "workers", act.ToStart())
		if got := partitionsOf(plan); err != nil || !slices.Equal(got, []string{"orders:0", "orders:1"}) {
			t.Errorf("got %v and %v, want both partitions", got, err)
		}
		plan, err = act.New(client).PlanReset(t.Context(), "workers", act.ShiftBy(0))
		if got := partitionsOf(plan); err != nil || len(plan.Errors) > 0 || !slices.Equal(got, []string{"orders:0"}) || !warns(plan, act.CodeNotCommitted) {
			t.Errorf("a shift: got %v, %v, %v and %v, want the committed partition, and a warning about the other", got, err, plan.Errors, plan.Warnings)
		}
	})
}

func TestResetFromAGroupWithPendingRetries(t *testing.T) {
	const own, shared, uncommitted = "orders-workers-retry-10000", "orders.later-5000", -1
	for name, test := range map[string]struct {
		topic     string
		records   [][]kgo.RecordHeader
		committed int64
		denied    bool
		want      []inspect.Code
	}{
		"one is pending":         {own, [][]kgo.RecordHeader{retryIn("workers"), retryIn("workers")}, 1, false, []inspect.Code{"PENDING_RETRIES"}},
		"nothing is committed":   {own, [][]kgo.RecordHeader{retryIn("workers")}, uncommitted, false, []inspect.Code{"PENDING_RETRIES"}},
		"all are handled":        {own, [][]kgo.RecordHeader{retryIn("workers")}, 1, false, nil},
		"after another group's":  {shared, [][]kgo.RecordHeader{retryIn("audit"), retryIn("workers")}, 0, false, []inspect.Code{"PENDING_RETRIES"}},
		"only another group's":   {shared, [][]kgo.RecordHeader{retryIn("workers"), retryIn("audit")}, 1, false, nil},
		"lag in a similar topic": {"orders-eu-1", [][]kgo.RecordHeader{nil}, 0, false, nil},
		"READ is denied":         {own, [][]kgo.RecordHeader{retryIn("workers")}, 0, true, []inspect.Code{inspect.CodeNotAuthorized}},
	} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := kafkatest.NewCluster(t, kfake.SeedTopics(1, "orders", test.topic))
			client := fake.NewClient(t)
			commitWithMetadata(t, client, "orders", 0, 0, "")
			for _, headers := range test.records {
				produceWith(t, client, test.topic, headers)
			}
			if test.committed != uncommitted {
				commitWithMetadata(t, client, test.topic, 0, test.committed, "")
			}
			if test.denied {
				fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Err: kerr.TopicAuthorizationFailed, Count: -1})
			}
			plan, _ := act.New(client).PlanReset(t.Context(), "renamed", act.ToGroup("workers"))
			if !slices.Equal(codesOf(plan.Errors), test.want) || test.want != nil && !strings.Contains(plan.Errors[0].Message, "--topic") {
				t.Errorf("%s: got the errors %v, want %v with the override", name, plan.Errors, test.want)
			}
			if plan, _ = act.New(client).PlanReset(t.Context(), "renamed", act.ToGroup("workers"), inOrders(predict.AllPartitions)); !slices.Equal(codesOf(plan.Errors), test.want) {
				t.Errorf("%s: got %v with a named topic, want %v", name, plan.Errors, test.want)
			}
			if plan, _ = act.New(client).PlanReset(t.Context(), "renamed", act.ToGroup("workers"), inOrders(0)); len(plan.Errors) > 0 {
				t.Errorf("%s: got %v with a named partition, want no error", name, plan.Errors)
			}
		})
	}
}
