package retry

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

func TestRestoreFollowsATopicThatAMirrorHasRenamed(t *testing.T) {
	for name, c := range map[string]struct{ written, source string }{
		"added prefix":      {"orders", "a.orders"},
		"stacked prefixes":  {"a.orders", "b.a.orders"},
		"stripped prefix":   {"a.orders", "orders"},
		"replaced prefix":   {"a.orders", "b.orders"},
		"another separator": {"orders", "a_orders"},
	} {
		cfg := &Config{Group: "g", Topics: []string{c.source}, Delays: []time.Duration{time.Second, time.Minute}}
		topic := cfg.topic(c.source, time.Second)
		header := memberbytes.Retry{Attempts: 2, Time: 5, Topic: c.written, Partition: 3, Offset: 7, Group: "g"}
		r := &kgo.Record{Topic: topic.Name, Timestamp: time.UnixMilli(9), Headers: header.Headers()}
		topic.Restore(&kgo.FetchPartition{Records: []*kgo.Record{r}}, new(Arrivals))

		if r.Topic != c.source || r.Timestamp.UnixMilli() != 5 {
			t.Errorf("%s: got the topic %q at %d, want %q at 5", name, r.Topic, r.Timestamp.UnixMilli(), c.source)
		}
		if next, _ := cfg.Next(r); next != cfg.topic(c.source, time.Minute) {
			t.Errorf("%s: got the next topic %q, want that of the second delay", name, next.Name)
		}
		// The offset belongs to the other cluster's log, and could equal that of another record of the source.
		if got, partition, offset := Origin(r); got != c.written || partition != 3 || offset != 7 {
			t.Errorf("%s: got the origin %s[%d] %d, want %s[3] 7", name, got, partition, offset, c.written)
		}
	}
}
