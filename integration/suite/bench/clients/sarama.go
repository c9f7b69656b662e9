package main

import (
	"context"
	"time"

	"github.com/IBM/sarama"
	"github.com/prometheus/client_golang/prometheus"
)

func consumeWithSarama(j *job) error { return runSarama(j, sarama.NewConfig(), nil) }

// consumeWithSaramaAndMetrics does the work of consumeWithChecklist, which also reads only committed records.
func consumeWithSaramaAndMetrics(j *job) error {
	cfg := sarama.NewConfig()
	cfg.Consumer.IsolationLevel = sarama.ReadCommitted
	return runSarama(j, cfg, newRecordMetrics())
}

// runSarama forwards with the AsyncProducer, which sarama's documentation prefers. metrics may be nil.
func runSarama(j *job, cfg *sarama.Config, metrics *recordMetrics) error {
	cfg.Consumer.Offsets.Initial = sarama.OffsetOldest
	cfg.Producer.RequiredAcks = sarama.WaitForAll
	cfg.Producer.Flush.Frequency = linger
	cfg.Producer.Return.Successes = true
	handler := saramaHandler{job: j, metrics: metrics}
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
	metrics  *recordMetrics // may be nil
}

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h saramaHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		if h.metrics == nil {
			h.process(m)
		} else {
			began := time.Now()
			h.process(m)
			h.metrics.observe(m.Timestamp, began)
		}
		session.MarkMessage(m, "")
	}
	return nil
}

func (h saramaHandler) process(m *sarama.ConsumerMessage) {
	read(m.Value)
	if h.forwards() {
		h.producer.Input() <- &sarama.ProducerMessage{Topic: h.output, Key: sarama.ByteEncoder(m.Key), Value: sarama.ByteEncoder(m.Value[:outputBytes])}
	} else {
		h.handle(1)
	}
}

// recordMetrics has the three series that plugin/prom updates for each record, with the same buckets. They need no
// lookup of labels, which is the cheapest usual way to record them.
type recordMetrics struct {
	waited, took prometheus.Histogram
	handled      prometheus.Counter
}

func newRecordMetrics() *recordMetrics {
	waits := []float64{.01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 20, 30, 60, 120, 300, 900, 3600}
	durations := []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300}
	return &recordMetrics{
		waited:  prometheus.NewHistogram(prometheus.HistogramOpts{Name: "wait_seconds", Buckets: waits}),
		took:    prometheus.NewHistogram(prometheus.HistogramOpts{Name: "duration_seconds", Buckets: durations}),
		handled: prometheus.NewCounter(prometheus.CounterOpts{Name: "records_total"}),
	}
}

// observe is called when a record has been handled.
func (m *recordMetrics) observe(written, began time.Time) {
	m.took.Observe(time.Since(began).Seconds())
	m.waited.Observe(began.Sub(written).Seconds())
	m.handled.Inc()
}
