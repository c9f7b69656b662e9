package retry

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

var written = time.UnixMilli(1_700_000_000_123)

// original returns the record at offset 1500 of t[3].
func original() *kgo.Record {
	return &kgo.Record{Topic: "t", Partition: 3, Offset: 1500, Timestamp: written, Key: []byte("k"), Value: []byte("v"), Headers: []kgo.RecordHeader{{Key: "own", Value: []byte("1")}}}
}

// replayOf returns the headers with which groupctl replays the original record to a topic.
func replayOf(to string) memberbytes.Replay {
	return memberbytes.Replay{Count: 1, To: to, Topic: "t", Partition: 3, Offset: 1500, Time: written.UnixMilli()}
}

// retried returns r as it is consumed from offset 7 of a retry topic's partition.
func retried(r *kgo.Record, in *Topic, partition int32) *kgo.Record {
	r = retryRecord(r, *in, "bad")
	r.Partition = partition
	r.Offset = 7
	r.Timestamp = time.Now()
	in.Restore(&kgo.FetchPartition{Records: []*kgo.Record{r}}, new(Arrivals))
	return r
}

func headersOf(r *kgo.Record) (all []string) {
	for _, h := range r.Headers {
		all = append(all, h.Key+"="+string(h.Value))
	}
	return all
}

func originOf(r *kgo.Record) string {
	topic, partition, offset := Origin(r)
	return fmt.Sprintf("%s[%d] %d", topic, partition, offset)
}

func TestARecordKeepsItsOriginThroughEachRetryTopicAndIntoTheDeadLetterTopic(t *testing.T) {
	replayed := &kgo.Record{Topic: "g.replay", Key: []byte("k"), Value: []byte("v"), Headers: append(original().Headers, replayOf("g.replay").Headers()...)}
	RestoreReplayed([]*kgo.Record{replayed})
	copied := original() // by a handler in another group, after its last retry
	copied.Headers = append(copied.Headers, memberbytes.Retry{Attempts: 3, Topic: "u", Group: "other"}.Headers()...)

	cfg := twoDelays()
	for name, c := range map[string]struct {
		r    *kgo.Record
		kept []string // headers
	}{
		"new":                   {original(), []string{"own=1"}},
		"replayed":              {replayed, headersOf(replayed)},
		"foreign retry headers": {copied, []string{"own=1"}},
	} {
		r := c.r
		var passed []string
		for to, ok := cfg.Next(r); ok && len(passed) < 5; to, ok = cfg.Next(r) {
			r, passed = retried(r, &to, 0), append(passed, to.Name)
			if r.Topic != "t" || r.Partition >= 0 || !r.Timestamp.Equal(written) || originOf(r) != "t[3] 1500" || to.IsForeign(r) {
				t.Errorf("%s: got %+v of %s from %s, want the group's own record with the original topic, timestamp and origin, and a negative partition", name, r, originOf(r), to.Name)
			}
		}
		wantStrings(t, name+": retry topics", passed, first, second)
		dead := cfg.deadLetterRecord(r, 3, "bad")
		wantStrings(t, name+": topic, key and value", []string{dead.Topic, string(dead.Key), string(dead.Value)}, "dead", "k", "v")
		wantStrings(t, name+": headers", headersOf(dead), append(c.kept, "groupkit.dead-letter.topic=t", "groupkit.dead-letter.partition=3", "groupkit.dead-letter.offset=1500",
			"groupkit.dead-letter.error=bad", "groupkit.dead-letter.group=g", "groupkit.dead-letter.attempts=3", "groupkit.dead-letter.time=1700000000123")...)
	}
}

func TestARecordThatNoSubscribedSourceExplainsIsNotRetried(t *testing.T) {
	cfg := twoDelays()
	cfg.Topics = append(cfg.Topics, first, "g.replay")
	for _, topic := range []string{"u", first, "g.replay"} {
		if to, ok := cfg.Next(&kgo.Record{Topic: topic}); ok {
			t.Errorf("a record of %s: got the retry topic %s, want none", topic, to.Name)
		}
	}
}

func TestTheErrorHeaderIsShortAndValid(t *testing.T) {
	if got, want := errorText(errors.New(strings.Repeat("€", 1000))), strings.Repeat("€", 1024/3); got != want {
		t.Errorf("got %q, want the whole characters of the first KiB", got)
	}
}

func TestARecordIsNeverDueBeforeItsDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to := twoDelays().Lookup(first)
		for range 4 { // the header has whole milliseconds
			if got := to.Until(retried(original(), to, 0), time.Now()); got < to.delay || got >= to.delay+time.Millisecond {
				t.Errorf("at %s: got a wait of %s, want %s and less than a millisecond", time.Now(), got, to.delay)
			}
			time.Sleep(300 * time.Microsecond)
		}
	})
}

// A wait delays all later records of the partition, so a wrong clock or header must not extend it.
func TestTheWaitOfARecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay, ahead = 10 * time.Second, 3 * time.Hour
		topic, now := twoDelays().Lookup(first), time.Now()
		for name, c := range map[string]struct {
			timestamp, due time.Duration // from now
			logAppendTime  bool
			want           time.Duration
		}{
			"written earlier":              {-time.Second, delay - time.Second, false, delay - time.Second},
			"overdue":                      {-time.Hour, delay - time.Hour, false, delay - time.Hour},
			"writer's clock ahead":         {ahead, ahead + delay, false, delay},
			"the same, with LogAppendTime": {0, ahead + delay, true, delay},
			"broker's clock ahead":         {ahead, delay, true, delay},
			"longer delay than the name's": {0, day + delay, false, day + delay},
			"implausible":                  {0, day + delay + time.Millisecond, false, 0},
		} {
			r := &kgo.Record{Topic: first, Timestamp: now.Add(c.timestamp), Headers: memberbytes.Retry{Topic: "t", Due: now.Add(c.due).UnixMilli()}.Headers()}
			if c.logAppendTime {
				r.Attrs = kgo.NewRecordAttrs(kgo.RecordAttrsOpts{TimestampType: 1})
			}
			topic.Restore(&kgo.FetchPartition{Records: []*kgo.Record{r}}, new(Arrivals))
			if topic.Until(r, now) != c.want {
				t.Errorf("%s: got %s, want %s", name, topic.Until(r, now), c.want)
			}
		}
		long := twoDelays().topic("t", 2*day)
		if got := long.Until(retried(original(), &long, 0), now); got != 2*day {
			t.Errorf("a delay of two days: got %s, want 48h", got)
		}
		if got := topic.Until(&kgo.Record{}, now); got != 0 {
			t.Errorf("without headers: got %s, want 0", got)
		}
	})
}

// The buffer holds one record at a time, and the writer's clock is ahead.
func TestDelaysDoNotAddUpInABacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 10 * time.Second
		topic, written := twoDelays().Lookup(first), time.Now().Add(3*time.Hour)
		var known Arrivals
		for _, fetch := range []struct {
			offset, end int64
			want        time.Duration
		}{{0, 3, delay}, {1, 3, 0}, {2, 4, 0}, {3, 9, delay}, {4, 5, delay}} { // the last is after a truncation
			r := &kgo.Record{Offset: fetch.offset, Timestamp: written, Headers: memberbytes.Retry{Topic: "t", Due: written.Add(delay).UnixMilli()}.Headers()}
			topic.Restore(&kgo.FetchPartition{HighWatermark: fetch.end, Records: []*kgo.Record{r}}, &known)
			if got := topic.Until(r, time.Now()); got != fetch.want {
				t.Errorf("offset %d: got a wait of %s, want %s", r.Offset, got, fetch.want)
			}
			time.Sleep(fetch.want)
		}
	})
}

func TestOnlyARecordThatNamesAnotherGroupIsForeign(t *testing.T) {
	for group, want := range map[string]bool{"g": false, "": false, "other": true} {
		if got := twoDelays().Lookup(first).IsForeign(&kgo.Record{Headers: memberbytes.Retry{Topic: "t", Group: group}.Headers()}); got != want {
			t.Errorf("group %q: got %t, want %t", group, got, want)
		}
	}
}

// Each record is at offset 7 of partition 1, with the timestamp 9. Programs store offsets by the restored
// partition, so its number must not change.
func TestRestoreAndOrigin(t *testing.T) {
	retry := func(topic string, partition int32, offset, time int64) []kgo.RecordHeader {
		return memberbytes.Retry{Topic: topic, Partition: partition, Offset: offset, Time: time}.Headers()
	}
	replay := func(to string, partition int32, offset, time int64) []kgo.RecordHeader {
		return memberbytes.Replay{Count: 1, To: to, Topic: "t", Partition: partition, Offset: offset, Time: time}.Headers()
	}
	for name, c := range map[string]struct {
		topic   string
		headers []kgo.RecordHeader
		want    string
	}{
		"retried":                    {first, retry("t", 0, 0, 0), "t[-1825374210] at 0, of t[0] 0"},
		"retried, unknown partition": {first, retry("t", -1, 5, -1), "t[-1825374210] at 9, of t[-1825374210] 7"},
		"retried, unknown offset":    {first, retry("t", 3, -1, -1), "t[-1825374210] at 9, of t[-1825374210] 7"},
		"retried from another topic": {first, retry("u", 3, 5, 2), first + "[1] at 9, of " + first + "[1] 7"},
		"in a retry topic by hand":   {first, nil, first + "[1] at 9, of " + first + "[1] 7"},
		"output with retry headers":  {"results", retry("t", 3, 5, 2), "results[1] at 9, of results[1] 7"},

		"replayed":                    {"g.replay", replay("g.replay", 0, 0, 0), "t[-2] at 0, of t[0] 0"},
		"replayed, unknown partition": {"g.replay", replay("g.replay", -1, 5, -1), "t[-2] at 9, of t[-2] 7"},
		"replayed, unknown offset":    {"g.replay", replay("g.replay", 3, -1, -1), "t[-2] at 9, of t[-2] 7"},
		"replayed elsewhere":          {"g.replay", replay("other", 3, 5, 2), "g.replay[1] at 9, of g.replay[1] 7"},
		"in the replay topic by hand": {"g.replay", nil, "g.replay[1] at 9, of g.replay[1] 7"},
		"replayed to its source":      {"t", replay("t", 3, 5, 2), "t[1] at 9, of t[3] 5"},
		"output with replay headers":  {"results", replay("t", 3, 5, 2), "results[1] at 9, of results[1] 7"},
	} {
		r := &kgo.Record{Topic: c.topic, Partition: 1, Offset: 7, Timestamp: time.UnixMilli(9), Headers: c.headers}
		switch c.topic {
		case first:
			twoDelays().Lookup(first).Restore(&kgo.FetchPartition{Records: []*kgo.Record{r}}, new(Arrivals))
		case "g.replay":
			RestoreReplayed([]*kgo.Record{r})
		}
		if got := fmt.Sprintf("%s[%d] at %d, of %s", r.Topic, r.Partition, r.Timestamp.UnixMilli(), originOf(r)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
	if got := originOf(&kgo.Record{Topic: "t", Headers: replayOf("g.replay").Headers()}); got != "t[0] 0" {
		t.Errorf("output to the source topic with replay headers: got %s, want t[0] 0", got)
	}
}

// Pause and Seek accept a record's Topic and Partition, and must not affect another partition.
func TestLocateFindsThePartitionThatARecordWasConsumedFrom(t *testing.T) {
	w := &Writer{cfg: *twoDelays(), former: []string{"t-g-retry-5000"}}
	w.cfg.Topics = []string{"t", "u"}
	w.cfg.Topics = w.cfg.Subscription()
	for _, topic := range slices.Concat(w.cfg.Topics, w.former) {
		for _, partition := range []int32{0, 3, 65535} {
			r := &kgo.Record{Topic: topic, Partition: partition, Headers: replayOf("g.replay").Headers()}
			if in := w.cfg.Lookup(topic); in != nil {
				r = retried(&kgo.Record{Topic: in.Source}, in, partition)
			}
			RestoreReplayed([]*kgo.Record{r})
			if got, want := w.Locate(r.Topic, r.Partition), kgox.TP(topic, partition); got != want {
				t.Errorf("%s[%d]: got %v, want %v", r.Topic, r.Partition, got, want)
			}
		}
	}
}
