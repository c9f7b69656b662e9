package memberbytes

import (
	"encoding/binary"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Headers of records in retry topics. Names follow Spring Kafka's RetryTopicHeaders and
// KafkaHeaders, and encodings follow its DeadLetterPublishingRecovererFactory and
// DeadLetterRecordManager.
const (
	retryAttempts  = "retry_topic-attempts"           // int32
	retryDue       = "retry_topic-backoff-timestamp"  // BigInteger
	retryTime      = "retry_topic-original-timestamp" // BigInteger
	retryTopic     = "kafka_original-topic"           // text
	retryPartition = "kafka_original-partition"       // int32
	retryOffset    = "kafka_original-offset"          // int64
	retryWritten   = "kafka_original-timestamp"       // int64
	retryGroup     = "kafka_dlt-original-consumer-group"
	retryError     = "kafka_exception-message"
)

// A Retry holds the headers of a record in a retry topic.
type Retry struct {
	// Attempts is one more than the number of times that the record was written to a retry topic.
	Attempts int32
	// Due is the time of the next attempt, and Time is the original timestamp. Both are Unix
	// milliseconds, or -1 if unknown.
	Due, Time int64
	// Topic, Partition and Offset locate the original record. Unknown numbers are -1.
	Topic     string
	Partition int32
	Offset    int64
	Group     string // the group in which processing failed
	Error     string
}

// ReadRetry decodes the retry headers. It returns false if the original topic is missing.
func ReadRetry(headers []kgo.RecordHeader) (Retry, bool) {
	r := Retry{Attempts: 1, Due: -1, Time: -1, Partition: -1, Offset: -1}
	written := int64(-1)
	for _, h := range headers {
		switch h.Key {
		case retryAttempts:
			r.Attempts = int32(min(max(number(h.Value), 1), 1<<16))
		case retryDue:
			r.Due = number(h.Value)
		case retryTime:
			r.Time = number(h.Value)
		case retryTopic:
			r.Topic = string(h.Value)
		case retryPartition:
			if n := number(h.Value); len(h.Value) <= 4 {
				r.Partition = int32(n)
			}
		case retryOffset:
			r.Offset = number(h.Value)
		case retryWritten:
			written = number(h.Value)
		case retryGroup:
			r.Group = string(h.Value)
		case retryError:
			r.Error = string(h.Value)
		}
	}
	if r.Time < 0 {
		r.Time = written
	}
	return r, r.Topic != ""
}

// DueOf returns Retry.Due without decoding the other headers.
func DueOf(headers []kgo.RecordHeader) int64 {
	for _, h := range slices.Backward(headers) {
		if h.Key == retryDue {
			return number(h.Value)
		}
	}
	return -1
}

// longestWait is the longest plausible retry delay. Headers that exceed it are treated as corrupt.
const longestWait = 31 * 24 * time.Hour

// DueTime returns when a record in a retry topic is due, or the zero time for any other record.
func DueTime(r *kgo.Record) time.Time {
	retry, _ := ReadRetry(r.Headers)
	due := time.UnixMilli(retry.Due)
	if retry.Due < 0 || retry.Topic == r.Topic || due.Sub(r.Timestamp) > longestWait {
		return time.Time{}
	}
	return due
}

var namedDelay = regexp.MustCompile(`-retry-([0-9]{1,10})(-[0-9]{1,10})?$`)

// NamedDelay returns the delay encoded in a retry topic's name, or 0. Spring Kafka may put an index
// there instead, which is indistinguishable from a delay of a few milliseconds.
func NamedDelay(topic string) time.Duration {
	found := namedDelay.FindStringSubmatch(topic)
	if found == nil {
		return 0
	}
	ms, _ := strconv.ParseInt(found[1], 10, 64)
	return min(time.Duration(ms)*time.Millisecond, longestWait)
}

// BringForward moves the due time in headers, if there is one, earlier by the given milliseconds.
// It modifies headers in place.
func BringForward(headers []kgo.RecordHeader, by int64) {
	for i, h := range headers {
		if due := number(h.Value); h.Key == retryDue && due >= 0 {
			headers[i].Value = bigInteger(max(due-by, 0))
		}
	}
}

// Headers encodes r for [ReadRetry].
func (r Retry) Headers() []kgo.RecordHeader {
	return []kgo.RecordHeader{
		{Key: retryTopic, Value: []byte(r.Topic)},
		{Key: retryPartition, Value: binary.BigEndian.AppendUint32(nil, uint32(r.Partition))},
		{Key: retryOffset, Value: binary.BigEndian.AppendUint64(nil, uint64(r.Offset))},
		{Key: retryWritten, Value: binary.BigEndian.AppendUint64(nil, uint64(r.Time))},
		{Key: retryGroup, Value: []byte(r.Group)},
		{Key: retryError, Value: []byte(r.Error)},
		{Key: retryTime, Value: bigInteger(r.Time)},
		{Key: retryAttempts, Value: binary.BigEndian.AppendUint32(nil, uint32(r.Attempts))},
		{Key: retryDue, Value: bigInteger(r.Due)},
	}
}

// WithoutRetry returns a copy of headers without those that Retry.Headers and Spring Kafka add.
func WithoutRetry(headers []kgo.RecordHeader) []kgo.RecordHeader {
	return slices.DeleteFunc(slices.Clone(headers), func(h kgo.RecordHeader) bool {
		return h.Key == retryGroup || strings.HasPrefix(h.Key, "retry_topic-") || strings.HasPrefix(h.Key, "kafka_original-") ||
			strings.HasPrefix(h.Key, "kafka_exception-") || strings.HasPrefix(h.Key, "kafka_key-exception-")
	})
}

// number decodes a signed big-endian integer of up to 8 bytes, as written by Java's BigInteger and
// ByteBuffer. It returns -1 for invalid or negative values.
func number(value []byte) int64 {
	if len(value) == 0 || len(value) > 8 || value[0]&0x80 != 0 {
		return -1
	}
	n := int64(0)
	for _, b := range value {
		n = n<<8 | int64(b)
	}
	return n
}

// bigInteger encodes n like Java's BigInteger.toByteArray: the shortest two's complement form.
func bigInteger(n int64) []byte {
	value := binary.BigEndian.AppendUint64(nil, uint64(n))
	for len(value) > 1 {
		signExtension := byte(int8(value[1]) >> 7) // 0 or 0xff
		if value[0] != signExtension {
			break
		}
		value = value[1:]
	}
	return value
}
