package deadletters_test

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/deadletters"
)

// captured returns the records in a file that TestDeadLettersOfOtherPrograms in integration/ wrote.
// Each is a block of lines with a quoted header name and a quoted value or null.
func captured(t *testing.T, name string) (records []*kgo.Record) {
	t.Helper()
	file, err := os.ReadFile("testdata/" + name + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	for block := range strings.SplitSeq(strings.TrimSpace(string(file)), "\n\n") {
		r := &kgo.Record{Timestamp: time.UnixMilli(1_800_000_000_000)}
		for line := range strings.Lines(block) {
			var h kgo.RecordHeader
			var value string
			if n, _ := fmt.Sscanf(line, "%q %q", &h.Key, &value); n == 2 {
				h.Value = []byte(value)
			}
			r.Headers = append(r.Headers, h)
		}
		records = append(records, r)
	}
	return records
}

func TestRecordsThatOtherProgramsWrote(t *testing.T) {
	const (
		plain   = "java.lang.IllegalStateException: status 503 for order 4711"
		nested  = "java.net.SocketTimeoutException: read timed out\nafter 30 s"
		null    = "java.lang.NullPointerException"
		garbage = "java.lang.IllegalArgumentException: unknown magic byte"
	)
	for name, test := range map[string]struct {
		topic, group string
		errors       []string // prefixes, by original offset; then those without an origin
	}{
		"spring":           {"parcels", "shipping", []string{plain, nested, null, garbage, garbage}},
		"spring-retryable": {"orders", "billing", []string{plain, nested, null, garbage, garbage}},
		"streams":          {"clicks", "-", []string{plain, nested, null, garbage, "java.lang.IllegalStateException: cannot expire sessions"}},
		"connect": {"rows", "connect-archive", []string{plain, nested, null,
			"com.fasterxml.jackson.core.JsonParseException: Unrecognized token 'garbage'", "org.apache.kafka.connect.errors.DataException: Only Map objects"}},
	} {
		records := captured(t, name)
		if len(records) != len(test.errors) {
			t.Fatalf("%s: got %d records, want %d", name, len(records), len(test.errors))
		}
		for i, r := range records {
			record := deadletters.Read(r)
			got, _ := json.Marshal(record)
			if !strings.HasPrefix(text(record.Error), test.errors[i]) || strings.Contains(text(record.Error), "\t") || text(record.Group) != test.group {
				t.Errorf("%s %d: got %s, want group %s and error %q", name, i, got, test.group, test.errors[i])
			}
			if o := record.Origin; name == "streams" && i == 4 {
				if o != nil {
					t.Errorf("a punctuator's failure: got %s, want no origin", got)
				}
			} else if o == nil || o.Topic != test.topic || o.Partition == nil || *o.Partition != 0 || o.Offset == nil || *o.Offset != int64(i) || o.Time == nil {
				t.Errorf("%s %d: got %s, want origin %s:0:%d with a timestamp", name, i, got, test.topic, i)
			}
			if !strings.Contains(record.StackTrace(), "\n\tat ") {
				t.Errorf("%s %d: got stack trace %q, want frames", name, i, record.StackTrace())
			}
			if own := record.Headers(); record.Origin != nil && (len(own) != 1 || own[0].Key != "trace") {
				t.Errorf("%s %d: got original headers %q, want only trace", name, i, own)
			}
		}
	}
}

// Spring Kafka can be configured to leave out the stack trace.
func TestSpringErrorsWithoutAStackTrace(t *testing.T) {
	for _, name := range []string{"spring", "spring-retryable"} {
		var got []string
		for _, r := range captured(t, name) {
			r.Headers = slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool { return strings.HasSuffix(h.Key, "stacktrace") })
			got = append(got, text(deadletters.Read(r).Error))
		}
		const garbage = "org.springframework.kafka.support.serializer.DeserializationException: failed to deserialize"
		want := []string{"java.lang.IllegalStateException: status 503 for order 4711", "java.lang.IllegalStateException: cannot bill", "java.lang.NullPointerException", garbage, garbage}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
