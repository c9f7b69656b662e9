package harness

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const electionsPage = "docs/groupctl/leaders.md"

// CheckManual compares a block of the manual with groupctl's output. The first lines must match,
// except for numbers. With GROUPKIT_DOCS=1 it rewrites the block instead.
func CheckManual(t *testing.T, block, command, output string) {
	t.Helper()
	path := filepath.Join(root(), electionsPage)
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	begin := "<!-- seen: " + block + " -->\n```console\n"
	before, rest, found := strings.Cut(string(page), begin)
	content, after, closed := strings.Cut(rest, "```\n")
	if !found || !closed {
		t.Fatalf("the page on elections has no block %q", block)
	}
	fresh := "$ groupctl " + command + "\n" + output
	if os.Getenv("GROUPKIT_DOCS") == "1" {
		if err := os.WriteFile(path, []byte(before+begin+fresh+"```\n"+after), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	head := func(text string) string {
		_, output, _ := strings.Cut(text, "\n")
		line, _, _ := strings.Cut(output, "\n")
		return strings.Join(strings.Fields(regexp.MustCompile(`[0-9.:]+`).ReplaceAllString(line, "0")), " ")
	}
	if head(content) != head(fresh) {
		t.Errorf("%s shows %q as\n%s\nwant\n%s\nrun the test with GROUPKIT_DOCS=1", electionsPage, block, content, fresh)
	}
}
