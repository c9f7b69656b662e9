package request

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/channel"
)

// TopicID requests the current ID of a topic, for at most ListTimeout. It is zero before Kafka 2.8.
func TopicID(ctx context.Context, ch *channel.Channel, topic string) (id [16]byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, ListTimeout)
	defer cancel()
	resp, err := kgox.MetadataRequest(topic).RequestWith(ctx, ch)
	if err == nil {
		err = kerr.UnknownTopicOrPartition
		for _, t := range resp.Topics {
			id = t.TopicID
			err = kerr.ErrorForCode(t.ErrorCode)
		}
	}
	if err != nil {
		return id, fmt.Errorf("cannot fetch the ID of topic %q: %w", topic, err)
	}
	return id, nil
}
