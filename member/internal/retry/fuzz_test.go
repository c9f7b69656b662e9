package retry

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// Only a name with the group's suffix is a retry topic, and its delay is within the limits.
func FuzzTopicName(f *testing.F) {
	f.Add("orders-g-retry-10000")
	f.Add("orders-g-retry-0-1")
	f.Add("orders")
	c := &Config{Group: "g", Topics: []string{"orders"}, Delays: []time.Duration{10 * time.Second}}
	f.Fuzz(func(t *testing.T, name string) {
		if got := memberbytes.NamedDelay(name); got < 0 {
			t.Errorf("got the named delay %v, want 0 or more", got)
		}
		got := c.Lookup(name)
		if got != nil && (!strings.HasPrefix(name, "orders-g-retry") || got.Source != "orders" || got.delay <= 0 || got.delay > maxDelay) {
			t.Errorf("got %+v, want nil, or a retry topic of orders with a delay of up to %v", got, maxDelay)
		}
	})
}

// Whatever replaces a header, a record blocks its partition for a bounded time, and is never taken for a record
// of an unrelated topic or of a real partition of its source.
func FuzzRetryRecord(f *testing.F) {
	c := &Config{Group: "g", Topics: []string{"orders"}, Delays: []time.Duration{10 * time.Second}}
	topic, now := c.topic("orders", c.Delays[0]), time.UnixMilli(1_700_000_000_000)
	valid := memberbytes.Retry{Attempts: 2, Due: now.UnixMilli() + 10_000, Time: now.UnixMilli(), Topic: "orders", Partition: 3, Offset: 70, Group: "g"}
	for _, h := range valid.Headers() {
		f.Add(h.Key, h.Value, now.UnixMilli())
	}
	f.Fuzz(func(t *testing.T, key string, value []byte, written int64) {
		r := &kgo.Record{Topic: topic.Name, Partition: 1, Timestamp: time.UnixMilli(written), Headers: append(valid.Headers(), kgo.RecordHeader{Key: key, Value: value})}
		topic.Restore(&kgo.FetchPartition{Records: []*kgo.Record{r}}, new(Arrivals))
		if restored := r.Topic == "orders" && r.Partition < 0; !restored && (r.Topic != topic.Name || r.Partition != 1) {
			t.Errorf("got %s[%d], want it unchanged or a negative partition of orders", r.Topic, r.Partition)
		}
		if got, most := topic.Until(r, now), topic.delay+maxClockSkew; got > most {
			t.Errorf("got a wait of %v, want at most %v", got, most)
		}
		if next, ok := c.Next(r); ok && next != topic {
			t.Errorf("got the next topic %+v, want none or %+v", next, topic)
		}
		if name, _, offset := Origin(r); name != r.Topic || offset < 0 {
			t.Errorf("got the origin %s at offset %d, want %s and no negative offset", name, offset, r.Topic)
		}
	})
}
