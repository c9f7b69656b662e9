package monitoring

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/goldentest"
)

// otelName matches the name of an instrument or attribute.
var otelName = regexp.MustCompile(`\("(groupkit\.[a-z_.]+)"`)

// Dashboards and alerts rely on the names of the exporter and of plugin/otel. plugin/prom has its own list.
func TestLatestReleaseMetricsStillExist(t *testing.T) {
	var lines []string
	for _, name := range served(t) {
		lines = append(lines, "exporter "+name)
	}
	sources, err := filepath.Glob("../plugin/otel/*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range sources {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		for _, match := range otelName.FindAllStringSubmatch(read(t, path), -1) {
			lines = append(lines, "otel "+match[1])
		}
	}
	goldentest.CheckRelease(t, lines)
}
