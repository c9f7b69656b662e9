package retry

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

func pendingRetry(group, source string) *kgo.Record {
	return &kgo.Record{Headers: memberbytes.Retry{Attempts: 2, Due: time.Now().UnixMilli(), Topic: source, Group: group}.Headers()}
}

// leaveBehind creates a topic with records in partition 1, and commits an offset for the group.
func (f *fixture) leaveBehind(topic string, partition int32, committed int64, records ...*kgo.Record) {
	f.t.Helper()
	f.create(nil, 2, topic)
	client := f.kafka.NewClient(f.t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for _, r := range records {
		r.Topic, r.Partition = topic, 1
	}
	if err := client.ProduceSync(f.t.Context(), records...).FirstErr(); err != nil {
		f.t.Fatal(err)
	}
	var offsets kadm.Offsets
	offsets.AddOffset(topic, partition, committed, -1)
	if err := kadm.NewClient(client).CommitAllOffsets(f.t.Context(), "g", offsets); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) startConsuming() {
	f.create(nil, 1, "t", first)
	cfg := oneDelay()
	cfg.Topics = cfg.Subscription()
	f.start(cfg, kgo.ConsumeTopics(cfg.Topics...))
}

func TestAdoptionNeedsPendingRetriesOfTheGroup(t *testing.T) {
	const sameDelay = "t.old-10000"
	for name, c := range map[string]struct {
		topic     string
		partition int32
		committed int64
		records   string // o: ours, g: another group's, s: another source's, p: without headers
		want      bool
	}{
		"another delay":              {"t-g-retry-5000", 1, 0, "o", true},
		"another suffix":             {sameDelay, 1, 0, "o", true},
		"Spring's name":              {"t-retry", 1, 0, "o", true},
		"a partition without commit": {sameDelay, 0, 0, "o", true},
		"shared with another group":  {sameDelay, 1, 0, "ggo", true},
		"a stray record":             {"t-g-retry-5000", 1, 0, "po", true},
		"nothing pending":            {sameDelay, 1, 1, "o", false},
		"only another group's":       {sameDelay, 1, 1, "og", false},
		"an unsubscribed source":     {sameDelay, 1, 0, "s", false},
		"an ordinary topic":          {"t-2", 1, 0, "po", false},
		"Spring's dead letters":      {"t-dlt", 1, 0, "o", false},
	} {
		runOnCluster(t, name, func(t *testing.T, f *fixture) {
			f.startConsuming()
			var records []*kgo.Record
			for _, kind := range c.records {
				records = append(records, map[rune]*kgo.Record{
					'o': pendingRetry("g", "t"), 'g': pendingRetry("other", "t"), 's': pendingRetry("g", "t.old"), 'p': {},
				}[kind])
			}
			f.leaveBehind(c.topic, c.partition, c.committed, records...)
			time.Sleep(checkInterval + turnInterval)
			if got := slices.Contains(f.client.GetConsumeTopics(), c.topic); got != c.want {
				t.Fatalf("got the topic consumed: %t, want %t", got, c.want)
			}
			if !c.want {
				fetches := f.kafka.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: c.topic, Observe: true, Count: -1})
				time.Sleep(2 * checkInterval)
				if fetches.Hits() > 0 {
					t.Errorf("got %d further fetches of the same records, want none", fetches.Hits())
				}
				return
			}
			partition := f.cfg.Lookup(c.topic).recordPartition(1)
			if got := f.Locate("t", partition); got != kgox.TP(c.topic, 1) {
				t.Errorf("located its record in %v, want %s", got, c.topic)
			}
			if got := f.cfg.Source(c.topic); got != "t" {
				t.Errorf("got the source %q, want t", got)
			}
		})
	}
}

func TestAdoptionRepeatsADeniedFetchRarely(t *testing.T) {
	onCluster(t, func(t *testing.T, f *fixture) {
		const topic = "t.old-5000"
		f.leaveBehind(topic, 1, 0, pendingRetry("g", "t"))
		denied := f.kafka.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: topic, Err: kerr.TopicAuthorizationFailed, Count: -1})
		f.startConsuming()
		time.Sleep(20 * time.Minute)
		if warnings := strings.Count(f.log.String(), "grant the principal READ"); warnings != 1 || denied.Hits() > 10 {
			t.Errorf("got %d warnings and %d fetches in 20 minutes, want 1 and at most 10", warnings, denied.Hits())
		}
		denied.Remove()
		time.Sleep(17 * time.Minute)
		if !slices.Contains(f.client.GetConsumeTopics(), topic) {
			t.Error("got the topic not consumed after READ was granted, want it consumed")
		}
	})
}
