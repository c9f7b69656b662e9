package memberbytes

import (
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	replayPrefix    = "groupkit.replay."
	replayCount     = replayPrefix + "count"
	replayTo        = replayPrefix + "to"
	replayTopic     = replayPrefix + "topic"
	replayPartition = replayPrefix + "partition"
	replayOffset    = replayPrefix + "offset"
	replayTime      = replayPrefix + "time"
)

// A Replay holds the headers of a record that was replayed from a dead-letter topic. Header values
// are text.
type Replay struct {
	// Count is the number of times that the record has been replayed.
	Count int64
	// To is the topic that the record was replayed to. If the record is in a different topic, a
	// handler copied the headers to a new record.
	To string
	// Topic, Partition and Offset locate the original record, and Time is its timestamp in Unix
	// milliseconds. Unknown numbers are -1.
	Topic     string
	Partition int32
	Offset    int64
	Time      int64
}

// ReadReplay decodes the replay headers. It returns false if the record was not replayed.
func ReadReplay(headers []kgo.RecordHeader) (Replay, bool) {
	r := Replay{Partition: -1, Offset: -1, Time: -1}
	number := func(value []byte, bits int) int64 {
		n, err := strconv.ParseInt(string(value), 10, bits)
		if err != nil || n < 0 {
			return -1
		}
		return n
	}
	for _, h := range headers {
		switch h.Key {
		case replayCount:
			r.Count = max(number(h.Value, 64), 0)
		case replayTo:
			r.To = string(h.Value)
		case replayTopic:
			r.Topic = string(h.Value)
		case replayPartition:
			r.Partition = int32(number(h.Value, 32))
		case replayOffset:
			r.Offset = number(h.Value, 64)
		case replayTime:
			r.Time = number(h.Value, 64)
		}
	}
	return r, r.To != "" && r.Topic != ""
}

// Headers encodes r for [ReadReplay].
func (r Replay) Headers() []kgo.RecordHeader {
	number := func(n int64) []byte { return strconv.AppendInt(nil, n, 10) }
	return []kgo.RecordHeader{
		{Key: replayCount, Value: number(r.Count)}, {Key: replayTo, Value: []byte(r.To)},
		{Key: replayTopic, Value: []byte(r.Topic)}, {Key: replayPartition, Value: number(int64(r.Partition))},
		{Key: replayOffset, Value: number(r.Offset)}, {Key: replayTime, Value: number(r.Time)},
	}
}

// IsOfLetter reports whether a header was added by a replay, or by dead-lettering in a Member or in
// Spring Kafka.
func IsOfLetter(header string) bool {
	return strings.HasPrefix(header, letterPrefix) || strings.HasPrefix(header, replayPrefix) || strings.HasPrefix(header, "kafka_dlt-")
}
