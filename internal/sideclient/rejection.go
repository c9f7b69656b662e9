package sideclient

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
)

// RejectionAdvice says how a topic would accept a record that the brokers have rejected. It is empty for other errors.
func RejectionAdvice(err error) string {
	switch {
	case errors.Is(err, kerr.MessageTooLarge):
		return "raise the topic's max.message.bytes"
	case errors.Is(err, kerr.RecordListTooLarge):
		return "raise the topic's segment.bytes"
	case errors.Is(err, kerr.InvalidRecord):
		return "if the record has no key, set the topic's cleanup.policy to delete, and otherwise check how the brokers validate records"
	case errors.Is(err, kerr.InvalidTimestamp):
		return "check the record's timestamp against the topic's message.timestamp.* limits"
	}
	return ""
}

// ExplainRejection adds the remedy to the error of a rejected record of client. It returns other errors unchanged.
// kgo reports its own size limits with the brokers' error, although it has sent nothing.
func ExplainRejection(client *kgo.Client, r *kgo.Record, err error) error {
	advice := RejectionAdvice(err)
	if errors.Is(err, kerr.MessageTooLarge) {
		maxBuffered, _ := client.OptValue(kgo.MaxBufferedBytes).(int64)
		switch {
		case maxBuffered > 0 && kgox.PayloadOf(r) > maxBuffered:
			advice = "the record exceeds the client's own limit; raise kgo.MaxBufferedBytes"
		case exceedsBatch(client, r):
			advice = "the record exceeds the client's own limit; raise kgo.ProducerBatchMaxBytes, and the topic's max.message.bytes if that is lower"
		default: // brokers reject a producer batch as a whole
			advice += "; to spare other records, keep kgo.ProducerBatchMaxBytes within it"
		}
	}
	if advice == "" {
		return err
	}
	return fmt.Errorf("%s: %w", advice, err)
}

// exceedsBatch reports whether client may reject the record without sending it.
func exceedsBatch(client *kgo.Client, r *kgo.Record) bool {
	const batchOverhead, headerOverhead = 128, 10
	size := batchOverhead + headerOverhead*len(r.Headers) + int(kgox.PayloadOf(r))
	limit, ok := client.OptValue(kgo.ProducerBatchMaxBytesFn).(func(string) int32)
	return ok && size > int(limit(r.Topic))
}
