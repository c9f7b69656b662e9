package docs

import (
	"os"
	"strings"
	"testing"
)

// excerpts lists the pages with snippets that a test compiles and runs.
var excerpts = map[string]struct {
	test     string
	snippets int
}{
	"docs/library/real-kafka.md": {"integration/cluster/failover_test.go", 1},
	"docs/library/consuming.md":  {"docs/acknowledged_test.go", 1},
	"docs/library/health.md":     {"integration/suite/features/outdated_credentials_test.go", 2},
	"docs/library/stateful.md":   {"member/membertest/join_test.go", 2},
	"docs/library/testing.md":    {"member/membertest/restart_test.go", 1},
	"docs/start/migrating.md":    {"integration/suite/features/porting_test.go", 1},
}

// isExcerpt reports whether a snippet has only lines of its page's test.
func isExcerpt(t *testing.T, page, snippet string) bool {
	t.Helper()
	from, listed := excerpts[page]
	if !listed {
		return false
	}
	source, err := os.ReadFile("../" + from.test)
	if err != nil {
		t.Fatal(err)
	}
	unindented := strings.ReplaceAll(string(source), "\n\t", "\n")
	for part := range strings.SplitSeq(snippet, "…\n") {
		if !strings.Contains(unindented, part) && !strings.Contains(string(source), part) {
			return false
		}
	}
	return true
}

func TestPagesShowTheirIntegrationTests(t *testing.T) {
	all := pages(t)
	for page, want := range excerpts {
		got := 0
		for _, snippet := range goFence.FindAllStringSubmatch(all[page], -1) {
			if isExcerpt(t, page, snippet[1]) {
				got++
			}
		}
		if got != want.snippets {
			t.Errorf("%s has %d snippets that match %s, want %d", page, got, want.test, want.snippets)
		}
	}
}
