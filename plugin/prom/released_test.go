package prom_test

import (
	"context"
	"regexp"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/plugin/prom"
)

// The API that was released in 153a1e2.
var (
	_ prometheus.Collector                          = (*prom.Metrics)(nil)
	_ func(group string) *prom.Metrics              = prom.New
	_ func(*prom.Metrics, member.Event)             = (*prom.Metrics).Observe
	_ func(*prom.Metrics, *member.Member)           = (*prom.Metrics).Watch
	_ func(*prom.Metrics, chan<- prometheus.Metric) = (*prom.Metrics).Collect
	_ func(*prom.Metrics, chan<- *prometheus.Desc)  = (*prom.Metrics).Describe
)

// The API that b3276e33 added.
var _ func(*prom.Metrics, context.Context, []*kgo.Record) (context.Context, func(member.HandlerCall)) = (*prom.Metrics).Monitor

// The released metrics still exist with the same labels, so that dashboards and alerts keep working.
func TestReleasedMetricsStillExist(t *testing.T) {
	described := make(chan *prometheus.Desc, 1000)
	prom.New("g").Describe(described)
	close(described)
	parts := regexp.MustCompile(`fqName: "(\w+)".*constLabels: \{group="g"\}, variableLabels: \{(.*)\}\}`)
	labels := make(map[string]string)
	for d := range described {
		if found := parts.FindStringSubmatch(d.String()); found != nil {
			labels[found[1]] = found[2]
		}
	}
	for name, want := range map[string]string{
		// In 153a1e2.
		"groupkit_events_total":            "kind",
		"groupkit_fallbacks_total":         "",
		"groupkit_generation":              "",
		"groupkit_handler_lag":             "topic,partition",
		"groupkit_handler_queued_records":  "topic,partition",
		"groupkit_handler_seconds":         "topic,partition",
		"groupkit_health":                  "health",
		"groupkit_leader":                  "",
		"groupkit_lease_remaining_seconds": "",
		"groupkit_partitions_owned":        "",
		"groupkit_plan_duration_seconds":   "",
		"groupkit_plan_moves_total":        "",
		"groupkit_rebalances_total":        "cause",
		"groupkit_state":                   "state",
		"groupkit_term":                    "",
		"groupkit_terms_total":             "",

		// Added up to b3276e33.
		"groupkit_handler_blocked_seconds":  "topic,partition,cause",
		"groupkit_handler_demand":           "topic,partition",
		"groupkit_handler_duration_seconds": "topic,outcome",
		"groupkit_handler_paused":           "topic,partition",
		"groupkit_handler_records_total":    "topic,outcome",
		"groupkit_handler_retries_total":    "topic",
		"groupkit_load_capacity":            "",
		"groupkit_load_demand":              "",
		"groupkit_missed_records_total":     "",
		"groupkit_ready":                    "",

		// Added in 55ba338f.
		"groupkit_handler_wait_seconds": "topic",
		"groupkit_members_needed":       "",
		"groupkit_scale_limited":        "reason",

		// Added in aacd1e87.
		"groupkit_degraded": "",
	} {
		if got, found := labels[name]; !found || got != want {
			t.Errorf("%s has the labels %q (found: %t), want %q", name, got, found, want)
		}
	}
}
