package main

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"os"
	"reflect"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/examples/internal/checkpoint"
	"github.com/groupkit/groupkit/member"
)

func openCounter(dir string, k key, clusterID string) *counter {
	from := source{clusterID: func(context.Context) (string, error) { return clusterID, nil }}
	return newCounter(newJournal(dir, k, 0, 0), from, slog.New(slog.DiscardHandler))
}

func TestCounterStaysExactThroughATakeover(t *testing.T) {
	synctest.Test(t, takeOverACounter) // so that no pause makes Handle read the log
}

func takeOverACounter(t *testing.T) {
	ctx, dir := t.Context(), t.TempDir()
	open := func() *counter { return openCounter(dir, firstOrders, "east") }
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
	if err := owner.write(ctx, change{Keys: [][]byte{records[0].Key}, Next: 1}); err != nil {
		t.Fatal(err)
	}
	handle(owner, records[:2], nil) // a retry after a write whose result was lost
	if _, err := standby.Start(ctx, member.FencingToken{Number: 1}); err == nil {
		t.Error("Start accepted the owner's token, want a stale token")
	}
	start(standby, 2, 2)
	handle(owner, records[2:], errFenced)
	standby.handled = checkpoint.After(records[1]) // there is no log to read
	handle(standby, records[2:], nil)

	want := map[string]int64{"a": 2, "\xff": 1}
	for _, c := range []*counter{owner, standby, open()} {
		if err := c.Sync(ctx); err != nil || !maps.Equal(c.counts, want) {
			t.Errorf("got %v and the error %v, want %v", c.counts, err, want)
		}
	}
}

func TestCounterIgnoresAWriteThatLostItsLastByte(t *testing.T) {
	c := openCounter(t.TempDir(), firstOrders, "east")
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

func TestCounterReadsStoredJournals(t *testing.T) {
	const claim = "#\n" + `{"writer":"w","fence":1}` + "\n"
	for line, want := range map[string]checkpoint.Checkpoint{
		`{"writer":"w","keys":["YQ=="],"next":7}`:                  {Next: 7},
		`{"writer":"w","keys":["YQ=="],"next":7,"timestamp":1000}`: {Next: 7, Timestamp: new(int64(1000))},
	} {
		c := openCounter(t.TempDir(), firstOrders, "east")
		if err := os.WriteFile(c.journal.path, []byte(claim+"#\n"+line+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Start(t.Context(), member.FencingToken{Number: 2}); err != nil || !reflect.DeepEqual(c.handled, want) {
			t.Errorf("%s: got %+v and the error %v, want %+v", line, c.handled, err, want)
		}
		if err := c.Handle(t.Context(), []*kgo.Record{{Offset: 6}}); !errors.Is(err, checkpoint.ErrRewound) {
			t.Errorf("%s: Handle returned %v for offset 6, want ErrRewound", line, err)
		}
	}
}

func TestCounterTellsAMirrorFromARecreatedTopic(t *testing.T) {
	dir := t.TempDir()
	for i, step := range []struct {
		cluster string
		want    error
	}{{"east", nil}, {"west", checkpoint.ErrOtherCluster}, {"east", nil}} {
		c := openCounter(dir, key{firstOrders.Partition, [16]byte{byte(i)}}, step.cluster)
		if _, err := c.Start(t.Context(), member.FencingToken{Number: 1}); !errors.Is(err, step.want) {
			t.Errorf("topic %d in cluster %s: Start returned %v, want %v", i, step.cluster, err, step.want)
		}
	}
}
