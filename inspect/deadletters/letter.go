package deadletters

import (
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// Letter is a dead-letter record: a copy of a record that a group failed to process.
type Letter struct {
	// Partition and Offset are its position in the dead-letter topic.
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
	// Written is when it was dead-lettered, or nil if it has no usable timestamp.
	Written *time.Time `json:"written"`
	// Origin is the position of the original record, or nil if not in the headers.
	Origin *Origin `json:"origin"`
	// Group is the group that failed to process it, or nil if not in the headers.
	Group *string `json:"group"`
	// Attempts is the number of processing attempts, or nil if not in the headers.
	Attempts *int64 `json:"attempts"`
	// Error is the processing error, or nil if not in the headers. With Spring Kafka it starts with
	// the exception class.
	Error *string `json:"error"`
	// Replays is the number of times that it was replayed and failed again.
	Replays int64 `json:"replays"`
	// Record is the dead-letter record as fetched.
	Record *kgo.Record `json:"-"`
}

// Origin is the position of an original record. Partition, Offset and Time, the record's timestamp,
// are nil if unknown.
type Origin struct {
	Topic     string     `json:"topic"`
	Partition *int32     `json:"partition"`
	Offset    *int64     `json:"offset"`
	Time      *time.Time `json:"time"`
}

// Headers of Spring Kafka's DeadLetterPublishingRecoverer (KafkaHeaders).
// Partitions are big-endian int32, offsets and timestamps are big-endian int64,
// and the rest are text.
const (
	springGroup = "kafka_dlt-original-consumer-group"

	// The other names begin with springPrefix, or with retryablePrefix if @RetryableTopic wrote the record.
	springPrefix     = "kafka_dlt-"
	retryablePrefix  = "kafka_"
	springTopic      = "original-topic"
	springPartition  = "original-partition"
	springOffset     = "original-offset"
	springTime       = "original-timestamp"
	springClass      = "exception-fqcn"
	springCause      = "exception-cause-fqcn"
	springMessage    = "exception-message"
	springKeyClass   = "key-exception-fqcn"
	springKeyMessage = "key-exception-message"
)

// springPrefixOf returns the prefix of the headers if Spring Kafka dead-lettered the record last, or "".
func springPrefixOf(r *kgo.Record) string {
	for _, h := range slices.Backward(r.Headers) {
		switch h.Key {
		case memberbytes.LetterTopic:
			return ""
		case springPrefix + springTopic, retryablePrefix + springTopic:
			return strings.TrimSuffix(h.Key, springTopic)
		}
	}
	return ""
}

// Read parses the groupkit or Spring Kafka headers of a dead-letter record. If the record was
// dead-lettered several times, the latest headers apply.
func Read(r *kgo.Record) Letter {
	letter := Letter{Partition: r.Partition, Offset: r.Offset, Written: timeOrNil(r.Timestamp.UnixMilli()), Record: r}
	last := map[string][]byte{}
	for _, h := range r.Headers {
		if h.Key == memberbytes.LetterTopic { // starts a new set of headers
			for _, older := range []string{memberbytes.LetterGroup, memberbytes.LetterAttempts, memberbytes.LetterTime} {
				delete(last, older)
			}
		}
		if memberbytes.IsOfLetter(h.Key) || strings.HasPrefix(h.Key, retryablePrefix) {
			last[h.Key] = h.Value
		}
	}
	if prefix := springPrefixOf(r); prefix != "" {
		letter.readSpring(last, prefix)
	} else {
		letter.readOwn(last)
	}
	letter.readReplay()
	return letter
}

type headers map[string][]byte

func (h headers) text(key string) *string {
	value, ok := h[key]
	if !ok {
		return nil
	}
	text := strings.ToValidUTF8(string(value), "\uFFFD")
	return &text
}

// decimal parses a decimal header. It returns nil if the value is missing,
// malformed or negative.
func (h headers) decimal(key string) *int64 {
	n, err := strconv.ParseInt(string(h[key]), 10, 64)
	if err != nil {
		return nil
	}
	return notNegative(n)
}

// binary is like decimal for a big-endian integer of size bytes.
func (h headers) binary(key string, size int) *int64 {
	value := h[key]
	if len(value) != size {
		return nil
	}
	n := int64(0)
	if size == 4 {
		n = int64(int32(binary.BigEndian.Uint32(value)))
	} else {
		n = int64(binary.BigEndian.Uint64(value))
	}
	return notNegative(n)
}

func (l *Letter) readOwn(h headers) {
	if topic := h.text(memberbytes.LetterTopic); topic != nil {
		l.Origin = originOf(*topic, h.decimal(memberbytes.LetterPartition), h.decimal(memberbytes.LetterOffset), h.decimal(memberbytes.LetterTime))
	}
	l.Group, l.Attempts, l.Error = h.text(memberbytes.LetterGroup), h.decimal(memberbytes.LetterAttempts), h.text(memberbytes.LetterError)
}

func (l *Letter) readSpring(h headers, prefix string) {
	l.Origin = originOf(*h.text(prefix + springTopic), h.binary(prefix+springPartition, 4), h.binary(prefix+springOffset, 8), h.binary(prefix+springTime, 8))
	l.Group = h.text(springGroup)
	class, message := h.text(prefix+springCause), h.text(prefix+springMessage)
	if class == nil { // prefer the cause: the class is usually Spring's wrapper exception
		class = h.text(prefix + springClass)
	}
	if class == nil && message == nil {
		class, message = h.text(prefix+springKeyClass), h.text(prefix+springKeyMessage)
	}
	switch {
	case class != nil && message != nil:
		text := *class + ": " + *message
		l.Error = &text
	case class != nil:
		l.Error = class
	default:
		l.Error = message
	}
}

// readReplay sets Replays, and restores the origin from before the first
// replay.
func (l *Letter) readReplay() {
	replay, ok := memberbytes.ReadReplay(l.Record.Headers)
	if !ok || l.Origin == nil {
		return
	}
	partition := int64(replay.Partition)
	first := originOf(replay.Topic, notNegative(partition), notNegative(replay.Offset), notNegative(replay.Time))
	if replay.To == l.Origin.Topic || l.Origin.samePosition(first) { // otherwise the headers were copied from another record
		l.Origin, l.Replays = first, replay.Count
	}
}

func notNegative(n int64) *int64 {
	if n < 0 {
		return nil
	}
	return &n
}

func originOf(topic string, partition, offset, millis *int64) *Origin {
	o := &Origin{Topic: topic, Offset: offset}
	if partition != nil && *partition <= 1<<31-1 {
		number := int32(*partition)
		o.Partition = &number
	}
	if millis != nil {
		o.Time = timeOrNil(*millis)
	}
	return o
}

func (o *Origin) samePosition(p *Origin) bool {
	return o.Topic == p.Topic && o.Partition != nil && p.Partition != nil && *o.Partition == *p.Partition &&
		o.Offset != nil && p.Offset != nil && *o.Offset == *p.Offset
}

// maxTimestamp is the latest time that JSON can encode, in Unix milliseconds.
var maxTimestamp = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC).UnixMilli()

// timeOrNil converts a record timestamp, which a client can set to any value.
// It returns nil if the value is out of range.
func timeOrNil(millis int64) *time.Time {
	if millis < 0 || millis > maxTimestamp {
		return nil
	}
	at := time.UnixMilli(millis).UTC()
	return &at
}

// Headers returns the headers that the record had before it was dead-lettered.
func (l *Letter) Headers() []kgo.RecordHeader {
	var own []kgo.RecordHeader
	for _, h := range l.Record.Headers {
		if !memberbytes.IsOfLetter(h.Key) {
			own = append(own, h)
		}
	}
	if springPrefixOf(l.Record) == retryablePrefix { // otherwise Spring would consider the retries exhausted
		return memberbytes.WithoutRetry(own)
	}
	return own
}
