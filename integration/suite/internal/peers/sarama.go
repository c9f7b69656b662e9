package peers

import (
	"context"
	"log"
	"time"

	"github.com/IBM/sarama"
)

// SaramaConfig returns sarama's defaults, with the cooperative-sticky strategy and the earliest offset.
func SaramaConfig() *sarama.Config {
	config := sarama.NewConfig()
	config.Version = sarama.V4_1_0_0
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{sarama.NewBalanceStrategyCooperativeSticky()}
	return config
}

// RunSarama consumes as sarama's example does, until ctx is canceled. It calls handle on one goroutine
// per partition.
func RunSarama(ctx context.Context, config *sarama.Config, seeds []string, name, topic string, handle func(*sarama.ConsumerMessage)) error {
	group, err := sarama.NewConsumerGroup(seeds, name, config)
	if err != nil {
		return err
	}
	for ctx.Err() == nil {
		if err := group.Consume(ctx, []string{topic}, saramaHandler(handle)); err != nil && ctx.Err() == nil {
			log.Printf("sarama: %v", err)
			time.Sleep(100 * time.Millisecond)
		}
	}
	return group.Close()
}

// saramaHandler implements sarama.ConsumerGroupHandler.
type saramaHandler func(*sarama.ConsumerMessage)

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

// ConsumeClaim runs as long as the member owns the partition.
func (handle saramaHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case message, ok := <-claim.Messages():
			if !ok {
				return nil
			}
			handle(message)
			session.MarkMessage(message, "")
		case <-session.Context().Done():
			return nil
		}
	}
}
