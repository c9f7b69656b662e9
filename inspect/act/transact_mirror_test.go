package act_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestARewindIgnoresTransactedOffsetsOfAnotherCluster(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client, _ := newFilledGroup(t)
		admin := kadm.NewClient(client)
		metadata, err := admin.Metadata(t.Context(), "orders")
		if err != nil {
			t.Fatal(err)
		}
		commitWithMetadata(t, client, "orders", 0, 4, "m groupkit.owner=70")
		for cluster, want := range map[string]bool{metadata.Cluster: true, "source": false} {
			entry := memberbytes.OffsetMetadata("").WithTopicID(memberbytes.TopicOffset{Cluster: cluster, TopicID: metadata.Topics["orders"].ID, Offset: 4})
			var stored kadm.Offsets
			stored.Add(kadm.Offset{Topic: "orders", At: 4, LeaderEpoch: -1, Metadata: string(entry)})
			if err := admin.CommitAllOffsets(t.Context(), "workers.transact", stored); err != nil {
				t.Fatal(err)
			}
			plan, _ := act.New(client).PlanReset(t.Context(), "workers", act.ToStart(), inOrders(0))
			if slices.Contains(codesOf(plan.Errors), act.CodeTransacted) != want {
				t.Errorf("offsets of %s: got the errors %v for a rewind, want TRANSACTED: %t", cluster, plan.Errors, want)
			}
			if removal, _ := act.New(client).PreviewDeleteGroup(t.Context(), "workers"); warns(removal, act.CodeTransacted) != want {
				t.Errorf("offsets of %s: got the warnings %v for a deletion, want TRANSACTED: %t", cluster, removal.Warnings, want)
			}
		}
	})
}
