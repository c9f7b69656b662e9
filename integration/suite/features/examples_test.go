package features

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// The programs in examples/ run on a real cluster and shut down gracefully. Their own tests check
// their behavior on a fake cluster.
func TestExamplesRunOnRealKafka(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	binaries, err := filepath.Abs("../../../.cache/integration/examples") // Go does not link a current binary again
	if err != nil {
		t.Fatal(err)
	}
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", binaries+string(filepath.Separator), "./examples/...")
	build.Dir = "../../.."
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building the examples: %v: %s", err, out)
	}
	topic := harness.NewTopic(t, c, 6)
	harness.Produce(t, c, topic, 60)
	for name, example := range map[string]struct {
		args []string
		says []string
	}{
		"singleton":    {[]string{"-topic", topic}, []string{`^reporting with fencing token \d+$`, `^handled \d+ records$`}},
		"elect":        {[]string{"-address", "here:1"}, []string{`^leading with fencing token \d{13}$`, `^the leader is at here:1$`}},
		"canary":       {[]string{"-topic", topic, "-canary"}, []string{`^canary has .*\[0 1 2 3 4 5\]`}},
		"lag":          {[]string{"-topic", topic}, []string{`^assigned: highest member load ([6-9]\d|1[01]\d|120),`}}, // 60 records, weighted up to twice by their age
		"drain":        {[]string{"-topic", topic, "-limit", "100ms"}, []string{`^has .*\[0 1 2 3 4 5\]`}},
		"transactions": {[]string{"-topic", topic, "-to", harness.NewTopic(t, c, 1), "-id", harness.UniqueName(t, "id")}, []string{`^leading `, `^records: \d+ committed: true$`}},
	} {
		t.Run(name, func(t *testing.T) {
			args := append([]string{"-brokers", strings.Join(c.Seeds(), ",")}, example.args...)
			if name == "elect" {
				args = append(args, "-election", harness.UniqueName(t, "election"))
			} else {
				args = append(args, "-group", harness.UniqueName(t, "group"))
			}
			command := exec.Command(filepath.Join(binaries, name), args...)
			out, err := command.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			command.Stderr = command.Stdout
			if err := command.Start(); err != nil {
				t.Fatal(err)
			}
			overdue := time.AfterFunc(harness.Patience, func() { _ = command.Process.Kill() })
			defer overdue.Stop()
			missing := make(map[string]bool)
			for _, pattern := range example.says {
				missing[pattern] = true
			}
			var output []string
			requested := false
			for lines := bufio.NewScanner(out); lines.Scan(); {
				output = append(output, lines.Text())
				for pattern := range missing {
					if regexp.MustCompile(pattern).MatchString(lines.Text()) {
						delete(missing, pattern)
					}
				}
				if len(missing) == 0 && !requested { // a second signal would force an exit
					requested = true
					_ = command.Process.Signal(syscall.SIGTERM)
				}
			}
			if err := command.Wait(); err != nil || len(missing) > 0 {
				t.Errorf("got exit error %v and no match for %v, want a clean exit and all lines; output:\n%s", err, missing, strings.Join(output, "\n"))
			}
		})
	}
}

// TestReadmeOnRealKafka follows the README: `make kafka`, two members of examples/quickstart, and the
// commands of its console block. With GROUPKIT_DOCS=1 it rewrites their output. Otherwise the tables
// must have the same headers.
func TestReadmeOnRealKafka(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	binaries := t.TempDir() + string(filepath.Separator)
	for folder, program := range map[string]string{"../..": "./kafka", "../../..": "./examples/quickstart"} {
		build := exec.Command("go", "build", "-C", folder, "-buildvcs=false", "-o", binaries, program)
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("build %s: %v: %s", program, err, out)
		}
	}
	groupctl := harness.BuildGroupctl(t, nil).Path
	free, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	free.Close()
	address := free.Addr().String()
	runUntilCleanup(t, "Apache Kafka is ready at "+address, binaries+"kafka", "-port", strconv.Itoa(free.Addr().(*net.TCPAddr).Port))
	runUntilCleanup(t, "leading with fencing token", binaries+"quickstart", "-brokers", address)
	runUntilCleanup(t, ": order ", binaries+"quickstart", "-brokers", address)

	readme, err := os.ReadFile("../../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	block := regexp.MustCompile("(?ms)^```console\n(.*?)^```$").FindSubmatch(readme)
	if block == nil {
		t.Fatal("README.md has no console block")
	}
	shown := string(block[1])
	var outputs []string
	for _, command := range regexp.MustCompile(`(?m)^\$ groupctl -b localhost:9092 (.*)$`).FindAllStringSubmatch(shown, -1) {
		harness.Eventually(t, command[0]+" reports a settled group and no warning", func() (bool, string) {
			out, err := exec.Command(groupctl, append([]string{"-b", address}, strings.Fields(command[1])...)...).CombinedOutput()
			// Old records and missing commits add columns.
			if err != nil || regexp.MustCompile(`groupctl:|Rebalance| AGE | UNCOMMITTED`).Match(out) {
				return false, fmt.Sprint(err, string(out))
			}
			outputs = append(outputs, command[0]+"\n"+string(out))
			return true, ""
		})
	}
	fresh := strings.Join(outputs, "\n")
	if os.Getenv("GROUPKIT_DOCS") == "1" {
		if err := os.WriteFile("../../../README.md", []byte(strings.Replace(string(readme), shown, fresh, 1)), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	headers := func(text string) []string {
		columns := strings.Fields(strings.Join(regexp.MustCompile(`(?m)^[A-Z][A-Z -]+$`).FindAllString(text, -1), " "))
		return slices.DeleteFunc(columns, func(column string) bool { return column == "LOST-IN" }) // shown with any lag
	}
	if len(outputs) == 0 || !slices.Equal(headers(shown), headers(fresh)) {
		t.Errorf("README.md shows\n%s\nwant the headers of\n%s\nrun this test with GROUPKIT_DOCS=1", shown, fresh)
	}
}

// runUntilCleanup starts a program and waits until it prints ready. When the test ends, the program
// is interrupted and must exit with code 0.
func runUntilCleanup(t *testing.T, ready, path string, args ...string) {
	t.Helper()
	command := exec.Command(path, args...)
	out := &wordWatcher{word: ready, seen: make(chan struct{})}
	command.Stdout, command.Stderr = out, out
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	exited := make(chan struct{})
	var failure error
	go func() { failure = command.Wait(); close(exited) }()
	t.Cleanup(func() {
		_ = command.Process.Signal(os.Interrupt) // fails if it has exited
		<-exited
		if failure != nil || t.Failed() {
			t.Errorf("%s exited with error %v:\n%s", filepath.Base(path), failure, &out.all)
		}
	})
	select {
	case <-out.seen:
	case <-exited:
		t.Fatalf("%s exited before it printed %q", filepath.Base(path), ready)
	case <-time.After(10 * time.Minute):
		t.Fatalf("%s did not print %q", filepath.Base(path), ready)
	}
}
