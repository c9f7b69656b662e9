package deadletters_test

import (
	"encoding/binary"
	"encoding/json"
	"strings"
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

// oldLetter holds the headers that the first release wrote.
var oldLetter = []string{
	"own", "1",
	"groupkit.dead-letter.topic", "orders", "groupkit.dead-letter.partition", "3",
	"groupkit.dead-letter.offset", "1500", "groupkit.dead-letter.error", "no such customer",
}

var newLetter = append(oldLetter[:len(oldLetter):len(oldLetter)],
	"groupkit.dead-letter.group", "billing", "groupkit.dead-letter.attempts", "5", "groupkit.dead-letter.time", "1700000000123")

func big(n uint64, size int) string {
	all := binary.BigEndian.AppendUint64(nil, n)
	return string(all[8-size:])
}

var springLetter = []string{
	"kafka_dlt-exception-fqcn", "org.springframework.kafka.listener.ListenerExecutionFailedException",
	"kafka_dlt-exception-cause-fqcn", "java.lang.IllegalStateException",
	"kafka_dlt-exception-message", "Listener failed; no such customer", "kafka_dlt-exception-stacktrace", "…",
	"kafka_dlt-original-topic", "orders", "kafka_dlt-original-partition", big(3, 4), "kafka_dlt-original-offset", big(1500, 8),
	"kafka_dlt-original-timestamp", big(1_700_000_000_123, 8), "kafka_dlt-original-timestamp-type", "CreateTime",
	"kafka_dlt-original-consumer-group", "billing",
}

func TestReadADeadLetterOfRetryableTopic(t *testing.T) {
	headers := []string{"own", "1", "retry_topic-attempts", big(4, 4), "retry_topic-backoff-timestamp", big(1, 1)}
	for _, text := range springLetter {
		if text != "kafka_dlt-original-consumer-group" {
			text = strings.Replace(text, "kafka_dlt-", "kafka_", 1)
		}
		headers = append(headers, text)
	}
	letter := deadletters.Read(letterWith(headers...))
	got, _ := json.Marshal(letter)
	if want, _ := json.Marshal(deadletters.Read(letterWith(springLetter...))); string(got) != string(want) {
		t.Errorf("got %s, want %s", got, want)
	}
	if own := letter.Headers(); len(own) != 1 || own[0].Key != "own" {
		t.Errorf("got the original headers %v, want only own", own)
	}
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
		"the first release": {oldLetter, `"origin":{"topic":"orders","partition":3,"offset":1500,"time":null},"group":null,"attempts":null,"error":"no such customer","replays":0`},
		"current release":   {newLetter, origin + `"group":"billing","attempts":5,"error":"no such customer","replays":0`},
		"Spring":            {springLetter, origin + `"group":"billing","attempts":null,"error":"java.lang.IllegalStateException: Listener failed; no such customer","replays":0`},
		"Spring, by a key that does not decode": {[]string{"kafka_dlt-key-exception-fqcn", "DeserializationException", "kafka_dlt-key-exception-message", "failed", "kafka_dlt-original-topic", "orders"},
			`"origin":{"topic":"orders","partition":null,"offset":null,"time":null},"group":null,"attempts":null,"error":"DeserializationException: failed","replays":0`},
		"current release, then the first release": {with(newLetter, oldLetter...), `"origin":{"topic":"orders","partition":3,"offset":1500,"time":null},"group":null,"attempts":null,"error":"no such customer","replays":0`},
		"Spring, then current release":            {with(springLetter, newLetter...), origin + `"group":"billing","attempts":5,"error":"no such customer","replays":0`},
		"current release, then Spring":            {with(newLetter, springLetter...), origin + `"group":"billing","attempts":null,"error":"java.lang.IllegalStateException: Listener failed; no such customer","replays":0`},
		"without headers":                         {nil, `"origin":null,"group":null,"attempts":null,"error":null,"replays":0`},
		"invalid numbers": {[]string{"kafka_dlt-original-topic", "orders", "kafka_dlt-original-partition", "3", "kafka_dlt-original-offset", big(1<<63, 8), "kafka_dlt-original-timestamp", big(1<<62, 8)},
			`"origin":{"topic":"orders","partition":null,"offset":null,"time":null},"group":null,"attempts":null,"error":null,"replays":0`},
		"replayed, by a member that restores the topic": {with(replayed, with(newLetter, "groupkit.replay.to", "billing.replay")...), origin + `"group":"billing","attempts":5,"error":"no such customer","replays":2`},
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
	letter := deadletters.Read(letterWith(append(newLetter[:len(newLetter):len(newLetter)], springLetter...)...))
	if own := letter.Headers(); len(own) != 1 || own[0].Key != "own" {
		t.Errorf("got original headers %v, want only own", own)
	}
}
