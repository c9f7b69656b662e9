package prom

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// Monitor records a handler call; append it to member.Config.Monitors.
func (m *Metrics) Monitor(ctx context.Context, records []*kgo.Record) (context.Context, func(member.HandlerCall)) {
	series := m.seriesOf(records[0].Topic)
	if ctx.Value(attemptedKey{m}) != nil {
		return ctx, series.done
	}
	series.observeWaits(records)
	if ctx == context.Background() {
		return m.attempted, series.done
	}
	return context.WithValue(ctx, attemptedKey{m}, true), series.done
}

// attemptedKey is the context key that marks retries: they get the context of the first attempt.
type attemptedKey struct{ by *Metrics }

// topicSeries holds the series that every record updates. Looking them up by label would cost more than
// consuming a small record.
type topicSeries struct {
	metrics *Metrics
	topic   string

	waited  prometheus.Observer
	took    func() prometheus.Observer // of successful calls; the first one creates the series
	handled prometheus.Counter
	done    func(member.HandlerCall) // observeCall, allocated once
}

func (m *Metrics) seriesOf(topic string) *topicSeries {
	series, known := m.topics.Load(topic)
	if !known {
		series, _ = m.topics.LoadOrStore(topic, m.newSeries(topic))
	}
	return series.(*topicSeries)
}

func (m *Metrics) newSeries(topic string) *topicSeries {
	const handled = string(member.OutcomeHandled)
	m.topicAtZero(topic)
	s := &topicSeries{
		metrics: m,
		topic:   topic,
		waited:  m.waited.WithLabelValues(topic),
		took:    sync.OnceValue(func() prometheus.Observer { return m.handled.WithLabelValues(topic, handled) }),
		handled: m.records.WithLabelValues(topic, handled),
	}
	s.done = s.observeCall
	return s
}

// observeWaits omits records without a timestamp, and retried or replayed records, which keep their
// original timestamp.
func (s *topicSeries) observeWaits(records []*kgo.Record) {
	now := time.Now()
	for _, r := range records {
		if r.Partition >= 0 && r.Timestamp.UnixMilli() > 0 {
			s.waited.Observe(max(0, now.Sub(r.Timestamp).Seconds()))
		}
	}
}

func (s *topicSeries) observeCall(call member.HandlerCall) {
	if call.Handled > 0 {
		s.handled.Add(float64(call.Handled))
	}
	if call.Outcome == member.OutcomeHandled {
		s.took().Observe(call.Took.Seconds())
		return
	}
	m := s.metrics
	m.handled.WithLabelValues(s.topic, string(call.Outcome)).Observe(call.Took.Seconds())
	switch call.Outcome {
	case member.OutcomeSkipped, member.OutcomeDeadLettered:
		m.records.WithLabelValues(s.topic, string(call.Outcome)).Add(float64(call.Left))
	case member.OutcomeRetried:
		m.retries.WithLabelValues(s.topic).Add(float64(call.Left))
	}
}
