package main

import (
	"errors"
	"log/slog"
	"maps"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

func TestCounterStaysExactThroughATakeover(t *testing.T) {
	ctx, dir := t.Context(), t.TempDir()
	open := func() *counter { return newCounter(newJournal(dir, firstOrders, 0, 0), slog.New(slog.DiscardHandler)) }
	start := func(c *counter, fence, want int64) {
		t.Helper()
		if got, err := c.Start(ctx, member.FencingToken{Number: fence}); got != want || err != nil {
			t.Fatalf("Start returned %d and %v, want %d and nil", got, err, want)
		}
	}
	handle := func(c *counter, records []*kgo.Record, want error) {
		t.Helper()
		if err := c.Handle(ctx, records); !errors.Is(err, want) {
			t.Fatalf("Handle returned %v, want %v", err, want)
		}
	}
	records := []*kgo.Record{{Offset: 0, Key: []byte("a")}, {Offset: 1, Key: []byte("\xff")}, {Offset: 2, Key: []byte("a")}}
	owner, standby := open(), open()
	if err := os.WriteFile(owner.journal.path, []byte(`{"writer":"crashed","fen`), 0o600); err != nil {
		t.Fatal(err)
	}

	start(owner, 1, member.Committed)
	handle(owner, records[:1], nil)
	handle(owner, records[:2], nil) // a retry after a write whose result was lost
	if _, err := standby.Start(ctx, member.FencingToken{Number: 1}); err == nil {
		t.Error("Start accepted the owner's token, want a stale token")
	}
	start(standby, 2, 2)
	handle(owner, records[2:], errFenced)
	handle(standby, records[2:], nil)

	want := map[string]int64{"a": 2, "\xff": 1}
	for _, c := range []*counter{owner, standby, open()} {
		if err := c.Sync(ctx); err != nil || !maps.Equal(c.counts, want) {
			t.Errorf("got %v and the error %v, want %v", c.counts, err, want)
		}
	}
}

func TestCounterIgnoresAWriteThatLostItsLastByte(t *testing.T) {
	c := newCounter(newJournal(t.TempDir(), firstOrders, 0, 0), slog.New(slog.DiscardHandler))
	if _, err := c.Start(t.Context(), member.FencingToken{Number: 1}); err != nil {
		t.Fatal(err)
	}
	record := &kgo.Record{Key: []byte("a")}
	if err := c.journal.append(t.Context(), change{Writer: c.writer, Keys: [][]byte{record.Key}, Next: 1}); err != nil {
		t.Fatal(err)
	}
	file, err := os.Stat(c.journal.path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(c.journal.path, file.Size()-1); err != nil {
		t.Fatal(err)
	}
	if err := c.Handle(t.Context(), []*kgo.Record{record}); err != nil || c.total != 1 {
		t.Errorf("the retry returned %v with a total of %d, want nil and 1", err, c.total)
	}
}
