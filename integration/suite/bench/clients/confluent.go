package main

import (
	"errors"
	"time"

	"github.com/confluentinc/confluent-kafka-go/v2/kafka"
)

// consumeWithConfluent lowers the backoff after a full queue, which would otherwise leave a fast handler idle.
func consumeWithConfluent(j *job) error {
	consumer, err := kafka.NewConsumer(&kafka.ConfigMap{
		"bootstrap.servers":       j.broker,
		"group.id":                j.group,
		"auto.offset.reset":       "earliest",
		"auto.commit.interval.ms": int(commitInterval.Milliseconds()),
		"fetch.queue.backoff.ms":  10,
	})
	if err != nil {
		return err
	}
	if err := consumer.Subscribe(j.topic, nil); err != nil {
		return err
	}
	handle := func(*kafka.Message) { j.handle(1) }
	if j.forwards() {
		handle = confluentForwarder(j)
	}
	for {
		switch event := consumer.Poll(1000).(type) {
		case *kafka.Message:
			read(event.Value)
			handle(event)
		case kafka.Error:
			return event
		}
	}
}

func confluentForwarder(j *job) func(*kafka.Message) {
	producer, err := kafka.NewProducer(&kafka.ConfigMap{
		"bootstrap.servers":         j.broker,
		"linger.ms":                 int(linger.Milliseconds()),
		"go.delivery.report.fields": "none",
	})
	must(err)
	go func() {
		for event := range producer.Events() {
			if m, ok := event.(*kafka.Message); ok {
				must(m.TopicPartition.Error)
				j.handle(1)
			}
		}
	}()
	return func(m *kafka.Message) {
		output := &kafka.Message{TopicPartition: kafka.TopicPartition{Topic: &j.output, Partition: kafka.PartitionAny}, Key: m.Key, Value: m.Value[:outputBytes]}
		err := producer.Produce(output, nil)
		for isQueueFull(err) {
			time.Sleep(linger)
			err = producer.Produce(output, nil)
		}
		must(err)
	}
}

func isQueueFull(err error) bool {
	failure, ok := errors.AsType[kafka.Error](err)
	return ok && failure.Code() == kafka.ErrQueueFull
}
