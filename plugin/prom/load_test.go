package prom_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
	"github.com/groupkit/groupkit/plugin/prom"
)

// One record arrives per second, and takes half a second.
func TestLoadIsExportedOnlyIfItIsMeasured(t *testing.T) {
	for name, c := range map[string]struct {
		config member.Config
		want   string
	}{
		"a limit":        {member.Config{AutoBalance: true, Concurrency: 2}, "groupkit_handler_demand 0.5, groupkit_load_capacity 2.0, groupkit_load_demand 0.5"},
		"no limit":       {member.Config{AutoBalance: true}, "groupkit_handler_demand 0.5, groupkit_load_demand 0.5"},
		"no AutoBalance": {member.Config{Concurrency: 2}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("orders", 1)
				c.config.Group, c.config.Topics = "g", []string{"orders"}
				m := kafka.Start(c.config, member.Each(func(context.Context, *kgo.Record) error { time.Sleep(time.Second / 2); return nil }))
				metrics, registry := prom.New("g"), prometheus.NewPedanticRegistry()
				metrics.Watch(m.Member)
				registry.MustRegister(metrics)
				for range 60 {
					kafka.Produce("orders", "order")
					time.Sleep(time.Second)
				}
				families, err := registry.Gather()
				var series []string
				for _, family := range families {
					if name := family.GetName(); strings.HasSuffix(name, "_demand") || strings.HasSuffix(name, "_capacity") {
						series = append(series, fmt.Sprintf("%s %.1f", name, family.GetMetric()[0].GetGauge().GetValue()))
					}
				}
				if got := strings.Join(series, ", "); err != nil || got != c.want {
					t.Errorf("got %q and error %v, want %q", got, err, c.want)
				}
			})
		})
	}
}

// One record arrives per second in a single partition, and takes two seconds.
func TestOnlyTheLeaderExportsTheScale(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("orders", 1)
		config := member.Config{Group: "g", Topics: []string{"orders"}, AutoBalance: true, Concurrency: 1}
		handler := member.Each(func(context.Context, *kgo.Record) error { time.Sleep(2 * time.Second); return nil })
		members := []*membertest.Member{kafka.Start(config, handler), kafka.Start(config, handler)}
		for range 180 {
			kafka.Produce("orders", "order")
			time.Sleep(time.Second)
		}
		for _, m := range members {
			metrics, registry := prom.New("g"), prometheus.NewPedanticRegistry()
			metrics.Watch(m.Member)
			registry.MustRegister(metrics)
			families, err := registry.Gather()
			got, want := "", ""
			for _, family := range families {
				if name := family.GetName(); name == "groupkit_members_needed" || name == "groupkit_scale_limited" {
					for _, series := range family.GetMetric() {
						labels := series.GetLabel()
						got += fmt.Sprintf("%s %s %v; ", name, labels[len(labels)-1].GetValue(), series.GetGauge().GetValue())
					}
				}
			}
			if scale, _ := m.Scale(); m.Leading() {
				want = fmt.Sprintf("groupkit_members_needed g %d; groupkit_scale_limited downstream 0; groupkit_scale_limited partitions 1; ", scale.Needed)
			}
			if err != nil || got != want {
				t.Errorf("leading %v: got %q and error %v, want %q", m.Leading(), got, err, want)
			}
		}
		if members[0].Leading() == members[1].Leading() {
			t.Errorf("got Leading %v on both members, want one leader", members[0].Leading())
		}
	})
}
