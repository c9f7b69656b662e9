package act_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestAChangeThatRestartsLeaderTokensWarns(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, client, _ := newFilledGroup(t)
		for group, metadata := range map[string]string{"old": "m groupkit.fence=13", "older": "m groupkit.fence=20", "plain": "m"} {
			var offsets kadm.Offsets
			offsets.Add(kadm.Offset{Topic: "orders", Partition: 0, LeaderEpoch: -1, Metadata: metadata})
			offsets.Add(kadm.Offset{Topic: "orders", Partition: 1, LeaderEpoch: -1, Metadata: metadata})
			if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), group, offsets); err != nil {
				t.Fatal(err)
			}
		}
		a, ctx := act.New(client), t.Context()
		commitWithMetadata(t, client, "orders", 0, 3, "m groupkit.fence=15")
		join(t, fake, "orders")
		reset := func(answer inspect.Answer[*act.Reset], _ error) []inspect.Problem { return answer.Warnings }
		removal := func(answer inspect.Answer[*act.Removal], _ error) []inspect.Problem { return answer.Warnings }
		for name, test := range map[string]struct {
			warnings []inspect.Problem
			want     bool
		}{
			"a renamed group":               {reset(a.PlanReset(ctx, "new", act.ToGroup("old"))), false},
			"a running source":              {reset(a.PlanReset(ctx, "new", act.ToGroup("workers"))), true},
			"a running target":              {reset(a.PlanReset(ctx, "workers", act.ToGroup("older"))), true},
			"a group with a higher token":   {reset(a.PlanReset(ctx, "older", act.ToGroup("workers"))), false},
			"a source without tokens":       {reset(a.PlanReset(ctx, "workers", act.ToGroup("plain"))), false},
			"a reset within the group":      {reset(a.PlanReset(ctx, "old", act.ToEnd())), false},
			"a deleted group":               {removal(a.PreviewDeleteGroup(ctx, "old")), true},
			"a deleted group of no Members": {removal(a.PreviewDeleteGroup(ctx, "plain")), false},
			"all offsets deleted":           {removal(a.PreviewDeleteOffsets(ctx, "old", inOrders(0), inOrders(1))), true},
			"some offsets deleted":          {removal(a.PreviewDeleteOffsets(ctx, "old", inOrders(0))), false},
		} {
			if got := slices.Contains(codesOf(test.warnings), act.CodeTokensRestart); got != test.want {
				t.Errorf("%s: got the warnings %v, want FENCING_TOKENS_RESTART: %t", name, test.warnings, test.want)
			}
		}
	})
}

func TestAResetToAnotherGroupCopiesItsTokens(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client, _ := newFilledGroup(t)
		var offsets kadm.Offsets
		offsets.Add(kadm.Offset{Topic: "orders", Partition: 0, LeaderEpoch: -1, Metadata: "a groupkit.fence=13 groupkit.owner=70 groupkit.partitions=1"})
		offsets.Add(kadm.Offset{Topic: "orders", Partition: 1, LeaderEpoch: -1, Metadata: "b groupkit.fence=12 groupkit.owner=80"})
		offsets.Add(kadm.Offset{Topic: "returns", Partition: 0, LeaderEpoch: -1, Metadata: "AgAAAZ"})
		if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), "old", offsets); err != nil {
			t.Fatal(err)
		}
		commitWithMetadata(t, client, "orders", 1, 4, "c groupkit.fence=20 groupkit.owner=90 groupkit.partitions=2")
		actor := act.New(client)
		plan, _ := actor.PlanReset(t.Context(), "workers", act.ToGroup("old"))
		if _, err := actor.Reset(t.Context(), plan, nil); err != nil {
			t.Fatal(err)
		}
		got := []string{metadataOf(t, client, "orders", 0), metadataOf(t, client, "orders", 1), metadataOf(t, client, "returns", 0)}
		want := []string{" groupkit.fence=13 groupkit.owner=70", "c groupkit.fence=20 groupkit.owner=90 groupkit.partitions=2", " groupkit.fence=13"}
		if !slices.Equal(got, want) {
			t.Errorf("got the metadata %q, want %q", got, want)
		}
	})
}

func TestAResetOfRunPartitionsWarns(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client, _ := newFilledGroup(t)
		for metadata, want := range map[string]bool{"a groupkit.fence=2": false, "a groupkit.fence=2 groupkit.owner=70": true} {
			commitWithMetadata(t, client, "orders", 0, 3, metadata)
			plan, err := act.New(client).PlanReset(t.Context(), "workers", act.ToStart())
			got := slices.ContainsFunc(plan.Warnings, func(p inspect.Problem) bool {
				return p.Code == act.CodeKeepsState && strings.Contains(p.Message, "RunPartitions")
			})
			if err != nil || len(plan.Errors) > 0 || got != want {
				t.Errorf("%q: got %v, the errors %v and the warnings %v, want only a warning about RunPartitions: %t", metadata, err, plan.Errors, plan.Warnings, want)
			}
		}
	})
}
