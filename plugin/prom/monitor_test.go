package prom_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
	"github.com/groupkit/groupkit/plugin/prom"
)

// A keeper wraps Metrics.Monitor under the same name. It returns the same results, but changes and keeps its records.
type keeper struct {
	*prom.Metrics
	kept []*kgo.Record
}

func (k *keeper) Monitor(ctx context.Context, records []*kgo.Record) (context.Context, func(member.HandlerCall)) {
	values, done := k.Metrics.Monitor(ctx, records)
	records[0].Key = []byte("monitor")
	k.kept = append(k.kept, records[0])
	return values, done
}

func TestMonitorMayBeWrappedByOneThatChangesAndKeepsRecords(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("orders", 1)
		kafka.Produce("orders", "a", "b", "c")
		before, after := &keeper{Metrics: prom.New("g")}, &keeper{Metrics: prom.New("g")}
		monitors := []member.Monitor{before.Monitor, prom.New("g").Monitor, after.Monitor}
		var delivered []string
		kafka.Start(member.Config{Group: "g", Topics: []string{"orders"}, Monitors: monitors}, member.Each(func(_ context.Context, r *kgo.Record) error {
			delivered = append(delivered, string(r.Key)+string(r.Value))
			*r = kgo.Record{Offset: -1}
			if len(delivered) == 2 {
				return errors.New("once")
			}
			return nil
		})).WaitCommitted()

		want := []string{"a", "b", "b", "c"}
		if !slices.Equal(delivered, want) {
			t.Errorf("the handler got %q, want %q", delivered, want)
		}
		for _, k := range []*keeper{before, after} {
			var kept []string
			for _, r := range k.kept {
				kept = append(kept, string(r.Value))
			}
			if !slices.Equal(kept, want) {
				t.Errorf("a wrapper kept %q, want %q", kept, want)
			}
		}
	})
}

// Each bound is observed exactly, and a nanosecond to either side, often enough to fill the shards.
func TestMonitorHistogramsEqualThoseOfThePrometheusClient(t *testing.T) {
	for name, bounds := range map[string][]float64{
		"groupkit_handler_duration_seconds": {.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300},
		"groupkit_handler_wait_seconds":     {.01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 20, 30, 60, 120, 300, 900, 3600},
	} {
		synctest.Test(t, func(t *testing.T) {
			metrics, registry := prom.New("g"), prometheus.NewPedanticRegistry()
			twin := prometheus.NewHistogram(prometheus.HistogramOpts{Name: "twin", Buckets: bounds})
			registry.MustRegister(metrics, twin)
			for partition := range int32(100) {
				for _, bound := range bounds {
					for _, offset := range []time.Duration{-1, 0, 1} {
						d := time.Duration(bound*float64(time.Second)) + offset
						_, done := metrics.Monitor(t.Context(), []*kgo.Record{{Topic: "orders", Partition: partition, Timestamp: time.Now().Add(-d)}})
						done(member.HandlerCall{Outcome: member.OutcomeHandled, Handled: 1, Took: d})
						twin.Observe(d.Seconds())
					}
				}
			}
			got, want := describeHistogram(t, registry, name), describeHistogram(t, registry, "twin")
			if got != want {
				t.Errorf("%s: got %s, want %s", name, got, want)
			}
		})
	}
}

// describeHistogram rounds the sum, which depends on the order of the observations.
func describeHistogram(t *testing.T, registry *prometheus.Registry, name string) string {
	t.Helper()
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range families {
		if family.GetName() == name {
			h := family.GetMetric()[0].GetHistogram()
			return fmt.Sprintf("count %d, sum %.3f, buckets %v, created %v", h.GetSampleCount(), h.GetSampleSum(), h.GetBucket(), h.GetCreatedTimestamp())
		}
	}
	t.Fatalf("got no metric %s, want a histogram", name)
	return ""
}
