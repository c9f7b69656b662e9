package member

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// Headers added to dead-letter records, after the original headers. Their
// values are text.
const (
	DeadLetterTopicHeader     = memberbytes.LetterTopic
	DeadLetterPartitionHeader = memberbytes.LetterPartition
	DeadLetterOffsetHeader    = memberbytes.LetterOffset
	DeadLetterErrorHeader     = memberbytes.LetterError
	// DeadLetterGroupHeader holds the ID of the group that failed to handle the
	// record.
	DeadLetterGroupHeader = memberbytes.LetterGroup
	// DeadLetterAttemptsHeader holds the number of handler attempts, as in
	// [Failure].
	DeadLetterAttemptsHeader = memberbytes.LetterAttempts
	// DeadLetterTimeHeader holds the original timestamp in Unix milliseconds.
	// The dead-letter record's own timestamp is the time at which it was
	// written.
	DeadLetterTimeHeader = memberbytes.LetterTime
)

// maxErrorHeader bounds the error in a dead letter, in bytes.
const maxErrorHeader = 1 << 10

// deadLetters returns copies of the records to write as dead letters, after so many attempts to
// handle them. If a record has a context, that of its copy has the same values, so that it stays in
// the trace, and ends with ctx.
func (m *Member) deadLetters(ctx context.Context, f *Failure, attempts int, text string) []*kgo.Record {
	letters := make([]*kgo.Record, len(f.Records))
	_, records := f.monitoring.lend(ctx, f.Records)
	for i, r := range records {
		topic, partition, offset := Origin(r)
		headers, attempts := slices.Clone(r.Headers), attempts
		if isRetryPlace(r.Partition) {
			attempts += timesPostponed(r) * m.cfg.Attempts
			headers = memberbytes.WithoutRetry(headers) // or it would not be postponed any more after it was sent back
		}
		headers = append(headers,
			kgo.RecordHeader{Key: DeadLetterTopicHeader, Value: []byte(topic)},
			kgo.RecordHeader{Key: DeadLetterPartitionHeader, Value: strconv.AppendInt(nil, int64(partition), 10)},
			kgo.RecordHeader{Key: DeadLetterOffsetHeader, Value: strconv.AppendInt(nil, offset, 10)},
			kgo.RecordHeader{Key: DeadLetterErrorHeader, Value: []byte(text)},
			kgo.RecordHeader{Key: DeadLetterGroupHeader, Value: []byte(m.cfg.Group)},
			kgo.RecordHeader{Key: DeadLetterAttemptsHeader, Value: strconv.AppendInt(nil, int64(attempts), 10)},
			kgo.RecordHeader{Key: DeadLetterTimeHeader, Value: strconv.AppendInt(nil, r.Timestamp.UnixMilli(), 10)},
		)
		letters[i] = &kgo.Record{Topic: m.cfg.DeadLetterTopic, Key: r.Key, Value: r.Value, Headers: headers, Context: r.Context}
	}
	return letters
}

// bareDeadLetters is deadLetters without the dead-letter headers.
func (m *Member) bareDeadLetters(ctx context.Context, f *Failure) []*kgo.Record {
	letters := m.deadLetters(ctx, f, 0, "")
	for _, letter := range letters {
		letter.Headers = slices.DeleteFunc(letter.Headers, func(h kgo.RecordHeader) bool { return memberbytes.IsOfLetter(h.Key) })
	}
	return letters
}

// errorText returns an error as headers have it.
func errorText(err error) string {
	text := err.Error()
	return strings.ToValidUTF8(text[:min(len(text), maxErrorHeader)], "")
}
