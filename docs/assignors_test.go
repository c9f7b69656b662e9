package docs

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const simpleSample = "EqualSubscriptions(), IgnoreDraining()"

// sampleAssignors lists the assignors in the manual and the examples, with their restrictions.
// examples/quickstart and ExampleNew have the same code as the two pages.
var sampleAssignors = []struct {
	file    string
	start   string // of the sample's first statement
	options string // of assigntest.Check
}{
	{"README.md", "canary :=", `Label("track", "canary", "")`},
	{"assign/hard_cap_test.go", "capped :=", ""},
	{"docs/library/custom-assignors.md", "canary :=", `Label("track", "canary", "")`},
	{"docs/library/custom-assignors.md", "tenants :=", `Label("size", "large", "")`},
	{"docs/library/custom-assignors.md", "lighter :=", ""},
	{"docs/library/custom-assignors.md", "priority :=", `Label("priority", "1", "2", "")`},
	{"integration/cluster/failover_test.go", "bySize :=", `Label("size", "small", "large")`},
	{"assign/example_recipes_test.go", "chosen :=", simpleSample + `, Topics(assign.Topic{Name: "orders", Partitions: 6})`},
	{"assign/example_recipes_test.go", "active :=", ""},
	{"assign/example_recipes_test.go", `assignor := assign.New("tenants"`, `Topics(assign.Topic{Name: "a.logs", Partitions: 3}, assign.Topic{Name: "a.spans", Partitions: 2}, assign.Topic{Name: "b.logs"})`},
	{"member/example_test.go", "even :=", simpleSample},
}

// sampleAssignor matches the code up to the end of an assign.New, assign.Prefer or assign.Require call, and captures its variable.
var sampleAssignor = regexp.MustCompile(`(?s)^.*?(\w+) := (?:assign\.Partial\()?assign\.(?:(?:Prefer|Require)\(.*?|New\(.*?\n\t{1,2}return [^\n]*(?:nil|\(g\)))\n\t?\}\)+`)

// The samples are local variables, so this test copies their source into another test.
func TestSampleAssignorsFollowTheContract(t *testing.T) {
	var tests strings.Builder
	listed := map[string]int{}
	for i, sample := range sampleAssignors {
		listed[sample.file]++
		source, err := os.ReadFile(filepath.Join("..", sample.file))
		if err != nil {
			t.Fatal(err)
		}
		_, rest, _ := strings.Cut(string(source), sample.start)
		match := sampleAssignor.FindStringSubmatch(sample.start + rest)
		if match == nil {
			t.Fatalf("%s: got no assignor after %q, want one", sample.file, sample.start)
		}
		fmt.Fprintf(&tests, "func Test%d(t *testing.T) {\nt.Log(%q)\n%s\nCheck(t, %s, %s)\n}\n", i, sample.file, match[0], match[1], sample.options)
	}
	for page, text := range pages(t) {
		snippets := strings.Join(goFence.FindAllString(text, -1), "")
		if got := strings.Count(snippets, "assign.New(") + strings.Count(snippets, "assign.Prefer(") + strings.Count(snippets, "assign.Require("); got != listed[page] {
			t.Errorf("%s has %d assignors, want the %d in sampleAssignors", page, got, listed[page])
		}
	}
	header := fmt.Sprintf("package samples\nimport . %q\n", imports["assigntest"])
	for _, name := range slices.Sorted(maps.Keys(imports)) {
		if regexp.MustCompile(`\b` + name + `\.[A-Z]`).MatchString(tests.String()) {
			header += fmt.Sprintf("import %q\n", imports[name])
		}
	}
	file := filepath.Join(t.TempDir(), "samples_test.go")
	if err := os.WriteFile(file, []byte(header+tests.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), "go", "test", "-vet=off", file).CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}
