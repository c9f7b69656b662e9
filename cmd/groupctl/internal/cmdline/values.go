package cmdline

import (
	"strconv"
	"strings"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/inspect/predict"
)

// ParsePartitions parses arguments of the form TOPIC (all partitions) or TOPIC:0,3. Topic names
// cannot contain a colon.
func ParsePartitions(args []string) ([]predict.TopicPartition, error) {
	var all []predict.TopicPartition
	for _, arg := range args {
		topic, list, some := strings.Cut(arg, ":")
		if topic == "" {
			return nil, exit.Usagef("%q has no topic; use TOPIC or TOPIC:PARTITION,...", arg)
		}
		if !some {
			all = append(all, predict.TopicPartition{Topic: topic, Partition: predict.AllPartitions})
			continue
		}
		for text := range strings.SplitSeq(list, ",") {
			number, err := strconv.ParseUint(text, 10, 31)
			if err != nil {
				return nil, exit.Usagef("invalid partition %q in %q: use numbers, as in TOPIC:0,3", text, arg)
			}
			all = append(all, predict.TopicPartition{Topic: topic, Partition: int32(number)})
		}
	}
	return all, nil
}

// ParseSince parses a duration before now, or an RFC 3339 time. An empty text gives the zero time.
func ParseSince(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if ago, err := time.ParseDuration(text); err == nil && ago >= 0 {
		return now.Add(-ago), nil
	}
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return time.Time{}, exit.Usagef("invalid --since %q: use a duration such as 30m or a time such as 2026-01-31T12:00:00Z", text)
	}
	return at, nil
}

// NotPast returns the error for a --since that is not in the past.
func NotPast(since string) error {
	return exit.Usagef("--since %q is not in the past; use a duration such as 30m or a time such as 2026-01-31T12:00:00Z", since)
}
