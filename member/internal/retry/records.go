package retry

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// maxErrorHeader limits the error text in a header, in bytes.
const maxErrorHeader = 1 << 10

func errorText(err error) string {
	text := err.Error()
	return strings.ToValidUTF8(text[:min(len(text), maxErrorHeader)], "")
}

// retryRecord returns a copy of r for its retry topic.
func retryRecord(r *kgo.Record, to Topic, errText string) *kgo.Record {
	topic, partition, offset := Origin(r)
	header := memberbytes.Retry{
		Attempts: int32(retriesOf(r)) + 2, Due: time.Now().Add(to.delay + time.Millisecond - 1).UnixMilli(), Time: r.Timestamp.UnixMilli(),
		Topic: topic, Partition: partition, Offset: offset, Group: to.group, Error: errText,
	}
	return &kgo.Record{Topic: to.Name, Key: r.Key, Value: r.Value, Headers: append(memberbytes.WithoutRetry(r.Headers), header.Headers()...), Context: r.Context}
}

// deadLetterRecord returns a copy of r for the dead-letter topic, after the given number of attempts in total.
func (c *Config) deadLetterRecord(r *kgo.Record, attempts int, errText string) *kgo.Record {
	topic, partition, offset := Origin(r)
	headers := slices.Clone(r.Headers)
	if IsRetried(r.Partition) {
		headers = memberbytes.WithoutRetry(headers) // so that it is retried again after a replay
	}
	headers = append(headers,
		kgo.RecordHeader{Key: memberbytes.LetterTopic, Value: []byte(topic)},
		kgo.RecordHeader{Key: memberbytes.LetterPartition, Value: strconv.AppendInt(nil, int64(partition), 10)},
		kgo.RecordHeader{Key: memberbytes.LetterOffset, Value: strconv.AppendInt(nil, offset, 10)},
		kgo.RecordHeader{Key: memberbytes.LetterError, Value: []byte(errText)},
		kgo.RecordHeader{Key: memberbytes.LetterGroup, Value: []byte(c.Group)},
		kgo.RecordHeader{Key: memberbytes.LetterAttempts, Value: strconv.AppendInt(nil, int64(attempts), 10)},
		kgo.RecordHeader{Key: memberbytes.LetterTime, Value: strconv.AppendInt(nil, r.Timestamp.UnixMilli(), 10)},
	)
	return &kgo.Record{Topic: c.DeadLetterTopic, Key: r.Key, Value: r.Value, Headers: headers, Context: r.Context}
}
