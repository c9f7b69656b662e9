package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

const releasedTests = `package assign
import (
	"testing"
	"time"
	"github.com/groupkit/groupkit/assign/internal/gone"
	"github.com/groupkit/groupkit/internal/testutil/helper"
)
func probe(gone.T) {}
func TestKept(t *testing.T) { helper.Help() }
func TestProbe(t *testing.T) { probe(gone.T{}); probe(gone.T{}) }
func TestProbeListed(t *testing.T) { probe(gone.T{}) }
func TestProbeMislabeled(t *testing.T) { probe(gone.T{}) }
func ExampleLimit() { probe(gone.T{}) }
func TestChanged(t *testing.T) { if Limit() != 1 { t.Fail() } }
func TestListed(t *testing.T) { TestChanged(t) }
func TestListedPart(t *testing.T) { t.Run("a", TestChanged); t.Run("b", TestKept) }
func TestUnlistedPart(t *testing.T) { t.Run("a", TestChanged); t.Run("b", TestChanged) }
func TestStale(t *testing.T) {}
func TestSometimes(t *testing.T) {}
func TestZHangs(t *testing.T) { time.Sleep(time.Hour) }
`

// refactored returns a checkout that has changed a result and lost its internal packages since HEAD.
func refactored(t *testing.T, skips string) config {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("needs git, which make compat reads releases with")
	}
	root := filepath.Join(t.TempDir(), "check out (1)")
	write := func(name, content string) {
		if err := writeFile(filepath.Join(root, name), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	git := func(args ...string) {
		command := exec.Command("git", args...)
		command.Dir = root
		command.Env = []string{"GIT_CONFIG_GLOBAL=" + os.DevNull}
		if output, err := command.CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v\n%s", args, err, output)
		}
	}
	write("go.mod", "module github.com/groupkit/groupkit\ngo 1.26\n")
	write("assign/limit.go", "package assign\nfunc Limit() int { return 1 }")
	write("assign/limit_test.go", releasedTests)
	write("assign/internal/gone/gone.go", "package gone\ntype T struct{}")
	write("internal/testutil/helper/helper.go", "package helper\nfunc Help() {}")
	write("CHANGELOG.md", releasedChangelog)
	git("init")
	git("add", ".")
	git("-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", "release")
	git("rm", "-r", "internal", "assign/internal", "assign/limit_test.go")
	write("assign/limit.go", "package assign\nfunc Limit() int { return 2 }")
	write("assign/current_test.go", "package assign\nvar TestKept int")
	write("CHANGELOG.md", sampleChangelog)
	write(skipFile, skips)
	return config{root: root, revision: "HEAD", tests: regexp.MustCompile(`^(Example|Test[^Z])`), timeout: time.Minute}
}

func wantFailure(t *testing.T, c config, want string) {
	t.Helper()
	if err := check(t.Context(), c, t.Output()); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got error %v, want %s", err, want)
	}
}

func TestCompatNamesEachFailure(t *testing.T) {
	c := refactored(t, `assign TestListed wrong-result: "Limit returns 2."
assign TestListedPart/a wording: x
assign TestUnlistedPart/a wording: x
assign TestProbeListed internals: x
assign TestProbeMislabeled announced: "Limit returns 2."
assign TestStale internals: x
assign TestSometimes sometimes announced: "Limit returns 2."`)
	wantFailure(t, c, `
assign ExampleLimit failed: exit status 2
assign TestChanged failed: exit status 1
assign TestProbe failed: exit status 2
assign TestProbeMislabeled no longer compiles, which only a skip entry of the kind internals excuses
assign TestStale has a stale skip entry: it does not fail
assign TestUnlistedPart failed: exit status 1
Restore`)

	c.tests = regexp.MustCompile("Hangs")
	c.timeout = 50 * time.Millisecond
	wantFailure(t, c, "assign TestZHangs hung")
}

func TestCompatRejectsBadInput(t *testing.T) {
	wantFailure(t, refactored(t, "assign TestKept"), "invalid entry")
	wantFailure(t, refactored(t, "assign TestMissing wording: x"), "no public test TestMissing")
	c := refactored(t, "")
	c.packages = []string{"./assign/..."}
	c.tests = regexp.MustCompile("Missing")
	wantFailure(t, c, "no test of HEAD")
	c.packages = []string{"./missing"}
	wantFailure(t, c, "no released package")
}
