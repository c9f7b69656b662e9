package examples

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

func TestQuickstartAssignsAndLeads(t *testing.T) {
	t.Parallel()
	address := startBroker(t)
	logs := func(p *program, pattern string) {
		t.Helper()
		eventually(t, p.what+" logs "+pattern, func() bool { _, ok := p.says(pattern); return ok })
	}
	first := startAt(t, address, "quickstart")
	logs(first, `leading with fencing token \d+$`)
	logs(first, `orders/\d: order 1$`)
	second := startAt(t, address, "quickstart")
	logs(second, `orders/\d: order \d+$`)
	if line, ok := second.says("leading with"); ok {
		t.Errorf("got %q from the second member, want one leader", line)
	}
	first.stop()
	logs(second, `leading with fencing token \d+$`)
	token := func(p *program) int64 {
		line, _ := p.says("leading with")
		number, _ := strconv.ParseInt(line[strings.LastIndex(line, " ")+1:], 10, 64)
		return number
	}
	if token(second) <= token(first) {
		t.Errorf("got the token %d after %d, want a higher one", token(second), token(first))
	}
}

func TestReadmeShowsQuickstart(t *testing.T) {
	find := func(path, pattern string) string {
		t.Helper()
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		match := regexp.MustCompile(pattern).FindSubmatch(text)
		if match == nil {
			t.Fatalf("%s does not match %s", path, pattern)
		}
		return string(match[1])
	}
	consumer := find("../README.md", "(?ms)^```go\n(.*?)^```$")
	hooks := find("../README.md", "(?ms)^```go\n.*?^```go\n(.*?)^```$")
	const create = "m, err := member.New"
	_, rest, _ := strings.Cut(consumer, create)
	got := hooks + create + rest // the second sample replaces the first one's config
	want := find("quickstart/main.go", `(?ms)^func run\([^\n]*\n(.*?)^}$`)
	want = regexp.MustCompile(`(?m)^\t`).ReplaceAllString(want, "")
	want = strings.Replace(want, "brokers...", `"localhost:9092"`, 1) // the default of -brokers
	if got != want {
		t.Errorf("the sample in README.md is\n%s\nwant the body of run in quickstart/main.go:\n%s", got, want)
	}
}

// TestCanaryRollsOutAndBack deploys a copy of the sample.
func TestReadmeShowsTheCanaryThatIsTested(t *testing.T) {
	sample := regexp.MustCompile(`(?s)canary := assign\.Prefer.*?\}\)|\[\]member\.Protocol\{\{Assignor: canary.*?\}\}|map\[string\]string\{"track".*?\}`)
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return strings.ReplaceAll(strings.Join(sample.FindAllString(string(text), 3), "\n"), "\t", "")
	}
	want := read("../member/scenarios/canary_test.go")
	for _, page := range []string{"../README.md", "../docs/library/custom-assignors.md"} {
		if got := read(page); got == "" || got != want {
			t.Errorf("the canary in %s is\n%s\nwant the tested sample:\n%s", page, got, want)
		}
	}
}
