package deadletters_test

import (
	"encoding/binary"
	"encoding/json"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/deadletters"
)

// letterWith returns a record with headers from alternating keys and values.
func letterWith(headers ...string) *kgo.Record {
	r := &kgo.Record{Partition: 2, Offset: 7, Timestamp: time.UnixMilli(1_800_000_000_000)}
	for i := 0; i < len(headers); i += 2 {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: headers[i], Value: []byte(headers[i+1])})
	}
	return r
}

// oldDeadLetter holds the headers that the first release wrote.
var oldDeadLetter = []string{
	"own", "1",
	"groupkit.dead-letter.topic", "orders", "groupkit.dead-letter.partition", "3",
	"groupkit.dead-letter.offset", "1500", "groupkit.dead-letter.error", "no such customer",
}

var newDeadLetter = append(oldDeadLetter[:len(oldDeadLetter):len(oldDeadLetter)],
	"groupkit.dead-letter.group", "billing", "groupkit.dead-letter.attempts", "5", "groupkit.dead-letter.time", "1700000000123")

func big(n uint64, size int) string {
	all := binary.BigEndian.AppendUint64(nil, n)
	return string(all[8-size:])
}

var springDeadLetter = []string{
	"kafka_dlt-exception-fqcn", "org.springframework.kafka.listener.ListenerExecutionFailedException",
	"kafka_dlt-exception-cause-fqcn", "java.lang.IllegalStateException",
	"kafka_dlt-exception-message", "Listener failed; no such customer", "kafka_dlt-exception-stacktrace", "…",
	"kafka_dlt-original-topic", "orders", "kafka_dlt-original-partition", big(3, 4), "kafka_dlt-original-offset", big(1500, 8),
	"kafka_dlt-original-timestamp", big(1_700_000_000_123, 8), "kafka_dlt-original-timestamp-type", "CreateTime",
	"kafka_dlt-original-consumer-group", "billing",
}

func TestRead(t *testing.T) {
	with := func(headers []string, more ...string) []string {
		return append(headers[:len(headers):len(headers)], more...)
	}
	replayed := []string{"groupkit.replay.count", "2", "groupkit.replay.topic", "orders", "groupkit.replay.partition", "3", "groupkit.replay.offset", "1500", "groupkit.replay.time", "1700000000123"}
	const place = `"partition":2,"offset":7,"written":"2027-01-15T08:00:00Z",`
	const origin = `"origin":{"topic":"orders","partition":3,"offset":1500,"time":"2023-11-14T22:13:20.123Z"},`
	for name, test := range map[string]struct {
		headers []string
		want    string
	}{
		"the first release": {oldDeadLetter, `"origin":{"topic":"orders","partition":3,"offset":1500,"time":null},"group":null,"attempts":null,"error":"no such customer","replays":0`},
		"current release":   {newDeadLetter, origin + `"group":"billing","attempts":5,"error":"no such customer","replays":0`},
		"Spring":            {springDeadLetter, origin + `"group":"billing","attempts":null,"error":"java.lang.IllegalStateException: no such customer","replays":0`},
		"Spring, by a key that does not decode": {[]string{"kafka_dlt-key-exception-fqcn", "DeserializationException", "kafka_dlt-key-exception-message", "failed", "kafka_dlt-original-topic", "orders"},
			`"origin":{"topic":"orders","partition":null,"offset":null,"time":null},"group":null,"attempts":null,"error":"DeserializationException: failed","replays":0`},
		"current release, then the first release": {with(newDeadLetter, oldDeadLetter...), `"origin":{"topic":"orders","partition":3,"offset":1500,"time":null},"group":null,"attempts":null,"error":"no such customer","replays":0`},
		"Spring, then current release":            {with(springDeadLetter, newDeadLetter...), origin + `"group":"billing","attempts":5,"error":"no such customer","replays":0`},
		"current release, then Spring":            {with(newDeadLetter, springDeadLetter...), origin + `"group":"billing","attempts":null,"error":"java.lang.IllegalStateException: no such customer","replays":0`},
		"Connect, then current release":           {with([]string{"__connect.errors.topic", "rows", "__connect.errors.connector.name", "archive"}, newDeadLetter...), origin + `"group":"billing","attempts":5,"error":"no such customer","replays":0`},
		"a cycle of causes, on Windows": {[]string{"__streams.errors.exception", "A", "__streams.errors.stacktrace", "A\r\n\tat f\r\nCaused by: B: b\r\n\tSuppressed: C\r\n\tCaused by: D\r\nCaused by: [CIRCULAR REFERENCE: A]\r\n"},
			`"origin":null,"group":null,"attempts":null,"error":"B: b","replays":0`},
		"without headers": {nil, `"origin":null,"group":null,"attempts":null,"error":null,"replays":0`},
		"invalid numbers": {[]string{"kafka_dlt-original-topic", "orders", "kafka_dlt-original-partition", "3", "kafka_dlt-original-offset", big(1<<63, 8), "kafka_dlt-original-timestamp", big(1<<62, 8)},
			`"origin":{"topic":"orders","partition":null,"offset":null,"time":null},"group":null,"attempts":null,"error":null,"replays":0`},
		"replayed, by a member that restores the topic": {with(replayed, with(newDeadLetter, "groupkit.replay.to", "billing.replay")...), origin + `"group":"billing","attempts":5,"error":"no such customer","replays":2`},
		"replayed, by another client": {with(replayed, "groupkit.replay.to", "billing.replay", "kafka_dlt-original-topic", "billing.replay", "kafka_dlt-original-partition", big(0, 4)),
			origin + `"group":null,"attempts":null,"error":null,"replays":2`},
		"replayed to its topic": {with(replayed, "groupkit.replay.to", "orders", "kafka_dlt-original-topic", "orders", "kafka_dlt-original-partition", big(1, 4)),
			origin + `"group":null,"attempts":null,"error":null,"replays":2`},
		"made from a record that was replayed": {with(replayed, "groupkit.replay.to", "billing.replay", "kafka_dlt-original-topic", "invoices"),
			`"origin":{"topic":"invoices","partition":null,"offset":null,"time":null},"group":null,"attempts":null,"error":null,"replays":0`},
	} {
		got, err := json.Marshal(deadletters.Read(letterWith(test.headers...)))
		if err != nil || string(got) != "{"+place+test.want+"}" {
			t.Errorf("%s: %v, got\n%s, want\n{%s%s}", name, err, got, place, test.want)
		}
	}
}

func TestHeadersOfARecord(t *testing.T) {
	record := deadletters.Read(letterWith(append(newDeadLetter[:len(newDeadLetter):len(newDeadLetter)], springDeadLetter...)...))
	if own := record.Headers(); len(own) != 1 || own[0].Key != "own" {
		t.Errorf("got original headers %v, want only own", own)
	}
}

// A group that consumes Connect's dead-letter topic needs those headers again after a replay.
func TestHeadersOfAnEarlierConnectFailureAreKept(t *testing.T) {
	record := deadletters.Read(letterWith(append([]string{"__connect.errors.topic", "rows"}, newDeadLetter...)...))
	if own := record.Headers(); len(own) != 2 || own[0].Key != "__connect.errors.topic" {
		t.Errorf("got original headers %v, want Connect's and own", own)
	}
}

func FuzzRead(f *testing.F) {
	f.Add("__streams.errors.exception", "A", "__streams.errors.stacktrace", "A\nCaused by: B: \xff 17\n\tat f")
	f.Add("kafka_original-topic", "orders", "kafka_original-partition", big(3, 4))
	f.Add("__connect.errors.topic", "rows", "__connect.errors.offset", "-1")
	f.Fuzz(func(t *testing.T, key, value, otherKey, otherValue string) {
		record := deadletters.Read(letterWith(key, value, otherKey, otherValue))
		if _, err := json.Marshal(record); err != nil || len(record.Headers()) > 2 {
			t.Errorf("got error %v and headers %v, want JSON and at most two headers", err, record.Headers())
		}
	})
}
