package main

import (
	"context"

	"github.com/segmentio/kafka-go"
)

// consumeWithKafkaGo has the periodic commits and the fetch size of kafka-go's README.
func consumeWithKafkaGo(j *job) error {
	ctx := context.Background()
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: []string{j.broker}, GroupID: j.group, Topic: j.topic, MaxBytes: 10e6, CommitInterval: commitInterval})
	writer := &kafka.Writer{
		Addr: kafka.TCP(j.broker), Topic: j.output, Balancer: new(kafka.Hash), RequiredAcks: kafka.RequireAll,
		Async: true, BatchTimeout: linger,
		Completion: func(written []kafka.Message, err error) {
			must(err)
			j.handle(len(written))
		},
	}
	for {
		m, err := reader.ReadMessage(ctx)
		if err != nil {
			return err
		}
		read(m.Value)
		if j.forwards() {
			must(writer.WriteMessages(ctx, kafka.Message{Key: m.Key, Value: m.Value[:outputBytes]}))
		} else {
			j.handle(1)
		}
	}
}
