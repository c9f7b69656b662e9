package handling

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Most clients have no hooks, so this case must not allocate.
func TestRecordsWithoutAContextAreNotCopied(t *testing.T) {
	records := []*kgo.Record{{}, {}}
	if n := testing.AllocsPerRun(10, func() {
		if lent := Lend(t.Context(), records); &lent[0] != &records[0] {
			t.Error("got a new slice, want the original")
		}
	}); n > 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}

func TestOnlyRecordsWithAContextAreCopied(t *testing.T) {
	ctx := context.WithValue(t.Context(), Key{}, &Call{})
	earlier := Lend(context.WithValue(t.Context(), Key{}, &Call{}), []*kgo.Record{{Context: context.Background()}})[0]
	records := []*kgo.Record{{Offset: 1}, {Offset: 2, Context: context.Background()}, earlier}
	lent := Lend(ctx, records)
	if lent[0] != records[0] || lent[1] == records[1] || lent[1].Offset != 2 || records[1].Context != context.Background() {
		t.Errorf("got %v, want only the records with a context copied, and the originals unchanged", lent)
	}
	for _, r := range lent[1:] {
		if Of(r.Context) != Of(ctx) {
			t.Error("a record's context has another call, want the current one")
		}
	}
}
