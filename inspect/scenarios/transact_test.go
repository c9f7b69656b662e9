package scenarios

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestAGroupIsRelatedToTheGroupOfItsTransactions(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders"))
		client := newClient(t, fake)
		var offsets kadm.Offsets
		offsets.Add(kadm.Offset{Topic: "orders", LeaderEpoch: -1, Metadata: "m groupkit.owner=7"})
		groups := []string{"a", "b", "c", "d", "e", "f"} // some have another coordinator than their second group
		for _, group := range slices.Concat(groups, []string{"plain", "joined"}) {
			if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), group, offsets); err != nil {
				t.Fatal(err)
			}
		}
		joinGroup(t, fake, "joined.transact", 1)
		want := map[string]string{"plain": "<nil> <nil>", "joined": "<nil> <nil>", "joined.transact": "<nil> <nil>"}
		for _, group := range groups {
			if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), group+".transact", offsets); err != nil {
				t.Fatal(err)
			}
			want[group], want[group+".transact"] = group+".transact <nil>", "<nil> "+group
		}

		text := func(name *string) string {
			if name == nil {
				return "<nil>"
			}
			return *name
		}
		in := inspect.New(client)
		all, _ := in.DescribeGroups(t.Context(), inspect.GroupDetails{})
		described := all.Data
		if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), "flink.transact", offsets); err != nil {
			t.Fatal(err)
		}
		all, _ = in.DescribeGroups(t.Context(), inspect.GroupDetails{})
		if !slices.ContainsFunc(all.Data, func(g inspect.Group) bool { return g.Group == "flink.transact" && g.TransactOf == nil }) {
			t.Error("got TransactOf for flink.transact, want none without the group flink")
		}
		for group := range want {
			named, _ := in.DescribeGroups(t.Context(), inspect.GroupDetails{Lag: true}, group)
			described = append(described, named.Data...)
		}
		if len(described) != 2*len(want) {
			t.Errorf("got %d descriptions, want %d", len(described), 2*len(want))
		}
		for _, g := range described {
			if got := fmt.Sprint(text(g.TransactGroup), " ", text(g.TransactOf)); got != want[g.Group] {
				t.Errorf("%s: got TransactGroup and TransactOf %s, want %s", g.Group, got, want[g.Group])
			}
		}
	})
}
