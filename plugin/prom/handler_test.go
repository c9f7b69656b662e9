package prom_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
	"github.com/groupkit/groupkit/plugin/prom"
)

// TestHandlersAreMeasured has a handler that takes 20 ms, fails once on "again", and always on "bad".
func TestHandlersAreMeasured(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("orders", 1)
		kafka.CreateTopic("dead", 1)
		kafka.Produce("orders", "good", "again", "bad", "good")
		metrics := prom.New("g")
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(metrics)
		failed := false
		m := kafka.Start(member.Config{
			Group: "g", Topics: []string{"orders"}, Monitors: []member.Monitor{metrics.Monitor},
			Attempts: 3, DeadLetterTopic: "dead",
			OnFailure: func(context.Context, member.Failure) member.Decision { return member.DeadLetter },
		}, member.Each(func(_ context.Context, r *kgo.Record) error {
			time.Sleep(20 * time.Millisecond)
			if string(r.Value) == "bad" || string(r.Value) == "again" && !failed {
				failed = true
				return errors.New("no")
			}
			return nil
		}))
		m.WaitCommitted()
		awaitSeries(t, serve(t, promhttp.HandlerFor(registry, promhttp.HandlerOpts{})),
			`groupkit_handler_records_total{group="g",outcome="handled",topic="orders"} 3`,
			`groupkit_handler_records_total{group="g",outcome="dead-lettered",topic="orders"} 1`,
			`groupkit_handler_wait_seconds_count{group="g",topic="orders"} 4`,
			`groupkit_handler_retries_total{group="g",topic="orders"} 3`,
			`groupkit_handler_duration_seconds_count{group="g",outcome="handled",topic="orders"} 3`,
			`groupkit_handler_duration_seconds_count{group="g",outcome="retried",topic="orders"} 3`,
			`groupkit_handler_duration_seconds_count{group="g",outcome="dead-lettered",topic="orders"} 1`,
			`groupkit_handler_duration_seconds_sum{group="g",outcome="handled",topic="orders"} 0\.06\d*`,
			`groupkit_handler_duration_seconds_bucket{group="g",outcome="handled",topic="orders",le="0.01"} 0`,
			`groupkit_handler_duration_seconds_bucket{group="g",outcome="handled",topic="orders",le="0.025"} 3`,
		)
	})
}

func TestMetricsHaveNoRecordContents(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("orders", 1)
		kafka.CreateTopic("dead", 1)
		const marker = "s3cr3t"
		for range 2 {
			text := []byte(marker)
			kafka.ProduceRecords(&kgo.Record{Topic: "orders", Key: text, Value: text, Headers: []kgo.RecordHeader{{Key: marker, Value: text}}})
		}
		metrics, registry := prom.New("g"), prometheus.NewPedanticRegistry()
		registry.MustRegister(metrics)
		m := kafka.Start(member.Config{
			Group: "g", Topics: []string{"orders"}, Monitors: []member.Monitor{metrics.Monitor}, OnEvent: metrics.Observe,
			Order: member.ByKey, Attempts: 2, DeadLetterTopic: "dead",
			OnFailure: func(context.Context, member.Failure) member.Decision { return member.DeadLetter },
		}, member.Each(func(_ context.Context, r *kgo.Record) error {
			if r.Offset == 0 {
				return fmt.Errorf("cannot parse %s", r.Value)
			}
			return nil
		}))
		metrics.Watch(m.Member)
		m.WaitCommitted()
		families, err := registry.Gather()
		if text := fmt.Sprint(families); err != nil || !strings.Contains(text, "dead-lettered") || strings.Contains(text, marker) {
			t.Errorf("got %s and the error %v, want a dead-lettered record, and no %q", text, err, marker)
		}
	})
}

func TestTheWaitIsMeasuredForEachNewRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		metrics, registry := prom.New("g"), prometheus.NewPedanticRegistry()
		registry.MustRegister(metrics)
		now := time.Now()
		metrics.Monitor(t.Context(), []*kgo.Record{
			{Topic: "orders", Timestamp: now.Add(-2 * time.Second)},
			{Topic: "orders", Timestamp: now.Add(-5 * time.Second)},
			{Topic: "orders", Timestamp: now.Add(time.Minute)}, // the producer's clock is ahead
			{Topic: "orders", Timestamp: time.UnixMilli(-1)},   // no timestamp
		})
		metrics.Monitor(t.Context(), []*kgo.Record{{Topic: "orders", Partition: -1, Timestamp: now.Add(-time.Hour)}})
		awaitSeries(t, serve(t, promhttp.HandlerFor(registry, promhttp.HandlerOpts{})),
			`groupkit_handler_wait_seconds_count{group="g",topic="orders"} 3`,
			`groupkit_handler_wait_seconds_sum{group="g",topic="orders"} 7`,
		)
	})
}

// Series for events, causes and outcomes exist before their first increment.
func TestCountersBeginAtZero(t *testing.T) {
	metrics := prom.New("g")
	metrics.Monitor(t.Context(), []*kgo.Record{{Topic: "orders"}})
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(metrics)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	zero := make(map[string]bool)
	for _, family := range families {
		for _, series := range family.GetMetric() {
			for _, label := range series.GetLabel() {
				zero[label.GetName()+" "+label.GetValue()] = series.GetCounter().GetValue() == 0
			}
		}
	}
	for _, series := range []string{
		"kind " + string(member.EventDeadLettered), "cause " + string(member.CauseLeft), "cause follower",
		"outcome " + string(member.OutcomeHandled), "outcome " + string(member.OutcomeSkipped), "outcome " + string(member.OutcomeDeadLettered),
	} {
		if !zero[series] {
			t.Errorf("got no zero series for %s, want one", series)
		}
	}
}

func TestEachScrapeHasTheCallsOfAllPartitionsOnce(t *testing.T) {
	metrics, registry := prom.New("g"), prometheus.NewPedanticRegistry()
	registry.MustRegister(metrics)
	var workers sync.WaitGroup
	for partition := range int32(40) {
		workers.Go(func() {
			for range 300 {
				_, done := metrics.Monitor(t.Context(), []*kgo.Record{{Topic: "orders", Partition: partition, Timestamp: time.Now()}})
				done(member.HandlerCall{Outcome: member.OutcomeHandled, Handled: 1, Took: 2 * time.Second})
			}
		})
	}
	workers.Wait()
	for range 2 {
		awaitSeries(t, serve(t, promhttp.HandlerFor(registry, promhttp.HandlerOpts{})),
			`groupkit_handler_records_total{group="g",outcome="handled",topic="orders"} 12000`,
			`groupkit_handler_wait_seconds_count{group="g",topic="orders"} 12000`,
			`groupkit_handler_duration_seconds_sum{group="g",outcome="handled",topic="orders"} 24000`,
		)
	}
}
