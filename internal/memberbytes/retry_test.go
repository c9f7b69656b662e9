package memberbytes

import (
	"bytes"
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestBigIntegerMatchesJava(t *testing.T) {
	for n, want := range map[int64][]byte{
		0: {0}, 127: {127}, 128: {0, 128}, 255: {0, 255}, 256: {1, 0}, -1: {255}, -128: {128}, -129: {255, 127},
		1_700_000_000_123:   {0x01, 0x8b, 0xcf, 0xe5, 0x68, 0x7b},
		9223372036854775807: {127, 255, 255, 255, 255, 255, 255, 255},
	} {
		got := bigInteger(n)
		if !bytes.Equal(got, want) {
			t.Errorf("bigInteger(%d) = %v, want %v", n, got, want)
		}
		if read := number(got); read != max(n, -1) {
			t.Errorf("number(%v) = %d, want %d", got, read, max(n, -1))
		}
	}
}

func TestRetryHeadersRoundTrip(t *testing.T) {
	want := Retry{Attempts: 3, Due: 1_700_000_010_123, Time: 1_700_000_000_123, Topic: "orders", Partition: 7, Offset: 1 << 40, Group: "billing", Error: "down"}
	own := kgo.RecordHeader{Key: "trace", Value: []byte("1")}
	headers := append([]kgo.RecordHeader{own}, want.Headers()...)
	if got, ok := ReadRetry(headers); !ok || got != want {
		t.Errorf("got %+v, %v; want %+v", got, ok, want)
	}
	if due := DueOf(headers); due != want.Due {
		t.Errorf("DueOf() = %d, want %d", due, want.Due)
	}
	if left := WithoutRetry(headers); !reflect.DeepEqual(left, []kgo.RecordHeader{own}) {
		t.Errorf("WithoutRetry() = %v, want only the trace header", left)
	}
}

// Any producer can write these headers, and no value may stall a partition.
func FuzzReadRetry(f *testing.F) {
	for _, h := range (Retry{Attempts: 2, Topic: "t"}).Headers() {
		f.Add(h.Key, h.Value)
	}
	f.Add(retryPartition, bytes.Repeat([]byte{1}, 8))
	f.Add(retryAttempts, []byte{127, 255, 255, 255})
	f.Fuzz(func(t *testing.T, key string, value []byte) {
		r, _ := ReadRetry([]kgo.RecordHeader{{Key: key, Value: value}})
		if r.Attempts < 1 || r.Attempts > 1<<16 || r.Due < -1 || r.Time < -1 || r.Partition < -1 || r.Offset < -1 {
			t.Errorf("%s = %v: got %+v, want all fields in range", key, value, r)
		}
	})
}

func TestDueTime(t *testing.T) {
	now := time.UnixMilli(1_700_000_000_123)
	for name, c := range map[string]struct {
		topic string
		due   time.Time
		waits bool
	}{
		"in a retry topic":               {"orders-later", now.Add(time.Hour), true},
		"due already":                    {"orders-retry-0", now.Add(-time.Hour), true},
		"replayed to its original topic": {"orders", now.Add(time.Hour), false},
		"more than a month ahead":        {"orders-retry-0", now.Add(40 * 24 * time.Hour), false},
		"without a due time":             {"orders-retry-0", time.UnixMilli(-1), false},
	} {
		r := &kgo.Record{Topic: c.topic, Timestamp: now, Headers: Retry{Attempts: 2, Topic: "orders", Due: c.due.UnixMilli()}.Headers()}
		if got := DueTime(r); c.waits && !got.Equal(c.due) || !c.waits && !got.IsZero() {
			t.Errorf("%s: got %s, want waits = %v until %s", name, got, c.waits, c.due)
		}
	}
}

func TestNamedDelay(t *testing.T) {
	for topic, want := range map[string]time.Duration{
		"orders-billing-retry-10000": 10 * time.Second, "orders-retry-2000-1": 2 * time.Second, "orders-retry-9999999999": longestWait,
		"orders-retry": 0, "orders-10000": 0, "orders-retry-x": 0, "retry-1000-orders": 0,
	} {
		if got := NamedDelay(topic); got != want {
			t.Errorf("NamedDelay(%q) = %s, want %s", topic, got, want)
		}
	}
}
