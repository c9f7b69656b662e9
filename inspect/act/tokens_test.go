package act_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestAChangeThatRestartsLeaderTokensWarns(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client, _ := newFilledGroup(t)
		for group, metadata := range map[string]string{"old": "m groupkit.fence=13", "older": "m groupkit.fence=20", "plain": "m"} {
			var offsets kadm.Offsets
			offsets.Add(kadm.Offset{Topic: "orders", Partition: 0, LeaderEpoch: -1, Metadata: metadata})
			offsets.Add(kadm.Offset{Topic: "orders", Partition: 1, LeaderEpoch: -1, Metadata: metadata})
			if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), group, offsets); err != nil {
				t.Fatal(err)
			}
		}
		a, ctx := act.New(client), t.Context()
		reset := func(answer inspect.Answer[*act.Reset], _ error) []inspect.Problem { return answer.Warnings }
		removal := func(answer inspect.Answer[*act.Removal], _ error) []inspect.Problem { return answer.Warnings }
		for name, test := range map[string]struct {
			warnings []inspect.Problem
			want     bool
		}{
			"a renamed group":               {reset(a.PlanReset(ctx, "new", act.ToGroup("old"))), true},
			"a group with a higher token":   {reset(a.PlanReset(ctx, "older", act.ToGroup("old"))), false},
			"a source without tokens":       {reset(a.PlanReset(ctx, "new", act.ToGroup("plain"))), false},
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
