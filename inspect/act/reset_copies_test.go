package act_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestResetWarnsOfUnnamedRetryTopics(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		copies := []string{"orders-retry", "orders-retry-0", "orders-workers-retry-10000", "workers.replay"}
		topics := append([]string{"orders", "orders-2", "payments-retry"}, copies...)
		client := kafkatest.NewCluster(t, kfake.SeedTopics(1, topics...)).NewClient(t)
		for _, topic := range topics {
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic}).FirstErr(); err != nil {
				t.Fatal(err)
			}
			commitWithMetadata(t, client, topic, 0, 1, "")
		}
		for name, test := range map[string]struct {
			to    act.Position
			named []predict.TopicPartition
			want  []string
		}{
			"all rewound":  {to: act.ToStart(), want: copies},
			"none rewound": {to: act.ToOffset(1)},
			"it was named": {to: act.ToStart(), named: []predict.TopicPartition{{Topic: "workers.replay"}}},
		} {
			plan, err := act.New(client).PlanReset(t.Context(), "workers", test.to, test.named...)
			var got []string
			for _, w := range plan.Warnings {
				if w.Code == act.CodeRewindsCopies {
					got = append(got, w.Target)
				}
			}
			if err != nil || !slices.Equal(got, test.want) {
				t.Errorf("%s: got warnings for %v, want %v; error: %v", name, got, test.want, err)
			}
		}
	})
}
