package otel_test

import (
	"maps"
	"testing"

	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/plugin/otel"
)

func TestInstrumentCountsEventsAndKeepsOnEvent(t *testing.T) {
	reader, own := sdkmetric.NewManualReader(), 0
	config := member.Config{Group: "billing"}
	config.OnEvent = func(member.Event) { own++ }
	otel.Instrument(&config, otel.WithMeterProvider(sdkmetric.NewMeterProvider(sdkmetric.WithReader(reader))))
	check := func(want map[string]int64) {
		t.Helper()
		var all metricdata.ResourceMetrics
		if err := reader.Collect(t.Context(), &all); err != nil {
			t.Fatal(err)
		}
		got := map[string]int64{}
		for _, p := range all.ScopeMetrics[0].Metrics[0].Data.(metricdata.Sum[int64]).DataPoints {
			kind, _ := p.Attributes.Value("groupkit.event")
			got[kind.AsString()] = p.Value
		}
		if !maps.Equal(got, want) {
			t.Errorf("got the counts %v, want %v", got, want)
		}
	}
	check(map[string]int64{"load-rebalance": 0})
	config.OnEvent(member.Event{Kind: member.EventLoadRebalance})
	config.OnEvent(member.Event{Kind: member.EventJoining})
	check(map[string]int64{"load-rebalance": 1, "joining": 1})
	if own != 2 {
		t.Errorf("got %d calls of the user's OnEvent, want 2", own)
	}
}
