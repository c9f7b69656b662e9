package prom_test

import (
	"context"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
	"github.com/groupkit/groupkit/plugin/prom"
)

func TestSeriesExpireOnlyForTopicsThatAreNoLongerUsed(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("idle", 1)
		kafka.Produce("idle", "a")
		metrics := prom.New("g")
		cfg := member.Config{Group: "g", Topics: []string{"idle"}, Monitors: []member.Monitor{metrics.Monitor}}
		m := kafka.Start(cfg, func(context.Context, []*kgo.Record) error { return nil })
		m.WaitCommitted()
		metrics.Watch(m.Member)
		registry := prometheus.NewRegistry()
		registry.MustRegister(metrics)
		handle := func(topic string) {
			_, done := metrics.Monitor(t.Context(), []*kgo.Record{{Topic: topic}})
			done(member.HandlerCall{Outcome: member.OutcomeHandled, Handled: 1})
		}

		handle("deleted")
		for _, want := range [][]string{
			{"deleted", "idle", "retried"},
			{"deleted", "idle", "retried"},
			{"deleted", "idle", "retried"}, // the last scrape, after 62 minutes
			{"idle", "retried"},
		} {
			handle("retried") // the member owns only a partition of its retry topic
			if got := topicsOf(t, registry); !slices.Equal(got, want) {
				t.Errorf("got series of the topics %q, want %q", got, want)
			}
			time.Sleep(31 * time.Minute)
		}
	})
}

// topicsOf returns the topics that have a counter or a histogram.
func topicsOf(t *testing.T, registry *prometheus.Registry) []string {
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	topics := make(map[string]bool)
	for _, family := range families {
		for _, series := range family.GetMetric() {
			for _, label := range series.GetLabel() {
				if label.GetName() == "topic" && series.GetGauge() == nil {
					topics[label.GetValue()] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(topics))
}
