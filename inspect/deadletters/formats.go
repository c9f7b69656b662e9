package deadletters

import (
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// A format is the set of headers that one kind of program adds to a dead-letter record.
type format int

const (
	ordinary format = iota // not a dead-letter record
	groupkit
	spring          // DeadLetterPublishingRecoverer
	springRetryable // @RetryableTopic
	connect         // DeadLetterQueueReporter (KIP-298)
	streams         // ExceptionHandlerUtils (KIP-1034)
)

const (
	springPrefix    = "kafka_dlt-"
	retryablePrefix = "kafka_"
	connectPrefix   = "__connect.errors."
	streamsPrefix   = "__streams.errors."
)

// formatOf returns the format of the program that dead-lettered a record last.
func formatOf(r *kgo.Record) format {
	for _, h := range slices.Backward(r.Headers) {
		switch h.Key {
		case memberbytes.LetterTopic:
			return groupkit
		case springPrefix + "original-topic":
			return spring
		case retryablePrefix + "original-topic":
			return springRetryable
		case connectPrefix + "topic":
			return connect
		case streamsPrefix + "exception":
			return streams
		}
	}
	return ordinary
}

func (record *Record) readGroupkit() {
	h := headers(record.Record.Headers)
	if topic := h.text(memberbytes.LetterTopic); topic != nil {
		// A stored record may lack the last three headers, and those of an earlier failure must not fill the gaps.
		latest := h[h.last(memberbytes.LetterTopic):]
		record.Origin = originOf(topic, h.decimal(memberbytes.LetterPartition), h.decimal(memberbytes.LetterOffset), latest.decimal(memberbytes.LetterTime))
		record.Group = latest.text(memberbytes.LetterGroup)
		record.Attempts = latest.decimal(memberbytes.LetterAttempts)
	}
	record.Error = h.text(memberbytes.LetterError)
}

func (record *Record) readSpring(prefix string) {
	h := headers(record.Record.Headers)
	record.Origin = originOf(h.text(prefix+"original-topic"), h.binary(prefix+"original-partition", 4), h.binary(prefix+"original-offset", 8), h.binary(prefix+"original-timestamp", 8))
	record.Group = h.text(springPrefix + "original-consumer-group") // the same name in both families
	exception := prefix + "exception-"
	if h.value(exception+"fqcn") == nil && h.value(exception+"message") == nil && h.value(prefix+"key-exception-fqcn") != nil {
		exception = prefix + "key-exception-" // the key could not be deserialized
	}
	class := h.text(prefix + "exception-cause-fqcn")
	if class == nil { // prefer the cause: the class is usually Spring's wrapper exception
		class = h.text(exception + "fqcn")
	}
	record.readException(class, h.text(exception+"message"), h.value(exception+"stacktrace"))
}

func (record *Record) readConnect() {
	h := headers(record.Record.Headers)
	record.readTextOrigin(connectPrefix)
	if name := h.text(connectPrefix + "connector.name"); name != nil {
		record.Group = new("connect-" + *name) // unless the connector overrides its group.id
	}
	record.readException(h.text(connectPrefix+"exception.class.name"), h.text(connectPrefix+"exception.message"), h.value(connectPrefix+"exception.stacktrace"))
}

func (record *Record) readStreams() {
	h := headers(record.Record.Headers)
	record.readTextOrigin(streamsPrefix) // the topic is null if a punctuator failed
	record.readException(h.text(streamsPrefix+"exception"), h.text(streamsPrefix+"message"), h.value(streamsPrefix+"stacktrace"))
}

// readTextOrigin reads the origin of Connect and Streams, which give the dead-letter record the
// original timestamp.
func (record *Record) readTextOrigin(prefix string) {
	const createTime = 0
	h := headers(record.Record.Headers)
	record.Origin = originOf(h.text(prefix+"topic"), h.decimal(prefix+"partition"), h.decimal(prefix+"offset"), nil)
	if record.Origin != nil && record.Record.Attrs.TimestampType() == createTime {
		record.Origin.Time = record.Written
	}
}

// headers looks up the last header with a key. A null value counts as missing.
type headers []kgo.RecordHeader

// last returns an index, or -1.
func (h headers) last(key string) int {
	i := len(h) - 1
	for i >= 0 && h[i].Key != key {
		i--
	}
	return i
}

func (h headers) value(key string) []byte {
	if i := h.last(key); i >= 0 {
		return h[i].Value
	}
	return nil
}

func (h headers) text(key string) *string {
	value := h.value(key)
	if value == nil {
		return nil
	}
	return new(validText(string(value)))
}

func validText(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }

// decimal parses a decimal header. It returns nil if the value is missing, malformed or negative.
func (h headers) decimal(key string) *int64 {
	n, err := strconv.ParseInt(string(h.value(key)), 10, 64)
	if err != nil {
		return nil
	}
	return notNegative(n)
}

// binary is like decimal for a big-endian integer of 4 or 8 bytes.
func (h headers) binary(key string, size int) *int64 {
	switch value := h.value(key); {
	case len(value) != size:
		return nil
	case size == 4:
		return notNegative(int64(int32(binary.BigEndian.Uint32(value))))
	default:
		return notNegative(int64(binary.BigEndian.Uint64(value)))
	}
}
