package scenarios

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// All records have the same Key. OrderKey reads a header, overwrites its argument, and panics for some records.
func TestOrderKeyKeepsTheOrderDespitePanics(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		const records, accounts = 400, 10
		panics := func(offset int64) bool { return offset%150 < 2 }
		kafka.CreateTopic("t", 1)
		var all []*kgo.Record
		for i := range records {
			all = append(all, &kgo.Record{Topic: "t", Key: []byte("k"), Headers: []kgo.RecordHeader{{Key: "account", Value: fmt.Append(nil, i%accounts)}}})
		}
		kafka.ProduceRecords(all...)

		var log capture.Log
		cfg := byKey(member.Config{OrderKey: func(r *kgo.Record) []byte {
			key, offset := r.Headers[0].Value, r.Offset
			r.Headers[0], r.Offset = kgo.RecordHeader{}, -1
			if panics(offset) {
				panic("no account")
			}
			return key
		}})
		cfg.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelError}))
		var mu sync.Mutex
		var handled [records]bool
		var running, most int
		m := kafka.Start(cfg, member.Each(func(_ context.Context, r *kgo.Record) error {
			mu.Lock()
			for before := range r.Offset {
				if ordered := before%accounts == r.Offset%accounts || panics(before) || panics(r.Offset); ordered && !handled[before] {
					t.Errorf("got offset %d, want it to wait for %d", r.Offset, before)
				}
			}
			if r.Headers[0].Key != "account" {
				t.Errorf("got headers %v, want the original ones", r.Headers)
			}
			if running++; r.Offset > 302 { // after the last panic
				most = max(most, running)
			}
			mu.Unlock()
			time.Sleep(time.Duration(1+r.Offset%7) * time.Millisecond)
			mu.Lock()
			defer mu.Unlock()
			handled[r.Offset] = true
			running--
			return nil
		}))
		m.WaitCommitted()
		if err := m.Stop(); err != nil || len(m.Handled()) != records || most != accounts {
			t.Errorf("got %d records, %d at once, and error %v; want %d, %d at once, and no error", len(m.Handled()), most, err, records, accounts)
		}
		if got := log.String(); strings.Count(got, "OrderKey panicked: no account") != 1 || !strings.Contains(got, "topic=t partition=0 offset=0") {
			t.Errorf("got the log %q, want one panic, at offset 0", got)
		}
	})
}

// While OrderKey hangs, other partitions continue, and Seek drops the records whose keys it is computing.
func TestOrderKeyRunsWithoutALock(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 2)
		for p := range int32(2) {
			kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: p}, &kgo.Record{Topic: "t", Partition: p}, &kgo.Record{Topic: "t", Partition: p})
		}
		release := make(chan struct{})
		var running sync.WaitGroup
		running.Add(2)
		m := kafka.Start(byKey(member.Config{OrderKey: func(r *kgo.Record) []byte {
			if r.Partition == 0 && r.Offset == 0 {
				<-release
			}
			if r.Offset < 2 {
				return []byte("k")
			}
			return nil
		}}), member.Each(func(_ context.Context, r *kgo.Record) error {
			if r.Partition == 0 { // with the keys of offsets 0 and 1, offset 2 would wait for 1
				running.Done()
				running.Wait()
			}
			return nil
		}))
		eventually(t, "partition 1 is handled", func() bool { return len(m.Handled()) == 3 })
		if err := m.Seek("t", 0, 1); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second) // until the records are fetched again
		close(release)
		m.WaitCommitted()
	})
}

func TestOrderKeyRequiresByKey(t *testing.T) {
	_, err := member.New(member.Config{OrderKey: func(*kgo.Record) []byte { return nil }})
	if want := "Config.OrderKey has no effect"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got error %v, want %q", err, want)
	}
}

func TestAWaitAfterAnOrderKeyPanicIsReported(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.ProduceRecords(&kgo.Record{Topic: "t", Value: []byte("a")}, &kgo.Record{Topic: "t"})
		cfg := byKey(member.Config{OrderKey: func(r *kgo.Record) []byte { return []byte{r.Value[0]} }})
		m := kafka.Start(cfg, member.Each(func(context.Context, *kgo.Record) error {
			time.Sleep(20 * time.Second)
			return nil
		}))
		m.WaitCommitted()
		if !slices.ContainsFunc(m.Events(), func(e member.Event) bool {
			return e.Kind == member.EventHeldUp && e.Offset == 0 && strings.Contains(e.Err.Error(), "OrderKey")
		}) {
			t.Error("got no EventHeldUp that names OrderKey, want one for offset 0")
		}
	})
}
