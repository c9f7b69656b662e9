package prom_test

import (
	"regexp"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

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

// The metrics of 153a1e2 still exist with the same labels, so its dashboards and alerts keep working.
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
	} {
		if got, found := labels[name]; !found || got != want {
			t.Errorf("%s has the labels %q (found: %t), want %q", name, got, found, want)
		}
	}
}
