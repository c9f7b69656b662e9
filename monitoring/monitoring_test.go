// Package monitoring holds the alerts, the dashboard and the pages about them to the metrics that
// there are.
package monitoring

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/groupkit/groupkit/inspect/metrics"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

var (
	metric   = regexp.MustCompile(`\bgroupkit_[a-z_]+`)
	declared = regexp.MustCompile(`"(groupkit_[a-z_]+)"`)
	alert    = regexp.MustCompile(`(?m)^ *- alert: (\w+)$`)
)

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// served returns the names of what the exporter serves.
func served(t *testing.T) []string {
	t.Helper()
	var names []string
	for _, match := range declared.FindAllStringSubmatch(read(t, "../inspect/metrics/render.go"), -1) {
		names = append(names, match[1])
	}
	if len(names) < 10 {
		t.Fatalf("only %q are found", names)
	}
	return names
}

func promtool(t *testing.T, input []byte, args ...string) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("needs a POSIX shell")
	}
	command := exec.Command("../scripts/promtool.sh", args...)
	command.Stdin = bytes.NewReader(input)
	out, err := command.CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 3 {
		t.Skipf("%s", out) // promtool is unavailable
	}
	if err != nil {
		t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

func TestAlertsFireWhenTheyShould(t *testing.T) {
	promtool(t, nil, "check", "rules", "alerts.yaml")
	promtool(t, nil, "test", "rules", "alerts_test.yaml")
}

// Whoever may join a group chooses its name.
func TestPrometheusReadsWhateverGroupsAreCalled(t *testing.T) {
	var text []byte
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := kafkatest.NewCluster(t, kfake.SeedTopics(1, "orders"), kfake.SeedTopics(50, "__consumer_offsets"))
		client := fake.NewClient(t)
		var offsets kadm.Offsets
		offsets.AddOffset("orders", 0, 0, -1)
		for _, name := range []string{"a\"} 1\n# TYPE x gauge\nx 2", `back\slash\`, "\r\t{,}", "日本", "zero\x00", "\xff\xfe", "last"} {
			if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), name, offsets); err != nil {
				t.Fatal(err)
			}
		}
		exporter := metrics.New(client, metrics.Options{})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := exporter.Run(ctx); err != nil {
			t.Fatal(err)
		}
		text = exporter.Text()
	})
	if !strings.Contains(string(text), `groupkit_group_lag{group="last"} 0`) {
		t.Errorf("%s", text)
	}
	promtool(t, text, "check", "metrics")
}

// expressions returns what a dashboard asks Prometheus for, with its variables filled in.
func expressions(t *testing.T, path string) []string {
	t.Helper()
	var board struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	if err := json.Unmarshal([]byte(read(t, path)), &board); err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, panel := range board.Panels {
		for _, target := range panel.Targets {
			all = append(all, strings.NewReplacer("$job", ".*", "$group", ".*", "$topic", ".*", "$__rate_interval", "5m", "$__range", "3h").Replace(target.Expr))
		}
	}
	if len(all) < 10 {
		t.Fatalf("only %q are found", all)
	}
	return all
}

func TestTheDashboardsExpressionsAreValid(t *testing.T) {
	rules := "groups:\n- name: dashboards\n  rules:\n"
	for i, expression := range append(expressions(t, "dashboard.json"), expressions(t, "../plugin/prom/dashboard.json")...) {
		rules += fmt.Sprintf("  - record: expression_%d\n    expr: %q\n", i, expression)
	}
	path := filepath.Join(t.TempDir(), "rules.yaml")
	if err := os.WriteFile(path, []byte(rules), 0o600); err != nil {
		t.Fatal(err)
	}
	promtool(t, nil, "check", "rules", path)
}

func TestNamedMetricsExist(t *testing.T) {
	exist := served(t)
	ofMembers := metric.FindAllString(read(t, "../docs/library/telemetry.md"), -1)
	for _, path := range []string{"alerts.yaml", "alerts_test.yaml", "dashboard.json", "../docs/groupctl/alerts.md", "../docs/groupctl/runbook.md"} {
		named := metric.FindAllString(read(t, path), -1)
		for _, name := range named {
			isOfMember := strings.HasSuffix(path, "runbook.md") && slices.Contains(ofMembers, name)
			if !slices.Contains(exist, name) && !isOfMember {
				t.Errorf("%s names %s, which the exporter does not serve", path, name)
			}
		}
	}
	page := metric.FindAllString(read(t, "../docs/groupctl/alerts.md"), -1)
	for _, name := range exist {
		if !slices.Contains(page, name) {
			t.Errorf("docs/groupctl/alerts.md leaves out %s", name)
		}
	}
}

// TestEachAlertHasItsPlaceInTheRunbook looks for a section with three commands.
func TestEachAlertHasItsPlaceInTheRunbook(t *testing.T) {
	rules, runbook := read(t, "alerts.yaml"), read(t, "../docs/groupctl/runbook.md")
	alerts := alert.FindAllStringSubmatch(rules, -1)
	if len(alerts) < 5 {
		t.Fatalf("only %q are found", alerts)
	}
	for _, match := range alerts {
		name := match[1]
		if !strings.Contains(rules, "/docs/groupctl/runbook.md#"+strings.ToLower(name)+"\n") {
			t.Errorf("no runbook_url leads to %s", name)
		}
		_, section, found := strings.Cut(runbook, "\n## "+name+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		_, commands, _ := strings.Cut(section, "```sh\n")
		commands, _, _ = strings.Cut(commands, "```")
		if n := strings.Count(commands, "\n"); !found || n != 3 {
			t.Errorf("the runbook has %d commands for %s, want 3", n, name)
		}
	}
}
