package frameworks

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/deadletters"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/xtime"
)

// TestDeadLettersOfOtherPrograms has Spring Kafka, Kafka Streams and Kafka Connect dead-letter records,
// replays them, and finds them again after they fail a second time. GROUPKIT_DOCS=1 saves their headers
// as the test data of package deadletters.
func TestDeadLettersOfOtherPrograms(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	buildJavaApp(t, "writers")
	c := cluster.Shared(t)
	client, prefix := harness.NewClient(t, c), harness.UniqueName(t, "app")+"-"
	var topics []string
	for _, name := range strings.Fields(`parcels parcels-dlt shipping.replay shipping.replay-dlt clicks clicks-dlq rows rows-dlq
		orders orders-retry orders-dlt billing.replay billing.replay-retry billing.replay-dlt`) {
		topics = append(topics, prefix+name)
	}
	created, err := kadm.NewClient(client).CreateTopics(t.Context(), 1, -1, nil, topics...)
	if err = cmp.Or(err, created.Error(), c.WaitTopics(t.Context(), topics...)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = kadm.NewClient(client).DeleteTopics(context.Background(), topics...) })

	spring := []string{"k=plain", "k=nested", "k=null", "k=garbage", "garbage=plain"}
	programs := []struct {
		name, topic string
		dead, again string // the dead-letter topics of the first and the second failure
		records     []string
		toOrigin    bool
		replayable  int
	}{
		{"spring", "parcels", "parcels-dlt", "shipping.replay-dlt", spring, false, 5},
		{"spring-retryable", "orders", "orders-dlt", "billing.replay-dlt", spring, false, 5},
		{"streams", "clicks", "clicks-dlq", "clicks-dlq", append(spring[:4:4], "k=punctuate"), true, 4},
		{"connect", "rows", "rows-dlq", "rows-dlq", []string{`k={"id":"plain"}`, `k={"id":"nested"}`, `k={"id":"null"}`, "k=garbage", "k=7"}, true, 5},
	}
	produced := time.Now().Add(-time.Hour).Truncate(time.Millisecond)
	for _, p := range programs {
		for _, record := range p.records {
			key, value, _ := strings.Cut(record, "=")
			r := &kgo.Record{Topic: prefix + p.topic, Key: []byte(key), Value: []byte(value), Timestamp: produced, Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte("abc")}}}
			if err := client.ProduceSync(t.Context(), r).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	defer startJavaApp(t, "writers", "Writers", "-Dbrokers="+strings.Join(c.Seeds(), ","), "-Dprefix="+prefix, "-Ddirectory="+t.TempDir())()

	// await returns n records of a topic, sorted by original offset.
	await := func(topic string, filter deadletters.Filter, n int) (letters []deadletters.Record) {
		harness.Eventually(t, fmt.Sprintf("%s has %d matching records", topic, n), func() (bool, string) {
			xtime.Sleep(t.Context(), 300*time.Millisecond)
			found, err := deadletters.In(client, prefix+topic).Find(t.Context(), filter, 100)
			if found.Data != nil {
				letters = found.Data.Letters
			}
			return len(letters) == n, fmt.Sprint(len(letters), err, found.Errors)
		})
		slices.SortFunc(letters, func(a, b deadletters.Record) int { return cmp.Compare(originalOffset(a), originalOffset(b)) })
		return letters
	}
	first := map[string][]deadletters.Record{}
	for _, p := range programs {
		first[p.name] = await(p.dead, deadletters.Filter{}, len(p.records))
		if os.Getenv("GROUPKIT_DOCS") == "1" {
			saveHeaders(t, p.name, prefix, first[p.name])
		}
		dead := deadletters.In(client, prefix+p.dead)
		if counts, err := dead.Count(t.Context(), deadletters.Filter{}); err != nil || counts.Data.Letters != int64(len(p.records)) {
			t.Errorf("%s: got counts %+v and error %v, want %d dead-letter records", p.name, counts.Data, err, len(p.records))
		}
		replay, err := dead.PlanReplay(t.Context(), deadletters.Request{ToOrigin: p.toOrigin})
		if err == nil {
			replay, err = dead.Replay(t.Context(), replay, 0)
		}
		if err != nil || replay.Data.Sent != int64(p.replayable) {
			t.Fatalf("%s: got replay %+v with errors %v and %v, want %d records sent", p.name, replay.Data, replay.Errors, err, p.replayable)
		}
	}
	for _, p := range programs {
		for i, again := range await(p.again, deadletters.Filter{MinReplays: 1}, p.replayable) {
			for _, l := range []deadletters.Record{first[p.name][i], again} {
				record := string(l.Record.Key) + "=" + string(l.Record.Value)
				if record != p.records[i] || originalOffset(l) != int64(i) || l.Origin.Topic != prefix+p.topic || l.Origin.Time == nil || !l.Origin.Time.Equal(produced) {
					t.Errorf("%s, after %d replays: got %s from %+v, want %s from offset %d of %s at %v", p.name, l.Replays, record, l.Origin, p.records[i], i, p.topic, produced)
				}
				if own := l.Headers(); len(own) != 1 || own[0].Key != "trace" || l.Error == nil || !strings.Contains(l.StackTrace(), *l.Error) {
					t.Errorf("%s, after %d replays: got headers %q and stack trace %q, want only trace, and an error from the stack trace", p.name, l.Replays, own, l.StackTrace())
				}
			}
		}
	}
}

func originalOffset(l deadletters.Record) int64 {
	if l.Origin == nil || l.Origin.Offset == nil {
		return math.MaxInt64
	}
	return *l.Origin.Offset
}

// saveHeaders writes a block of lines for each record, without the prefix of this run's names.
func saveHeaders(t *testing.T, name, prefix string, letters []deadletters.Record) {
	t.Helper()
	var blocks []string
	for _, l := range letters {
		var block strings.Builder
		for _, h := range l.Record.Headers {
			value := "null"
			if h.Value != nil {
				value = fmt.Sprintf("%q", strings.ReplaceAll(string(h.Value), prefix, ""))
			}
			fmt.Fprintf(&block, "%q %s\n", h.Key, value)
		}
		blocks = append(blocks, block.String())
	}
	if err := os.WriteFile("../../../inspect/deadletters/testdata/"+name+".txt", []byte(strings.Join(blocks, "\n")), 0o644); err != nil {
		t.Fatal(err)
	}
}
