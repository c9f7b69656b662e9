package prom_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/groupkit/groupkit/plugin/prom"
)

var (
	description = regexp.MustCompile(`fqName: "(\w+)".*variableLabels: \{(.*)\}\}`)
	selector    = regexp.MustCompile(`\b(groupkit_\w+)(?:\{([^}]*)\})?`)
	matcher     = regexp.MustCompile(`(\w+)(?:=~|!=|!~|=)"([^"]*)"`)
	grouping    = regexp.MustCompile(`\bby \(([^)]*)\)`)
	constant    = regexp.MustCompile(`(?m)^\s*[A-Z]\w+\s+(?:EventKind|HealthState|Outcome|CauseKind|State) = "([\w-]+)"`)
)

// labelValues returns the constants of package member that a label may have as its value.
func labelValues(t *testing.T) (all []string) {
	t.Helper()
	sources, err := filepath.Glob("../../member/*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range sources {
		code, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range constant.FindAllStringSubmatch(string(code), -1) {
			all = append(all, match[1])
		}
	}
	if len(all) < 50 {
		t.Fatalf("found %d constants, want at least 50", len(all))
	}
	return all
}

// labelsOf returns the labels of each metric, by its name.
func labelsOf(m *prom.Metrics) map[string][]string {
	described := make(chan *prometheus.Desc, 1000)
	m.Describe(described)
	close(described)
	labels := make(map[string][]string)
	for d := range described {
		parts := description.FindStringSubmatch(d.String())
		labels[parts[1]] = append(strings.Split(parts[2], ","), "group", "job", "instance")
	}
	return labels
}

// Each expression may use only metrics, labels and label values that exist.
func TestTheDashboardQueriesExistingSeries(t *testing.T) {
	var board struct {
		Panels     []struct{ Targets []struct{ Expr string } }
		Templating struct{ List []struct{ Query any } }
	}
	text, err := os.ReadFile("dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &board); err != nil {
		t.Fatal(err)
	}
	var expressions []string
	for _, panel := range board.Panels {
		for _, target := range panel.Targets {
			expressions = append(expressions, target.Expr)
		}
	}
	for _, variable := range board.Templating.List {
		if query, ok := variable.Query.(map[string]any); ok {
			expressions = append(expressions, query["query"].(string))
		}
	}
	if len(expressions) < 20 {
		t.Fatalf("found %d expressions, want at least 20", len(expressions))
	}

	values := append(labelValues(t), "follower")
	metrics := labelsOf(prom.New("g"))
	for _, expression := range expressions {
		used := selector.FindAllStringSubmatch(expression, -1)
		if len(used) == 0 {
			t.Errorf("%s queries no groupkit metric, want at least one", expression)
		}
		var all []string
		for _, u := range used {
			name := u[1]
			for _, suffix := range []string{"_bucket", "_sum", "_count"} {
				if base, found := strings.CutSuffix(name, suffix); found {
					name = base
				}
			}
			labels, found := metrics[name]
			if !found {
				t.Errorf("%s queries %s, want a metric that exists", expression, u[1])
			}
			all = append(all, labels...)
			for _, m := range matcher.FindAllStringSubmatch(u[2], -1) {
				if !slices.Contains(labels, m[1]) {
					t.Errorf("%s matches the label %s, want a label of %s", expression, m[1], name)
				}
				for value := range strings.SplitSeq(m[2], "|") {
					if !strings.HasPrefix(value, "$") && !slices.Contains(values, value) {
						t.Errorf("%s matches the value %s, want one that %s can have", expression, value, m[1])
					}
				}
			}
		}
		for _, by := range grouping.FindAllStringSubmatch(expression, -1) {
			for label := range strings.SplitSeq(by[1], ", ") {
				if label != "le" && !slices.Contains(all, label) {
					t.Errorf("%s groups by %s, want a label of its metrics", expression, label)
				}
			}
		}
	}
}
