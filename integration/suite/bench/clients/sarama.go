package main

import (
	"context"

	"github.com/IBM/sarama"
)

// consumeWithSarama forwards with the AsyncProducer, which sarama's documentation prefers.
func consumeWithSarama(j *job) error {
	cfg := sarama.NewConfig()
	cfg.Consumer.Offsets.Initial = sarama.OffsetOldest
	cfg.Producer.RequiredAcks = sarama.WaitForAll
	cfg.Producer.Flush.Frequency = linger
	cfg.Producer.Return.Successes = true
	handler := saramaHandler{job: j}
	group, err := sarama.NewConsumerGroup([]string{j.broker}, j.group, cfg)
	if err != nil {
		return err
	}
	if j.forwards() {
		handler.producer, err = sarama.NewAsyncProducer([]string{j.broker}, cfg)
		if err != nil {
			return err
		}
		go func() { must(<-handler.producer.Errors()) }()
		go func() {
			for range handler.producer.Successes() {
				j.handle(1)
			}
		}()
	}
	return group.Consume(context.Background(), []string{j.topic}, handler)
}

// A saramaHandler is a sarama.ConsumerGroupHandler.
type saramaHandler struct {
	*job
	producer sarama.AsyncProducer
}

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h saramaHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		if h.forwards() {
			h.producer.Input() <- &sarama.ProducerMessage{Topic: h.output, Key: sarama.ByteEncoder(m.Key), Value: sarama.ByteEncoder(m.Value[:outputBytes])}
		} else {
			h.handle(1)
		}
		session.MarkMessage(m, "")
	}
	return nil
}
