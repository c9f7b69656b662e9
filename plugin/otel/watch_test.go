package otel_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/plugin/otel"
)

// gauges returns the gauges that are not 0, sorted, as "name attribute values = value".
func (l *lab) gauges() (lines []string) {
	var all metricdata.ResourceMetrics
	if err := l.reader.Collect(l.t.Context(), &all); err != nil {
		l.t.Fatal(err)
	}
	add := func(name string, attrs attribute.Set, value float64) {
		for _, a := range attrs.ToSlice() {
			name += " " + a.Value.AsString()
		}
		if value != 0 {
			lines = append(lines, fmt.Sprintf("%s = %.0f", name, value))
		}
	}
	for _, scope := range all.ScopeMetrics {
		for _, m := range scope.Metrics {
			switch data := m.Data.(type) {
			case metricdata.Gauge[int64]:
				for _, p := range data.DataPoints {
					add(m.Name, p.Attributes, float64(p.Value))
				}
			case metricdata.Gauge[float64]:
				for _, p := range data.DataPoints {
					add(m.Name, p.Attributes, p.Value)
				}
			}
		}
	}
	slices.Sort(lines)
	return lines
}

func TestWatchShowsBlockedAndPausedPartitions(t *testing.T) {
	test(t, []string{"good", "1", "2"}, func(t *testing.T, l *lab) {
		called := make(chan struct{}, 1000)
		m := l.handle(member.Config{OnFailure: func(context.Context, member.Failure) member.Decision { return member.Retry }},
			member.Each(func(_ context.Context, r *kgo.Record) error {
				if string(r.Value) == "good" { // so that the member is ready
					return nil
				}
				called <- struct{}{}
				return errBad
			}))
		registration, err := otel.Watch(m.Member, l.options()...)
		if err != nil {
			t.Fatal(err)
		}
		check := func(want ...string) {
			t.Helper()
			if got := l.gauges(); !slices.Equal(got, want) {
				t.Errorf("got gauges\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
		}
		const lag, working, ready = "groupkit.handler.lag billing orders 0 = 2", "groupkit.health working billing = 1", "groupkit.ready billing = 1"
		<-called
		time.Sleep(time.Minute)
		check("groupkit.handler.blocked handler-failing billing orders 0 = 60", lag, working, ready)
		m.Pause("orders", 0)
		check(lag, "groupkit.handler.paused billing orders 0 = 1", working, ready)
		if err := m.Stop(); err != nil {
			t.Fatal(err)
		}
		if got := l.gauges(); slices.Contains(got, ready) {
			t.Errorf("got gauges %q after the member stopped, want groupkit.ready to be 0", got)
		}
		if err := registration.Unregister(); err != nil {
			t.Fatal(err)
		}
		check()
	})
}

// One record arrives per second, and takes 0.9 s. The gauges are rounded.
func TestWatchShowsTheMeasuredLoad(t *testing.T) {
	test(t, nil, func(t *testing.T, l *lab) {
		m := l.handle(member.Config{AutoBalance: true, Concurrency: 4},
			member.Each(func(context.Context, *kgo.Record) error { time.Sleep(900 * time.Millisecond); return nil }))
		if _, err := otel.Watch(m.Member, l.options()...); err != nil {
			t.Fatal(err)
		}
		for range 60 {
			l.Produce("orders", "order")
			time.Sleep(time.Second)
		}
		got := l.gauges()
		for _, want := range []string{"groupkit.handler.demand billing orders 0 = 1", "groupkit.load.demand billing = 1", "groupkit.load.capacity billing = 4"} {
			if !slices.Contains(got, want) {
				t.Errorf("got gauges %q, want %q among them", got, want)
			}
		}
	})
}

// One record arrives per second in a single partition, and takes two seconds.
func TestWatchShowsTheScaleWhileLeading(t *testing.T) {
	test(t, nil, func(t *testing.T, l *lab) {
		m := l.handle(member.Config{AutoBalance: true, Concurrency: 1},
			member.Each(func(context.Context, *kgo.Record) error { time.Sleep(2 * time.Second); return nil }))
		if _, err := otel.Watch(m.Member, l.options()...); err != nil {
			t.Fatal(err)
		}
		check := func(want ...string) {
			t.Helper()
			got := slices.DeleteFunc(l.gauges(), func(line string) bool {
				return !strings.HasPrefix(line, "groupkit.members.") && !strings.HasPrefix(line, "groupkit.scale.")
			})
			if !slices.Equal(got, want) {
				t.Errorf("got gauges %q, want %q", got, want)
			}
		}
		for range 180 {
			l.Produce("orders", "order")
			time.Sleep(time.Second)
		}
		scale, _ := m.Scale()
		check(fmt.Sprint("groupkit.members.needed billing = ", scale.Needed), "groupkit.scale.limited partitions billing = 1")
		if err := m.Stop(); err != nil {
			t.Fatal(err)
		}
		check()
	})
}
