package member_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A new kind of event or cause must be added to plugin/prom too, whose counters begin at 0 so that
// alerts see the first one.
func TestMetricsKnowEachKind(t *testing.T) {
	series, err := os.ReadFile("../plugin/prom/zero.go")
	if err != nil {
		t.Fatal(err)
	}
	sources, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	kind, found := regexp.MustCompile(`(?m)^\s*(\w+)\s+(?:EventKind|CauseKind) = ("[\w-]+")`), 0
	for _, path := range sources {
		code, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range kind.FindAllStringSubmatch(string(code), -1) {
			if found++; !strings.Contains(string(series), match[2]) {
				t.Errorf("%s is missing in plugin/prom/zero.go; add %s", match[1], match[2])
			}
		}
	}
	if found < 40 {
		t.Errorf("only %d kinds are found", found)
	}
}
