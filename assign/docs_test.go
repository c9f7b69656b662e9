package assign_test

import (
	"os"
	"strings"
	"testing"
)

// The whole plan in the custom assignor guide must match ExampleNew.
func TestDocsShowTheExample(t *testing.T) {
	page, err := os.ReadFile("../docs/library/custom-assignors.md")
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile("example_test.go")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "## Writing the whole plan")
	_, rest, _ := strings.Cut(section, "```go\n")
	shown, _, found := strings.Cut(rest, "```")
	if !found {
		t.Fatal("got no Go code block in the page, want one")
	}
	indented := "\t" + strings.ReplaceAll(strings.TrimSuffix(shown, "\n"), "\n", "\n\t") + "\n"
	if !strings.Contains(string(source), indented) {
		t.Errorf("want the page's code in example_test.go, got no match for:\n%s", shown)
	}
}
